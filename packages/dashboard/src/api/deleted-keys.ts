/** Lists the deleted v3 keys whose last value is still in the history. */
import type { ByteString } from "../lib/byte-string.ts";
import type { Connection } from "./connection.ts";

/** A key that does not exist now, and the revision of its deletion. */
export interface DeletedKey {
  readonly key: ByteString;
  readonly revision: number;
}

/** The keys under `prefix` that were deleted at revision `since` or later. */
export interface DeletedScope {
  readonly prefix: ByteString;
  readonly since: number;
}

/** Deleted keys in key order. Deletions up to `compactRevision` are missing. */
export interface DeletedPage {
  readonly keys: readonly DeletedKey[];
  readonly compactRevision: number;
}

/** Yields at least one page. Any page may be empty, because the member bounds the work for each. */
export async function* deletedPages(
  connection: Connection,
  { prefix, since }: DeletedScope,
  signal: AbortSignal,
): AsyncGenerator<DeletedPage> {
  for (let start: string | null = ""; start !== null; ) {
    const query = new URLSearchParams({ prefix: btoa(prefix), since: String(since), start });
    const page: DeletedPage & { next: string | null } = await connection.ask(`api/deleted?${query}`, { signal });
    yield { ...page, keys: page.keys.map(({ key, revision }) => ({ key: atob(key), revision })) };
    start = page.next;
  }
}
