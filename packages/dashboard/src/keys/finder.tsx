/** The key browser: a choice of key space, a prefix field, and the tree of matching keys. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { moveTo } from "../adapters/index.ts";
import type { ByteString } from "../lib/byte-string.ts";
import { counted } from "../lib/format.ts";
import { bytesOfShown, shownText } from "../lib/shown-text.ts";
import { Choice, placeText, type RequestState, useApp } from "../ui/index.ts";
import { DeletedList } from "./deleted-list.tsx";
import type { GoToKeys, KeySpace, MeasuredPrefix } from "./key-space.ts";
import type { KeyTree } from "./key-tree.ts";
import { Refusal } from "./refusal.tsx";
import { SearchResults } from "./search-results.tsx";
import { TreeView } from "./tree-view.tsx";
import type { BulkAction } from "./use-bulk-actions.tsx";
import { useMayChange } from "./use-may-change.ts";

/** The prefix and the key that the key browser currently shows, and the callbacks that change them. */
export interface FinderOptions {
  readonly space: KeySpace;
  readonly prefix: ByteString;
  readonly chosen: ByteString;
  readonly asked: RequestState<MeasuredPrefix>;
  /** Whether the deleted keys are listed in place of the tree. */
  readonly showsDeleted: boolean;
  /** The most recent tree, which is shown until the tree for the current input has loaded. */
  readonly tree: KeyTree | undefined;
  /** A number that changes whenever the search is to be repeated. */
  readonly searchTurn: number;
  readonly onGo: GoToKeys;
  readonly onSeparator: (separator: string) => void;
  readonly onV2Login: (login: string) => void;
  readonly onAdd: () => void;
  readonly onRefresh: () => void;
  readonly onBegin: (action: BulkAction) => void;
  /** The notice that reports the outcome of the last bulk action. */
  readonly notice: ComponentChildren;
}

const separators = ["/", ".", ":", ""] as const;

/** Lets the user find a key by its name. */
export function Finder(options: FinderOptions) {
  const { space, prefix, chosen, asked, tree, showsDeleted, searchTurn, onGo } = options;
  const mayChange = useMayChange(space, prefix);
  const [typed, setTyped] = useState("");

  const isSearchable = space.name === "v3" && !showsDeleted;
  const text = isSearchable ? bytesOfShown(typed) : "";
  const showsTree = text === "" && !showsDeleted;
  const error = asked.error ?? tree?.error;
  const choose = (key: ByteString) => onGo({ key });

  return (
    <section class="finder" aria-label="Find keys">
      <h1 class="unseen">Keys</h1>
      <Tools {...options} />
      <PrefixField prefix={prefix} onType={(to) => onGo({ prefix: to })} />
      {isSearchable && (
        <input
          type="search"
          aria-label="Key contains"
          placeholder="Key contains"
          spellcheck={false}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      )}
      {error !== undefined && <Refusal space={space} onV2Login={options.onV2Login} onGo={onGo} error={error} />}
      {text !== "" && error === undefined && (
        <SearchResults prefix={prefix} text={text} turn={searchTurn} onChoose={choose} />
      )}
      {showsDeleted && error === undefined && (
        <DeletedList
          prefix={prefix}
          refreshOn={[searchTurn, asked.value?.keys]}
          onChoose={choose}
          onRestore={mayChange ? (scope) => options.onBegin({ kind: "restore", scope }) : undefined}
        />
      )}
      {showsTree && tree !== undefined && tree.rows === 0 && <p class="empty">No keys have this prefix.</p>}
      {showsTree && tree !== undefined && <TreeView tree={tree} chosen={chosen} onChoose={choose} />}
      {options.notice}
      <Footer {...options} showsTree={showsTree} />
    </section>
  );
}

interface FooterOptions extends FinderOptions {
  readonly showsTree: boolean;
}

function Footer({ space, prefix, asked, tree, showsTree, showsDeleted, onGo, onRefresh, onBegin }: FooterOptions) {
  const { isReadOnly } = useApp();
  const mayRemoveAll = useMayChange(space, prefix) && prefix !== space.normalize("");
  const isV3 = space.name === "v3";
  const measured = asked.value;
  const button = (label: string, onClick: () => void) => (
    <button type="button" class="quiet" onClick={onClick}>
      {label}
    </button>
  );

  return (
    <footer>
      {showsTree && measured?.keys !== undefined && counted(measured.keys, "key")}
      <span class="spring" />
      {button("Refresh", onRefresh)}
      {isV3 && button(showsDeleted ? "Current keys" : "Deleted keys", () => onGo({ showsDeleted: !showsDeleted }))}
      {isV3 && showsTree && button("Export", () => onBegin({ kind: "export", prefix }))}
      {isV3 && showsTree && !isReadOnly && button("Import", () => onBegin({ kind: "import", prefix }))}
      {mayRemoveAll && showsTree && tree !== undefined && tree.rows > 0 && (
        <button type="button" class="danger" onClick={() => measured && onBegin({ kind: "delete", measured })}>
          Delete all
        </button>
      )}
    </footer>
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
