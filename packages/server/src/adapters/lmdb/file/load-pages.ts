/**
 * Loads the pages of one key into the page cache with `read` calls, ahead of LMDB. It is only a hint: a commit may overwrite the pages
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
  let file: PageFile | undefined;
  let found = 0;
  try {
    file = new PageFile(path);
    const { names } = readNewestMeta(file, pageBytes);
    for (const name of databases) {
      const recordAt = find(file, names, { pageBytes, key: encoder.encode(`${name}\0`) });
      if (recordAt !== undefined && find(file, decodeDatabase(view, recordAt), { pageBytes, key }) !== undefined)
        found++;
    }
  } catch {
    // The read that follows reports whatever is really wrong.
  } finally {
    file?.close();
  }
  return found;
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
  for (let level = 1; level < depth; level++) {
    const at = lastNodeUpTo(key);
    file.read(page, (view.getUint32(at, true) + view.getUint16(at + 4, true) * 2 ** 32) * pageBytes);
  }
  const at = lastNodeUpTo(key);
  if (compareBytes(keyOf(at), key) !== 0) return undefined;
  const valueAt = at + nodeHeadBytes + key.length;
  if ((view.getUint16(at + 4, true) & nodeFlags.elsewhere) === 0) return valueAt;
  file.read(scratch.subarray(0, pageHeadBytes + view.getUint32(at, true)), readNumber(view, valueAt) * pageBytes);
  return pageHeadBytes;
}

/** Returns the offset of the last node of the page whose key is not above `key`, or of the first node. */
function lastNodeUpTo(key: Uint8Array): number {
  const nodeAt = (index: number) => pageHeadBytes + view.getUint16(pageHeadBytes + index * placeBytes, true);
  let low = 0;
  for (let high = Math.floor(view.getUint16(20, true) / placeBytes) - 1; low < high; ) {
    const middle = (low + high + 1) >>> 1;
    if (compareBytes(keyOf(nodeAt(middle)), key) <= 0) low = middle;
    else high = middle - 1;
  }
  return nodeAt(low);
}

function keyOf(at: number): Uint8Array {
  return scratch.subarray(at + nodeHeadBytes, at + nodeHeadBytes + view.getUint16(at + 6, true));
}
