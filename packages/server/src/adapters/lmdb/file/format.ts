/**
 * The format of LMDB's data file, as lmdb 3.5.9 reads it: pages of one size, numbers in native byte order (little
 * endian on every platform that lmdb is built for), and a B+tree for each database.
 *
 *   page       number 8 | transaction 8 | 0 2 | kind 2 | end of offsets 2 | start of nodes 2 | node offsets, 2 each… |
 *              free | nodes…
 *   leaf node  value size 4 | flags 2 (1: the value is elsewhere, 2: it is a database) | key size 2 | key | value
 *   branch     child's page 6 | key size 2 | key; the first one has no key
 *   elsewhere  page 8 | transaction 8 | pages 8; that page has the number of pages instead of the two bounds, and the
 *              value follows
 *   database   page size 4 (of the first one, else 0) | flags 2 | depth 2 | branch, leaf and overflow pages 8 each |
 *              entries 8 | root page 8
 *   meta page  head | magic 4 | version 4 | address 8 | size of the map 8 | free pages (database) | names (database) |
 *              last page 8 | transaction 8 | boot 8
 *
 * The names of databases end with a zero byte. Pages 0 and 1 are meta pages, and the one with the higher transaction is
 * current. Node offsets count from the end of a page's header. Nodes are at even offsets and are written from the end
 * of the page down.
 */

/** The on-disk values of the page kinds. */
export const pageKinds = { branch: 1, leaf: 2, overflow: 4, meta: 8 } as const;
/** Flags of a leaf node. `elsewhere`: its value is in overflow pages. `database`: its value is a database record. */
export const nodeFlags = { plain: 0, elsewhere: 1, database: 2 } as const;
/** Size of the page header, which precedes the node offsets. */
export const pageHeadBytes = 24;
/** Size of a node's header, which precedes its key and value. */
export const nodeHeadBytes = 8;
/** The size in bytes of a node's offset within a page. */
export const placeBytes = 2;
/** Size in bytes of a reference to a value that is stored in overflow pages. */
export const elsewhereBytes = 24;
/** Size of a database record in its parent tree or meta page. */
export const databaseBytes = 48;
/** Number of meta pages, which precede all tree pages. */
export const metaPages = 2;
/** The transaction ID recorded in a newly built file. */
export const firstTransaction = 1;

/** The magic number that follows the page header in every meta page. */
export const magic = 0xbeefc0de;
/** The version of LMDB's own file format. */
export const version = 2;
/** Flags of the free list's database, whose keys are integers. */
export const freeListFlags = 8;

/** Returns the maximum size in bytes of a leaf node with an inline value. Two nodes of that size fit into a page. */
export function nodeBytesMax(pageBytes: number): number {
  return (((pageBytes - pageHeadBytes) >> 1) & -2) - placeBytes;
}

/** The record that describes one B+tree (an LMDB database). It is stored in the parent tree or in a meta page. */
export interface DatabaseRecord {
  readonly depth: number;
  readonly branchPages: number;
  readonly leafPages: number;
  readonly overflowPages: number;
  readonly entries: number;
  /** The root page number; undefined if the database is empty. */
  readonly rootPage: number | undefined;
}

/** A database without entries, which has no pages. */
export const emptyDatabase: DatabaseRecord = {
  depth: 0,
  branchPages: 0,
  leafPages: 0,
  overflowPages: 0,
  entries: 0,
  rootPage: undefined,
};

/** Encodes the record that describes a database in its parent. */
export function encodeDatabase(record: DatabaseRecord, { pageBytes = 0, flags = 0 } = {}): Uint8Array {
  const bytes = new Uint8Array(databaseBytes);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, pageBytes, true);
  view.setUint16(4, flags, true);
  view.setUint16(6, record.depth, true);
  const { branchPages, leafPages, overflowPages, entries, rootPage } = record;
  for (const [at, count] of [branchPages, leafPages, overflowPages, entries].entries()) {
    view.setBigUint64(8 + 8 * at, BigInt(count), true);
  }
  view.setBigInt64(40, BigInt(rootPage ?? -1), true);
  return bytes;
}

/**
 * Reads an unsigned 64-bit number. A number above 2^53 is rounded, which is harmless because it fails every bounds
 * check.
 */
export function readNumber(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
}

/**
 * A page flag that LMDB sets on a leaf whose overflow pages are dirty. It can be written to disk, so checks must ignore
 * it.
 */
const dirtyOverflowFlag = 0x2000;

/**
 * Returns whether a page header has the expected page number and kind, and a transaction ID of at most
 * `expected.transaction`.
 */
export function isPageHeader(head: DataView, expected: { number: number; kind: number; transaction: number }): boolean {
  const isOfKind = (head.getUint16(18, true) & ~dirtyOverflowFlag) === expected.kind;
  return isOfKind && readNumber(head, 0) === expected.number && readNumber(head, 8) <= expected.transaction;
}

/** Decodes the record of a database, with its flags. */
export function decodeDatabase(view: DataView, at: number): DatabaseRecord & { readonly flags: number } {
  return {
    flags: view.getUint16(at + 4, true),
    depth: view.getUint16(at + 6, true),
    branchPages: readNumber(view, at + 8),
    leafPages: readNumber(view, at + 16),
    overflowPages: readNumber(view, at + 24),
    entries: readNumber(view, at + 32),
    rootPage: view.getBigInt64(at + 40, true) === -1n ? undefined : readNumber(view, at + 40),
  };
}

/** Encodes both meta pages of a file; `names` is the tree of its named databases. */
export function encodeMetaPages(names: DatabaseRecord, { pageBytes, pageCount }: Sizes): Uint8Array {
  const bytes = new Uint8Array(metaPages * pageBytes);
  for (let page = 0; page < metaPages; page++) {
    const isNewest = page === metaPages - 1;
    const view = new DataView(bytes.buffer, page * pageBytes, pageBytes);
    view.setUint32(0, page, true);
    view.setUint16(18, pageKinds.meta, true);
    view.setUint32(pageHeadBytes, magic, true);
    view.setUint32(pageHeadBytes + 4, version, true);
    view.setBigUint64(pageHeadBytes + 16, BigInt(pageCount * pageBytes), true);
    const databases = page * pageBytes + pageHeadBytes + 24;
    bytes.set(encodeDatabase(emptyDatabase, { pageBytes, flags: freeListFlags }), databases);
    bytes.set(encodeDatabase(isNewest ? names : emptyDatabase), databases + databaseBytes);
    const end = pageHeadBytes + 24 + 2 * databaseBytes;
    view.setBigUint64(end, BigInt(isNewest ? pageCount - 1 : metaPages - 1), true);
    view.setBigUint64(end + 8, BigInt(isNewest ? firstTransaction : 0), true);
  }
  return bytes;
}

/** The sizes recorded in a file's meta pages. */
export interface Sizes {
  readonly pageBytes: number;
  readonly pageCount: number;
}
