/** The revisions of a key, newest first, each with its change. */
import { useEffect, useState } from "preact/hooks";
import { RequestError } from "../api/index.ts";
import { formatBytes, formatCount } from "../lib/format.ts";
import { ErrorNotice, Notice } from "../ui/index.ts";
import { DifferenceView } from "./difference-view.tsx";
import type { Entry, KeySpace } from "./key-space.ts";

/** The revisions loaded so far, and whether there may be more. */
interface Found {
  readonly entries: readonly Entry[];
  readonly end: "more" | "oldest" | unknown;
}

/** Loads some older versions of the key, and returns them appended to `known`. */
async function olderThan(space: KeySpace, known: readonly Entry[]): Promise<Found> {
  const { key, revision } = known.at(-1)!;
  try {
    const { entries, next } = await space.versions!(key, revision - 1);
    return { entries: [...known, ...entries], end: next === 0 ? "oldest" : "more" };
  } catch (error) {
    return { entries: known, end: error instanceof RequestError && error.failure === "compacted" ? "oldest" : error };
  }
}

interface HistoryViewOptions {
  readonly space: KeySpace;
  readonly entry: Entry;
  /** Whether the key was deleted after `entry`. */
  readonly isDeleted: boolean;
  /** Called to restore the key to an earlier version. Undefined if the user may not write the key. */
  readonly onRestore: ((version: Entry) => void) | undefined;
}

/** Shows the revisions on the left, and the diff of the selected one. */
export function HistoryView({ space, entry, isDeleted, onRestore }: HistoryViewOptions) {
  const [{ entries, end }, setFound] = useState<Found>({ entries: [entry], end: undefined });
  const [chosenAt, setChosenAt] = useState(0);
  const load = (known: readonly Entry[]) => void olderThan(space, known).then(setFound);
  useEffect(() => load([entry]), []);
  const choose = (at: number) => {
    setChosenAt(at);
    // The diff of the last version listed needs the one before it.
    if (at === entries.length - 1 && end === "more") load(entries);
  };
  const hasFailed = end !== undefined && typeof end !== "string";
  const chosen = entries[chosenAt]!;
  // The versions before a creation belong to an earlier key of this name, which was deleted.
  const isCreation = chosen.version === 1;
  const before = isCreation ? undefined : entries[chosenAt + 1];
  const isKnown = before !== undefined || isCreation;
  return (
    <div class="history">
      <ol aria-label="Revisions">
        {entries.map(({ revision, value, version }, at) => (
          <li key={revision}>
            <button type="button" aria-pressed={at === chosenAt} onClick={() => choose(at)}>
              <b>{formatCount(revision)}</b>
              <span>{version === 1 ? "created" : formatBytes(value.length)}</span>
            </button>
          </li>
        ))}
        {(end === "more" || hasFailed) && (
          <li>
            <button type="button" onClick={() => load(entries)}>
              Older
            </button>
          </li>
        )}
      </ol>
      <div>
        {onRestore !== undefined && (isDeleted || chosen.value !== entry.value) && (
          <div class="toolbar">
            <button type="button" onClick={() => onRestore(chosen)}>
              Restore this version
            </button>
          </div>
        )}
        {isKnown && <DifferenceView name={entry.key} before={before?.value} after={chosen.value} />}
        {!isKnown && end === "oldest" && (
          <>
            <Notice state="none">
              The history before revision {formatCount(chosen.revision)} was compacted. Value at this revision:
            </Notice>
            <DifferenceView name={entry.key} before={undefined} after={chosen.value} />
          </>
        )}
        {hasFailed && <ErrorNotice error={end} />}
      </div>
    </div>
  );
}
