/**
 * Walks one B+tree of an LMDB data file and checks everything that LMDB trusts without checking: page numbers and
 * kinds, node offsets and sizes, key order, and the counts in the tree's record. If a tree passes, LMDB can read and
 * change it without an out-of-bounds access.
 */
import { compareBytes } from "../../../lib/bytes.ts";
import {
  type DatabaseRecord,
  elsewhereBytes,
  isPageHeader,
  nodeFlags,
  nodeHeadBytes,
  pageHeadBytes,
  pageKinds,
  placeBytes,
  readNumber,
} from "./format.ts";
import { isOverflowHeader, type OverflowCheck } from "./overflow-check.ts";
import type { PageFile } from "./page-file.ts";

/** Options for reading one tree, and the visitor that receives its entries. */
export interface TreeWalk {
  /** The highest valid transaction ID. A page with a higher one is corrupt. */
  readonly transaction: number;
  /** The maximum number of bytes to read from a value that is stored in overflow pages. */
  readonly valueBytesMax: number;
  /** The flags that every leaf node must have, not counting the overflow flag. */
  readonly leafFlags: number;
  /**
   * If set, collects the overflow pages of each value for a later check, and their header is not read now. `visit` then
   * gets an empty value for such an entry.
   */
  readonly deferred?: OverflowCheck | undefined;
  /** Compares two keys in the order of the tree. */
  compare?(a: Uint8Array, b: Uint8Array): number;
  /** Called for each entry in key order; the arrays are valid until it returns. */
  visit(key: Uint8Array, value: Uint8Array, isOverflow: boolean): void;
}

/** Maximum depth of a tree, which is the number of levels that an LMDB cursor can hold. */
const depthMax = 32;
const overflowFlag = nodeFlags.elsewhere;
const noValue = new Uint8Array(0);

/** Visits all entries of a tree and claims its pages; throws `StoreCorruptionError` at the first inconsistency. */
export function walkTree(file: PageFile, tree: DatabaseRecord, walk: TreeWalk): void {
  new TreeWalker(file, tree, walk).run();
}

/** One page in memory, with its number. */
interface Page {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  number: number;
}

class TreeWalker {
  readonly #file: PageFile;
  readonly #tree: DatabaseRecord;
  readonly #walk: TreeWalk;
  readonly #compare: (a: Uint8Array, b: Uint8Array) => number;
  /** One page buffer for each level of the tree. Index 0 is the leaf level. */
  readonly #pages: Page[] = [];
  readonly #counts = { branchPages: 0, leafPages: 0, overflowPages: 0, entries: 0 };
  #overflow = new Uint8Array(0);
  /**
   * The last key visited. The next key must sort after it, and not before `#separator`, the branch key that led to its
   * page.
   */
  #lastKey: Uint8Array | undefined;
  #separator: Uint8Array | undefined;

  constructor(file: PageFile, tree: DatabaseRecord, walk: TreeWalk) {
    this.#file = file;
    this.#tree = tree;
    this.#walk = walk;
    this.#compare = walk.compare ?? compareBytes;
  }

  run(): void {
    const { rootPage, depth } = this.#tree;
    if (depth > depthMax || (rootPage === undefined) !== (depth === 0)) {
      throw this.#file.corrupt(`a tree has the invalid depth ${depth}`);
    }
    for (let level = 0; level < depth; level++) {
      const bytes = new Uint8Array(this.#file.pageBytes);
      this.#pages.push({ bytes, view: new DataView(bytes.buffer), number: 0 });
    }
    if (rootPage !== undefined) this.#descend(rootPage, depth - 1);
    for (const name of ["branchPages", "leafPages", "overflowPages", "entries"] as const) {
      const found = this.#counts[name];
      const recorded = this.#tree[name];
      if (found !== recorded) throw this.#file.corrupt(`a tree has ${found} ${name}, but its record says ${recorded}`);
    }
  }

  #descend(number: number, level: number): void {
    const page = this.#pages[level]!;
    page.number = number;
    this.#file.claim(number, 1);
    this.#file.read(page.bytes, number * page.bytes.length);
    const { view, bytes } = page;
    const kind = level === 0 ? pageKinds.leaf : pageKinds.branch;
    if (!isPageHeader(view, { number, kind, transaction: this.#walk.transaction })) throw this.#invalid(page, "header");
    const placesEnd = pageHeadBytes + view.getUint16(20, true);
    const nodesStart = pageHeadBytes + view.getUint16(22, true);
    if (
      placesEnd === pageHeadBytes ||
      placesEnd % placeBytes !== 0 ||
      placesEnd > nodesStart ||
      nodesStart > bytes.length
    ) {
      throw this.#invalid(page, "free space");
    }
    let usedBytes = 0;
    for (let place = pageHeadBytes; place < placesEnd; place += placeBytes) {
      const at = pageHeadBytes + view.getUint16(place, true);
      if (at < nodesStart || at + nodeHeadBytes > bytes.length) throw this.#invalid(page, "node offset");
      const size =
        level === 0 ? this.#leafNode(page, at) : this.#branchNode(level, { at, isFirst: place === pageHeadBytes });
      usedBytes += size + (size % 2);
    }
    // LMDB stores the nodes of a page without gaps, so their sizes must add up to the used space.
    if (usedBytes !== bytes.length - nodesStart) throw this.#invalid(page, "free space");
    if (level > 0) this.#counts.branchPages++;
    else {
      this.#counts.leafPages++;
      this.#lastKey = this.#lastKey?.slice();
    }
  }

  /** Walks the child of a branch node and returns the node's size. */
  #branchNode(level: number, { at, isFirst }: { at: number; isFirst: boolean }): number {
    const page = this.#pages[level]!;
    const { view, bytes } = page;
    const keyEnd = at + nodeHeadBytes + view.getUint16(at + 6, true);
    if (keyEnd > bytes.length) throw this.#invalid(page, "key size");
    if (!isFirst) {
      this.#separator = bytes.subarray(at + nodeHeadBytes, keyEnd);
      if (this.#compare(this.#lastKey!, this.#separator) >= 0) throw this.#invalid(page, "key order");
    }
    this.#descend(view.getUint32(at, true) + view.getUint16(at + 4, true) * 2 ** 32, level - 1);
    return keyEnd - at;
  }

  /** Visits the entry of a leaf node and returns the node's size. */
  #leafNode(page: Page, at: number): number {
    const { view, bytes } = page;
    const valueBytes = view.getUint32(at, true);
    const flags = view.getUint16(at + 4, true);
    const isOverflow = (flags & overflowFlag) !== 0;
    const keyEnd = at + nodeHeadBytes + view.getUint16(at + 6, true);
    const end = keyEnd + (isOverflow ? elsewhereBytes : valueBytes);
    if (end > bytes.length || (flags & ~overflowFlag) !== this.#walk.leafFlags) throw this.#invalid(page, "node");
    const key = bytes.subarray(at + nodeHeadBytes, keyEnd);
    const isAfterLast = this.#lastKey === undefined || this.#compare(this.#lastKey, key) < 0;
    const isReachable = this.#separator === undefined || this.#compare(this.#separator, key) <= 0;
    if (!isAfterLast || !isReachable) throw this.#invalid(page, "key order");
    this.#lastKey = key;
    this.#separator = undefined;
    this.#counts.entries++;
    this.#walk.visit(
      key,
      isOverflow ? this.#overflowValue(page, { at: keyEnd, valueBytes }) : bytes.subarray(keyEnd, end),
      isOverflow,
    );
    return end - at;
  }

  #overflowValue(leaf: Page, { at, valueBytes }: { at: number; valueBytes: number }): Uint8Array {
    const file = this.#file;
    const number = readNumber(leaf.view, at);
    const pages = readNumber(leaf.view, at + 16);
    const fits = pageHeadBytes + valueBytes <= pages * file.pageBytes;
    if (!fits || readNumber(leaf.view, at + 8) > this.#walk.transaction)
      throw this.#invalid(leaf, "overflow reference");
    file.claim(number, pages);
    this.#counts.overflowPages += pages;
    if (this.#walk.deferred !== undefined) {
      this.#walk.deferred.add(number, pages);
      return noValue;
    }
    const size = pageHeadBytes + Math.min(valueBytes, this.#walk.valueBytesMax);
    if (this.#overflow.length < size) this.#overflow = new Uint8Array(size);
    file.read(this.#overflow.subarray(0, size), number * file.pageBytes);
    const expected = { number, pages, transaction: this.#walk.transaction };
    if (!isOverflowHeader(new DataView(this.#overflow.buffer), expected)) throw this.#invalid({ number }, "header");
    return this.#overflow.subarray(pageHeadBytes, size);
  }

  #invalid({ number }: Pick<Page, "number">, part: string): Error {
    return this.#file.corrupt(`the ${part} of page ${number} is invalid`);
  }
}
