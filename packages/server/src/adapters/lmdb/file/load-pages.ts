/**
 * Loads pages into the page cache with `read` calls, ahead of LMDB. It is only a hint: a commit may overwrite the pages
 * meanwhile, so nothing that is read here is returned or trusted.
 */
import { compareBytes } from "../../../lib/bytes.ts";
import {
  type DatabaseRecord,
  decodeDatabase,
  nodeFlags,
  nodeHeadBytes,
  pageHeadBytes,
  placeBytes,
  readNumber,
} from "./format.ts";
import { readNewestMeta } from "./meta-page.ts";
import { PageFile } from "./page-file.ts";

/** The rest of a longer value is left to the kernel's readahead. */
const scratch = new Uint8Array(64 * 1024);
const view = new DataView(scratch.buffer);
const encoder = new TextEncoder();

/** The entries to load: one key, in several databases of a file. */
export interface WantedEntries {
  readonly pageBytes: number;
  readonly databases: readonly string[];
  readonly key: Uint8Array;
}

/** Returns in how many of the databases the key was found. Never throws. */
export function loadPages(path: string, { pageBytes, databases, key }: WantedEntries): number {
  let found = 0;
  visitDatabases(path, { pageBytes, databases }, (file, database) => {
    if (find(file, database, { pageBytes, key }) !== undefined) found++;
  });
  return found;
}

/**
 * Loads the leaves of a database from that of `key` to the last one under the same branch page. Returns a key above `key` from which
 * the further leaves begin; undefined at the end of the database. Never throws.
 */
export function loadLeaves(
  path: string,
  { pageBytes, database, key }: Omit<WantedEntries, "databases"> & { readonly database: string },
): Uint8Array | undefined {
  let next: Uint8Array | undefined;
  visitDatabases(path, { pageBytes, databases: [database] }, (file, { rootPage = 0, depth }) => {
    const page = scratch.subarray(0, pageBytes);
    let children = [rootPage];
    let bound: Uint8Array | undefined;
    for (let level = 1; level < depth; level++) {
      file.read(page, children[0]! * pageBytes);
      const first = lastIndexUpTo(key);
      children = Array.from({ length: nodeCount() - first }, (_, n) => childOf(nodeAt(first + n)));
      if (children.length > 1 && level < depth - 1) bound = keyOf(nodeAt(first + 1)).slice();
    }
    for (const leaf of children) file.read(page, leaf * pageBytes);
    next = bound;
  });
  return next;
}

/** Opens the file and visits those of the databases that exist. Stops silently at the first error. */
function visitDatabases(
  path: string,
  { pageBytes, databases }: Omit<WantedEntries, "key">,
  visit: (file: PageFile, database: DatabaseRecord) => void,
): void {
  let file: PageFile | undefined;
  try {
    file = new PageFile(path);
    const { names } = readNewestMeta(file, pageBytes);
    for (const name of databases) {
      const recordAt = find(file, names, { pageBytes, key: nameOf(name) });
      if (recordAt !== undefined) visit(file, decodeDatabase(view, recordAt));
    }
  } catch {
    // LMDB's own read, which follows, reports whatever is really wrong.
  } finally {
    file?.close();
  }
}

/** Reads the pages that lead to a key, and those of its value. Returns where the value begins in `scratch`, if the key exists. */
function find(
  file: PageFile,
  { rootPage, depth }: DatabaseRecord,
  { pageBytes, key }: Omit<WantedEntries, "databases">,
): number | undefined {
  if (rootPage === undefined) return undefined;
  const page = scratch.subarray(0, pageBytes);
  file.read(page, rootPage * pageBytes);
  for (let level = 1; level < depth; level++) file.read(page, childOf(nodeAt(lastIndexUpTo(key))) * pageBytes);
  const at = nodeAt(lastIndexUpTo(key));
  if (compareBytes(keyOf(at), key) !== 0) return undefined;
  const valueAt = at + nodeHeadBytes + key.length;
  if ((view.getUint16(at + 4, true) & nodeFlags.elsewhere) === 0) return valueAt;
  file.read(scratch.subarray(0, pageHeadBytes + view.getUint32(at, true)), readNumber(view, valueAt) * pageBytes);
  return pageHeadBytes;
}

/** Returns the index of the last node of the page whose key is not above `key`, or 0. */
function lastIndexUpTo(key: Uint8Array): number {
  let low = 0;
  for (let high = nodeCount() - 1; low < high; ) {
    const middle = (low + high + 1) >>> 1;
    if (compareBytes(keyOf(nodeAt(middle)), key) <= 0) low = middle;
    else high = middle - 1;
  }
  return low;
}

function nodeCount(): number {
  return Math.floor(view.getUint16(20, true) / placeBytes);
}

function nodeAt(index: number): number {
  return pageHeadBytes + view.getUint16(pageHeadBytes + index * placeBytes, true);
}

function childOf(at: number): number {
  return view.getUint32(at, true) + view.getUint16(at + 4, true) * 2 ** 32;
}

function nameOf(database: string): Uint8Array {
  return encoder.encode(`${database}\0`);
}

function keyOf(at: number): Uint8Array {
  return scratch.subarray(at + nodeHeadBytes, at + nodeHeadBytes + view.getUint16(at + 6, true));
}
