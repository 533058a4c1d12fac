/** Lists the deleted v3 keys of a prefix that the history can still restore. */
import { useState } from "preact/hooks";
import { type DeletedKey, type DeletedScope, deletedPages } from "../api/index.ts";
import type { ByteString } from "../lib/byte-string.ts";
import { ErrorNotice, KeyText, useApp, useRequest } from "../ui/index.ts";
import { compactionWarning } from "./transfer/restore-plan.ts";

const stepRows = 200;

interface DeletedListOptions {
  readonly prefix: ByteString;
  /** A change in this dependency list reloads the keys. */
  readonly refreshOn: readonly unknown[];
  readonly onChoose: (key: ByteString) => void;
  /** Called to restore all keys of the list. Undefined if the user may not write them. */
  readonly onRestore: ((scope: DeletedScope) => void) | undefined;
}

/** Shows the first deleted keys in key order, and more on request. */
export function DeletedList({ prefix, refreshOn, onChoose, onRestore }: DeletedListOptions) {
  const { connection } = useApp();
  const [sinceText, setSinceText] = useState("");
  const [shownMax, setShownMax] = useState(stepRows);
  const scope = { prefix, since: Number(sinceText) };

  const load = async (signal: AbortSignal) => {
    const found = { keys: [] as DeletedKey[], compactRevision: 0 };
    for await (const { keys, compactRevision } of deletedPages(connection, scope, signal)) {
      found.compactRevision = compactRevision;
      if (found.keys.push(...keys) > shownMax) break;
    }
    return found;
  };
  const { value, error } = useRequest(load, { about: [prefix, sinceText], refreshOn: [shownMax, ...refreshOn] });
  const { keys = [], compactRevision = 0 } = value ?? {};

  return (
    <>
      <div class="toolbar">
        <input
          type="number"
          min={0}
          aria-label="Deleted since revision"
          placeholder="Deleted since revision"
          value={sinceText}
          onInput={(event) => setSinceText(event.currentTarget.value)}
        />
        {onRestore !== undefined && keys.length > 0 && (
          <button type="button" onClick={() => onRestore(scope)}>
            Restore all
          </button>
        )}
      </div>
      <ErrorNotice error={error} />
      <ul class="plain matches" aria-label="Deleted keys">
        {keys.slice(0, shownMax).map(({ key, revision }) => (
          <li key={key}>
            <button type="button" class="link" onClick={() => onChoose(key)}>
              <KeyText bytes={key} />
            </button>{" "}
            <span class="hint">revision {revision}</span>
          </li>
        ))}
        {value !== undefined && keys.length === 0 && <li class="empty">The history has no such deleted keys.</li>}
        {keys.length > shownMax && (
          <li>
            <button type="button" class="quiet" onClick={() => setShownMax(shownMax + stepRows)}>
              Show more
            </button>
          </li>
        )}
      </ul>
      {compactRevision > 0 && scope.since <= compactRevision && (
        <p class="hint">{compactionWarning(compactRevision)}</p>
      )}
    </>
  );
}
