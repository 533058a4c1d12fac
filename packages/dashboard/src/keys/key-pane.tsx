/**
 * The pane that shows one key: its value, revisions, TTL and edit actions. It updates when other clients change the
 * key.
 */
import { useRef, useState } from "preact/hooks";
import type { ByteString } from "../lib/byte-string.ts";
import { formatBytes, formatCount, formatSpan } from "../lib/format.ts";
import { shownText } from "../lib/shown-text.ts";
import {
  Choice,
  CopyButton,
  ErrorNotice,
  Fact,
  KeyText,
  Notice,
  placeText,
  useApp,
  useNow,
  useRequest,
} from "../ui/index.ts";
import { HistoryView } from "./history-view.tsx";
import type { Deletion, Entry, KeySpace } from "./key-space.ts";
import { KubernetesSummary, SecretGuard } from "./kubernetes-view.tsx";
import { RemoveKey } from "./remove-key.tsx";
import { RestoreVersion } from "./restore-version.tsx";
import { useDraft } from "./use-draft.ts";
import { useMayChange } from "./use-may-change.ts";
import { ValueEditor } from "./value-editor.tsx";
import { ValueView } from "./value-view.tsx";

/** How often to poll the key for changes. */
const lookMs = 2_000;

/** The key to show. `onCount` is called when the user deletes the key in this pane. */
export interface KeyPaneOptions {
  readonly space: KeySpace;
  readonly name: ByteString;
  readonly onClose: () => void;
  readonly onCount: (key: ByteString, change: 1 | -1) => void;
}

/** An action that the user has begun, with the key as it was shown at that moment. */
type Action =
  | { readonly kind: "edit" | "delete"; readonly entry: Entry }
  | { readonly kind: "restore"; readonly entry: Entry | undefined; readonly version: Entry };

/** The state of a key. If it `isGone`, it was deleted while the pane was open, and `entry` is its last value. */
interface KeyState {
  readonly entry?: Entry;
  readonly isGone?: boolean;
  readonly deletion?: Deletion | undefined;
}

/** Polls a key, and reads its value again only if its revision has changed. */
function useKeyState(space: KeySpace, name: ByteString) {
  const last = useRef<Entry>(undefined);
  const ask = async (signal: AbortSignal): Promise<KeyState> => {
    const known = last.current;
    const isSame = known !== undefined && known.revision === (await space.revisionOf(name, signal));
    const entry = isSame ? known : await space.read(name);
    last.current = entry ?? known;
    if (last.current === undefined) return { deletion: await space.lastDeletion?.(name) };
    return { entry: last.current, isGone: entry === undefined };
  };
  return useRequest(ask, { everyMs: lookMs, about: [space] });
}

/** Shows one key and lets the user change it. */
export function KeyPane({ space, name, onClose, onCount }: KeyPaneOptions) {
  const [draft, setDraft] = useDraft(space, name);
  const [action, begin] = useState<Action | undefined>(draft && { kind: "edit", entry: draft.entry });
  const [part, setPart] = useState<"value" | "history">("value");
  const pane = useRef<HTMLElement>(null);
  const { value: state, error, again } = useKeyState(space, name);
  const mayChange = useMayChange(space, name);
  const isEditing = action?.kind === "edit";
  const entry = isEditing ? action.entry : state?.entry;
  const isGone = state?.isGone === true;

  const end = () => begin(undefined);
  const saved = () => {
    setDraft(undefined);
    end();
    setPart("value");
    pane.current?.focus();
    again();
  };
  const deleted = () => {
    onCount(name, -1);
    onClose();
  };
  const restore = (version: Entry) => begin({ kind: "restore", entry: isGone ? undefined : entry, version });
  const history = { space, onRestore: mayChange ? restore : undefined };
  return (
    <section ref={pane} tabIndex={-1} class="pane" aria-label={`Key ${shownText(name).slice(0, 100)}`}>
      <header>
        <h1>
          <KeyText bytes={name} />
        </h1>
        <CopyButton text={shownText(name)} name="Copy name" />
        <button type="button" class="quiet" aria-label="Close this key" onClick={onClose}>
          ✕
        </button>
      </header>
      <ErrorNotice error={error} />
      {state !== undefined && entry === undefined && <MissingKey {...history} deletion={state.deletion} />}
      {isGone && <Notice state="warn">This key was deleted.{!isEditing && " Its last value is shown below."}</Notice>}
      {entry !== undefined && (
        <>
          <Facts space={space} entry={entry} />
          <KubernetesSummary value={entry.value} />
          {!isEditing && <Tools space={space} entry={entry} part={part} setPart={setPart} onBegin={begin} />}
          {part === "history" && !isEditing ? (
            <HistoryView key={entry.revision} {...history} entry={entry} isDeleted={isGone} />
          ) : (
            <SecretGuard name={name} values={[entry.value]} onCancel={isEditing ? saved : undefined}>
              {isEditing ? (
                <ValueEditor space={space} entry={entry} onDone={saved} />
              ) : (
                <ValueView name={name} value={entry.value} />
              )}
            </SecretGuard>
          )}
        </>
      )}
      {action?.kind === "delete" && <RemoveKey {...action} space={space} onRemoved={deleted} onClose={end} />}
      {action?.kind === "restore" && <RestoreVersion {...action} space={space} onRestored={saved} onClose={end} />}
    </section>
  );
}

interface MissingKeyOptions {
  readonly space: KeySpace;
  readonly deletion: Deletion | undefined;
  readonly onRestore: ((version: Entry) => void) | undefined;
}

/** Shows a key that does not exist: its history if it was deleted since the last compaction. */
function MissingKey({ space, deletion, onRestore }: MissingKeyOptions) {
  if (deletion === undefined) {
    const advice = " If it was deleted before the last compaction, only a snapshot or backup has its value.";
    return <p class="empty">This key does not exist.{space.name === "v3" && advice}</p>;
  }

  const { revision, lastVersion } = deletion;
  return (
    <>
      <Notice state="warn">This key was deleted at revision {formatCount(revision)}.</Notice>
      <HistoryView key={revision} space={space} entry={lastVersion} isDeleted onRestore={onRestore} />
    </>
  );
}

/** Returns the time until a key expires, if it does. A lease is polled, because its renewal does not change the key. */
function useTimeLeftMs(space: KeySpace, { lease, expiresMs }: Entry): number | undefined {
  const now = useNow();
  const ask = async () => (lease === undefined ? undefined : space.leaseLeftMs?.(lease));
  const { value: polledMs } = useRequest(ask, { everyMs: 1_000, about: [lease] });
  return polledMs ?? (expiresMs === undefined ? undefined : Math.max(0, expiresMs - now));
}

function Facts({ space, entry }: { readonly space: KeySpace; readonly entry: Entry }) {
  const { revision, createdRevision, version, value, lease } = entry;
  const leftMs = useTimeLeftMs(space, entry);
  const left = leftMs === undefined ? undefined : formatSpan(leftMs);
  const facts = [
    [version === undefined ? "Modified index" : "Mod revision", formatCount(revision)],
    [version === undefined ? "Created index" : "Create revision", formatCount(createdRevision)],
    ["Version", version === undefined ? undefined : formatCount(version)],
    ["Size", formatBytes(value.length)],
    ["TTL", left ?? (lease === undefined ? "none" : "set by its lease")],
  ] as const;
  return (
    <dl class="facts">
      {facts.map(([name, words]) => words !== undefined && <Fact key={name} name={name} value={words} />)}
      {lease !== undefined && (
        <Fact name="Lease" value={<a href={`#${placeText("live/leases", { lease })}`}>{lease}</a>} />
      )}
    </dl>
  );
}

interface ToolsOptions {
  readonly space: KeySpace;
  readonly entry: Entry;
  readonly part: "value" | "history";
  readonly setPart: (part: "value" | "history") => void;
  readonly onBegin: (action: Action) => void;
}

function Tools({ space, entry, part, setPart, onBegin }: ToolsOptions) {
  const { isReadOnly } = useApp();
  const mayChange = useMayChange(space, entry.key);
  return (
    <div class="toolbar">
      {space.versions !== undefined && (
        <Choice
          name="Show"
          choices={[
            ["value", "Value"],
            ["history", "History"],
          ]}
          chosen={part}
          onChoose={setPart}
        />
      )}
      {space.name === "v3" && (
        <a class="button" href={`#${placeText("live/follow", { prefix: shownText(entry.key) })}`}>
          Watch
        </a>
      )}
      <span class="spring" />
      {mayChange ? (
        <>
          <button type="button" onClick={() => onBegin({ kind: "edit", entry })}>
            Edit
          </button>
          <button type="button" class="danger" onClick={() => onBegin({ kind: "delete", entry })}>
            Delete
          </button>
        </>
      ) : (
        <span class="hint">{isReadOnly ? "This dashboard is read-only" : "You have read-only access to this key"}</span>
      )}
    </div>
  );
}
