/**
 * Loads pages into the page cache with `read` calls, ahead of LMDB. It is only a hint: a commit may overwrite the pages
 * meanwhile, so nothing that is read here is returned or trusted.
 */
import { FileLookup } from "./file-lookup.ts";
import type { DatabaseRecord } from "./format.ts";

/** The entries to load: one key, in several databases of a file. */
export interface WantedEntries {
  readonly pageBytes: number;
  readonly databases: readonly string[];
  readonly key: Uint8Array;
}

/**
 * Loads the pages that hold `key` in each database, and returns the number of databases that have the key. Never
 * throws.
 */
export function loadPages(path: string, { pageBytes, databases, key }: WantedEntries): number {
  let found = 0;
  visitDatabases(path, { pageBytes, databases }, (lookup, database) => {
    if (lookup.get(database, key) !== undefined) found++;
  });
  return found;
}

/**
 * Loads the leaf page that holds `key`, and the later leaves under the same branch page. Returns the key at which the
 * next branch page begins, or undefined at the end of the database. Never throws.
 */
export function loadLeaves(
  path: string,
  { pageBytes, database, key }: Omit<WantedEntries, "databases"> & { readonly database: string },
): Uint8Array | undefined {
  let next: Uint8Array | undefined;
  visitDatabases(path, { pageBytes, databases: [database] }, (lookup, { rootPage = 0, depth }) => {
    let children = [rootPage];
    let bound: Uint8Array | undefined;
    for (let level = 1; level < depth; level++) {
      const page = lookup.branch(children[0]!);
      const first = page.lastIndexUpTo(key);
      children = Array.from({ length: page.nodeCount - first }, (_, n) => page.childOf(page.nodeAt(first + n)));
      if (children.length > 1 && level < depth - 1) bound = page.keyOf(page.nodeAt(first + 1)).slice();
    }
    for (const leaf of children) lookup.leaf(leaf);
    next = bound;
  });
  return next;
}

/** Opens the file and visits those of the databases that exist. Stops silently at the first error. */
function visitDatabases(
  path: string,
  { pageBytes, databases }: Omit<WantedEntries, "key">,
  visit: (lookup: FileLookup, database: DatabaseRecord) => void,
): void {
  let lookup: FileLookup | undefined;
  try {
    lookup = new FileLookup(path, pageBytes);
    for (const name of databases) {
      const database = lookup.database(name);
      if (database !== undefined) visit(lookup, database);
    }
  } catch {
    // Ignore the error: prefetching is only a hint, and LMDB's own read, which follows, reports any real problem.
  } finally {
    lookup?.close();
  }
}
