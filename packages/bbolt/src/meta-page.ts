/**
 * The meta pages, which hold the root of the bucket tree and the page count. A file has two, so that one stays intact
 * if writing the other is interrupted.
 */
import { BoltCorruptionError } from "./bolt-corruption-error.ts";
import { pageHeadBytes, pageKinds, readNumber, writeNumber } from "./page-format.ts";

/** The fields of a meta page that this package uses. */
export interface Meta {
  readonly pageSizeBytes: number;
  /** The page ID of the root of the tree whose entries are the top-level buckets. */
  readonly rootPage: number;
  /** The ID of the free list's page. Undefined if there is no free list, in which case all unused pages are free. */
  readonly freeListPage: number | undefined;
  /** The number of pages, whether used or free. The file may extend beyond them. */
  readonly pageCount: number;
  readonly transaction: number;
}

/** The number of bytes that the metadata occupies in its page. */
export const metaPageBytes = 80;

const magic = 0xed0cdaed;
const version = 2;
const noFreeList = 0xffff_ffff_ffff_ffffn;
/** The offsets of the fields from the start of the page. */
const at = {
  magic: pageHeadBytes,
  version: pageHeadBytes + 4,
  pageSize: pageHeadBytes + 8,
  rootPage: pageHeadBytes + 16,
  freeListPage: pageHeadBytes + 32,
  pageCount: pageHeadBytes + 40,
  transaction: pageHeadBytes + 48,
  checksum: pageHeadBytes + 56,
} as const;

/** Returns the first `metaPageBytes` bytes of a meta page. The rest of the page is zeros. */
export function encodeMeta(meta: Meta): Uint8Array {
  const page = new Uint8Array(metaPageBytes);
  const view = new DataView(page.buffer);
  writeNumber(view, 0, meta.transaction % 2);
  view.setUint16(8, pageKinds.meta, true);
  view.setUint32(at.magic, magic, true);
  view.setUint32(at.version, version, true);
  view.setUint32(at.pageSize, meta.pageSizeBytes, true);
  writeNumber(view, at.rootPage, meta.rootPage);
  if (meta.freeListPage === undefined) view.setBigUint64(at.freeListPage, noFreeList, true);
  else writeNumber(view, at.freeListPage, meta.freeListPage);
  writeNumber(view, at.pageCount, meta.pageCount);
  writeNumber(view, at.transaction, meta.transaction);
  view.setBigUint64(at.checksum, checksumOf(page), true);
  return page;
}

/** Reads a meta page that begins at `offset` in its file; returns a `BoltCorruptionError` if it is invalid. */
export function decodeMeta(page: Uint8Array, offset: number): Meta | BoltCorruptionError {
  const wrong = (place: number, expected: string, found: string) =>
    new BoltCorruptionError({ offset: offset + place, expected, found });
  if (page.length < metaPageBytes) return wrong(page.length, "a meta page", "the end of the file");

  const view = new DataView(page.buffer, page.byteOffset, page.length);
  const mark = view.getUint32(at.magic, true);
  if (mark !== magic) return wrong(at.magic, `the magic number ${magic.toString(16)}`, mark.toString(16));

  const format = view.getUint32(at.version, true);
  if (format !== version) return wrong(at.version, `format ${version}`, `format ${format}`);

  const checksum = view.getBigUint64(at.checksum, true);
  const computed = checksumOf(page);
  if (checksum !== computed) return wrong(at.checksum, `checksum ${computed.toString(16)}`, checksum.toString(16));

  const hasFreeList = view.getBigUint64(at.freeListPage, true) !== noFreeList;
  return {
    pageSizeBytes: view.getUint32(at.pageSize, true),
    rootPage: readNumber(view, at.rootPage),
    freeListPage: hasFreeList ? readNumber(view, at.freeListPage) : undefined,
    pageCount: readNumber(view, at.pageCount),
    transaction: readNumber(view, at.transaction),
  };
}

/** Returns the 64-bit FNV-1a hash of the meta page's fields that precede the checksum. */
function checksumOf(page: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of page.subarray(at.magic, at.checksum)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  return hash;
}
