/** Reads the meta pages of an LMDB data file and selects the transaction that LMDB would open. */
import {
  type DatabaseRecord,
  databaseBytes,
  decodeDatabase,
  freeListFlags,
  magic,
  pageHeadBytes,
  pageKinds,
  readNumber,
  version,
} from "./format.ts";
import type { PageFile } from "./page-file.ts";

/** A decoded LMDB meta page, which holds the tree roots of one committed transaction. */
export interface MetaPage {
  readonly transaction: number;
  readonly lastPage: number;
  readonly pageBytes: number;
  readonly freeList: DatabaseRecord & { readonly flags: number };
  /** The tree that maps names to databases. */
  readonly names: DatabaseRecord & { readonly flags: number };
  /** Whether the magic number, the version and the page kind are right. */
  readonly hasSignature: boolean;
}

const databasesAt = pageHeadBytes + 24;
const lastPageAt = databasesAt + 2 * databaseBytes;
const metaBytes = lastPageAt + 24;
const pageSizes = [4096, 8192, 16_384, 32_768, 65_536];
/** The bit in the free list's flags that marks a transaction which `overlappingSync` published before its fsync. */
const unsyncedFlag = 0x1000;

/**
 * Sets the file's page size, and returns the meta page of its newest durable transaction. `isUsable` is false if that
 * transaction can be found, but LMDB would reject or misread the meta pages. Set `overlappingSync` if the file was
 * written with lmdb's option of that name.
 */
export function readMetaPages(
  file: PageFile,
  { overlappingSync }: { readonly overlappingSync: boolean },
): { readonly meta: MetaPage; readonly isUsable: boolean } {
  const first = readMeta(file, 0);
  const { pageBytes } = first;
  if (!first.hasSignature || !pageSizes.includes(pageBytes)) throw file.corrupt("the first meta page is invalid");
  file.setPageBytes(pageBytes);
  const second = readMeta(file, pageBytes);
  // `overlappingSync` keeps a copy of the last synced meta page in the second half of page 0.
  const meta = overlappingSync
    ? newestSynced(newestSynced(first, second), readMeta(file, pageBytes / 2))
    : newest(first, second);
  const isInItsSlot = meta.transaction % 2 === (meta === first ? 0 : 1) && Number.isSafeInteger(meta.transaction);
  const isPlain = (one: MetaPage) =>
    one.pageBytes === pageBytes && one.freeList.flags === freeListFlags && one.names.flags === 0;
  return { meta, isUsable: isInItsSlot && isPlain(first) && isPlain(second) };
}

/**
 * Returns the meta page of the newest transaction. It validates nothing, so the file must have been verified before.
 */
export function readNewestMeta(file: PageFile, pageBytes: number): MetaPage {
  return newest(readMeta(file, 0), readMeta(file, pageBytes));
}

function newest(a: MetaPage, b: MetaPage): MetaPage {
  return a.transaction >= b.transaction ? a : b;
}

/**
 * Returns the newer meta page, or the older one if the newer was not fsynced, as `mdb_pick_meta` does under
 * `safeRestore`.
 */
function newestSynced(a: MetaPage, b: MetaPage): MetaPage {
  if (b.transaction === 0) return a;
  const latest = newest(a, b);
  if ((latest.freeList.flags & unsyncedFlag) === 0) return latest;
  return a.transaction > b.transaction ? b : a;
}

function readMeta(file: PageFile, position: number): MetaPage {
  const bytes = new Uint8Array(metaBytes);
  file.read(bytes, position);
  const view = new DataView(bytes.buffer);
  return {
    transaction: readNumber(view, lastPageAt + 8),
    lastPage: readNumber(view, lastPageAt),
    pageBytes: view.getUint32(databasesAt, true),
    freeList: decodeDatabase(view, databasesAt),
    names: decodeDatabase(view, databasesAt + databaseBytes),
    hasSignature:
      (view.getUint16(18, true) & pageKinds.meta) !== 0 &&
      view.getUint32(pageHeadBytes, true) === magic &&
      view.getUint16(pageHeadBytes + 4, true) === version,
  };
}
