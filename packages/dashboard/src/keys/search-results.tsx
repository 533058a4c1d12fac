/** Shows the results of a search: the v3 keys whose names contain the search text. */
import type { Connection } from "../api/index.ts";
import type { ByteString } from "../lib/byte-string.ts";
import { ErrorNotice, KeyText, useApp, useRequest } from "../ui/index.ts";

const shownMax = 200;

interface Search {
  readonly prefix: ByteString;
  readonly text: ByteString;
}

/** The props of `SearchResults`: the search, and a callback for the key that the user selects. */
export interface SearchResultsOptions extends Search {
  /** A change of this number repeats the search. */
  readonly turn: number;
  readonly onChoose: (key: ByteString) => void;
}

/** Lists the first keys under `prefix` whose names contain `text`. */
export function SearchResults({ prefix, text, turn, onChoose }: SearchResultsOptions) {
  const { connection } = useApp();
  const { value: keys, error } = useRequest((signal) => search(connection, { prefix, text }, signal), {
    about: [prefix, text],
    refreshOn: [turn],
  });
  if (error !== undefined) return <ErrorNotice error={error} />;
  if (keys === undefined) return <p class="empty">Searching…</p>;
  if (keys.length === 0) return <p class="empty">No keys contain this text.</p>;
  return (
    <ul class="plain matches" aria-label="Matching keys">
      {keys.slice(0, shownMax).map((key) => (
        <li key={key}>
          <button type="button" class="link" onClick={() => onChoose(key)}>
            <KeyText bytes={key} />
          </button>
        </li>
      ))}
      {keys.length > shownMax && <li class="hint">Only the first {shownMax} matches are shown.</li>}
    </ul>
  );
}

/**
 * Returns the keys that contain `text`. It requests pages until the search is complete or has more than `shownMax`
 * matches.
 */
async function search(connection: Connection, { prefix, text }: Search, signal: AbortSignal): Promise<ByteString[]> {
  const query = new URLSearchParams({ prefix: btoa(prefix), text: btoa(text) });
  const found: ByteString[] = [];
  while (found.length <= shownMax) {
    const step = await connection.ask<{ keys: string[]; next: string | null }>(`api/search?${query}`, { signal });
    found.push(...step.keys.map((key) => atob(key)));
    if (step.next === null) break;
    query.set("after", step.next);
  }
  return found;
}
