/** The key browser: a choice of key space, a prefix field, and the tree of matching keys. */
import { useState } from "preact/hooks";
import { moveTo } from "../adapters/index.ts";
import type { ByteString } from "../lib/byte-string.ts";
import { counted } from "../lib/format.ts";
import { bytesOfShown, shownText } from "../lib/shown-text.ts";
import { Choice, Notice, placeText, type RequestState, useApp } from "../ui/index.ts";
import type { Extent, GoToKeys, KeySpace } from "./key-space.ts";
import type { KeyTree } from "./key-tree.ts";
import { Refusal } from "./refusal.tsx";
import { SearchResults } from "./search-results.tsx";
import { ExportDialog } from "./transfer/export-dialog.tsx";
import { ImportDialog } from "./transfer/import-dialog.tsx";
import type { WriteReport } from "./transfer/write-plan.ts";
import { TreeView } from "./tree-view.tsx";
import { useMayChange } from "./use-may-change.ts";

/** The prefix and the key that the key browser currently shows, and the callbacks that change them. */
export interface FinderOptions {
  readonly space: KeySpace;
  readonly prefix: ByteString;
  readonly chosen: ByteString;
  readonly asked: RequestState<Extent>;
  /** The most recent tree, which is shown until the tree for the current input has loaded. */
  readonly tree: KeyTree | undefined;
  /** A number that changes whenever the search is to be repeated. */
  readonly searchTurn: number;
  readonly onGo: GoToKeys;
  readonly onSeparator: (separator: string) => void;
  readonly onV2Login: (login: string) => void;
  readonly onAdd: () => void;
  readonly onRefresh: () => void;
  readonly onRemoveAll: () => void;
}

const separators = ["/", ".", ":", ""] as const;

/** Lets the user find a key by its name. */
export function Finder({ space, prefix, chosen, asked, tree, onGo, onV2Login, ...others }: FinderOptions) {
  const mayRemoveAll = useMayChange(space, prefix) && prefix !== space.normalize("");
  const [typed, setTyped] = useState("");
  const [importReport, setImportReport] = useState<WriteReport>();
  const text = space.name === "v3" ? bytesOfShown(typed) : "";
  const isSearching = text !== "";
  const error = asked.error ?? tree?.error;
  return (
    <section class="finder" aria-label="Find keys">
      <h1 class="unseen">Keys</h1>
      <Tools space={space} {...others} />
      <PrefixField prefix={prefix} onType={(to) => onGo({ prefix: to })} />
      {space.name === "v3" && (
        <input
          type="search"
          aria-label="Key contains"
          placeholder="Key contains"
          spellcheck={false}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      )}
      {error !== undefined && <Refusal space={space} onV2Login={onV2Login} onGo={onGo} error={error} />}
      {isSearching && error === undefined && (
        <SearchResults prefix={prefix} text={text} turn={others.searchTurn} onChoose={(key) => onGo({ key })} />
      )}
      {!isSearching && tree !== undefined && tree.rows === 0 && <p class="empty">No keys have this prefix.</p>}
      {!isSearching && tree !== undefined && <TreeView tree={tree} chosen={chosen} onChoose={(key) => onGo({ key })} />}
      {importReport !== undefined && <ImportNotice report={importReport} onClose={() => setImportReport(undefined)} />}
      <footer>
        {!isSearching && asked.value?.keys !== undefined && counted(asked.value.keys, "key")}
        <span class="spring" />
        <button type="button" class="quiet" onClick={others.onRefresh}>
          Refresh
        </button>
        {space.name === "v3" && !isSearching && <Transfers prefix={prefix} onImported={setImportReport} />}
        {mayRemoveAll && !isSearching && tree !== undefined && tree.rows > 0 && (
          <button type="button" class="danger" onClick={others.onRemoveAll}>
            Delete all
          </button>
        )}
      </footer>
    </section>
  );
}

function ImportNotice({ report, onClose }: { readonly report: WriteReport; readonly onClose: () => void }) {
  return (
    <Notice state={report.isComplete ? "good" : "warn"}>
      <p>
        {report.text}{" "}
        <button type="button" class="link" onClick={onClose}>
          Dismiss
        </button>
      </p>
    </Notice>
  );
}

interface TransfersOptions {
  readonly prefix: ByteString;
  readonly onImported: (report: WriteReport) => void;
}

function Transfers({ prefix, onImported }: TransfersOptions) {
  const { isReadOnly } = useApp();
  const [dialog, setDialog] = useState<"export" | "import">();
  const close = () => setDialog(undefined);

  return (
    <>
      <button type="button" class="quiet" onClick={() => setDialog("export")}>
        Export
      </button>
      {!isReadOnly && (
        <button type="button" class="quiet" onClick={() => setDialog("import")}>
          Import
        </button>
      )}
      {dialog === "export" && <ExportDialog key={prefix} prefix={prefix} onClose={close} />}
      {dialog === "import" && <ImportDialog key={prefix} prefix={prefix} onEnded={onImported} onClose={close} />}
    </>
  );
}

function Tools({ space, onSeparator, onAdd }: Pick<FinderOptions, "space" | "onSeparator" | "onAdd">) {
  const { isReadOnly } = useApp();
  return (
    <div class="toolbar">
      <Choice
        name="Key space"
        choices={[
          ["v3", "v3"],
          ["v2", "v2"],
        ]}
        chosen={space.name}
        onChoose={(name) => moveTo(placeText(`keys/${name}`))}
      />
      {space.name === "v3" && (
        <select
          aria-label="Folder separator"
          value={space.separator}
          onChange={(event) => onSeparator(event.currentTarget.value)}
        >
          {separators.map((one) => (
            <option key={one} value={one}>
              {one === "" ? "No folders" : `Separator ${one}`}
            </option>
          ))}
        </select>
      )}
      {!isReadOnly && (
        <button type="button" class="primary" onClick={onAdd}>
          New key
        </button>
      )}
    </div>
  );
}

/** The prefix field. It shows the text exactly as typed, until navigation sets `prefix` to something else. */
function PrefixField({
  prefix,
  onType,
}: {
  readonly prefix: ByteString;
  readonly onType: (prefix: ByteString) => void;
}) {
  const [text, setText] = useState(shownText(prefix));
  return (
    <input
      type="search"
      aria-label="Key prefix"
      placeholder="Key prefix"
      spellcheck={false}
      onKeyDown={(event) => {
        if (event.key !== "ArrowDown" && event.key !== "Enter") return;
        event.preventDefault();
        event.currentTarget.parentElement?.querySelector<HTMLElement>("[role=tree]")?.focus();
      }}
      value={bytesOfShown(text) === prefix ? text : shownText(prefix)}
      onInput={({ currentTarget: { value } }) => {
        setText(value);
        onType(bytesOfShown(value));
      }}
    />
  );
}
