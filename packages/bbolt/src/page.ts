/**
 * One branch or leaf page, including its overflow pages. Reading validates it: sizes stay within the page, and keys
 * ascend and lie within the bounds from the parent.
 */
import { BoltCorruptionError } from "./bolt-corruption-error.ts";
import { bucketFlag, compareKeys, elementBytes, pageHeadBytes, pageKinds, readNumber } from "./page-format.ts";

/**
 * One key of a bucket, with its value. Both are views of the read buffer, so copy them before keeping them for long, or
 * they keep that whole buffer in memory.
 */
export interface BoltEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Whether the key names a nested bucket. If it does, the value is bbolt's internal representation of that bucket. */
  readonly isBucket: boolean;
  /** The file offset of the value in bytes, for corruption reports. */
  readonly offset: number;
}

/** A child of a branch page. */
export interface Child {
  readonly key: Uint8Array;
  readonly page: number;
}

/** The bounds of a page's keys: `from <= key < below`. */
export interface KeyBounds {
  readonly from?: Uint8Array | undefined;
  readonly below?: Uint8Array | undefined;
}

export class Page {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** The file offset of the page in bytes. */
  readonly offset: number;

  constructor(bytes: Uint8Array, offset: number) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.offset = offset;
    if (bytes.length < pageHeadBytes) throw this.#wrong(0, "a page", `${bytes.length} bytes`);

    const end = pageHeadBytes + this.count * elementBytes;
    if (end > bytes.length) throw this.#wrong(10, `at most ${bytes.length} bytes`, `${this.count} elements`);

    const { kind } = this;
    if (kind !== pageKinds.branch && kind !== pageKinds.leaf)
      throw this.#wrong(8, "a branch or leaf page", `kind ${kind}`);
  }

  /** The size of the page in bytes, including its overflow pages. */
  get sizeBytes(): number {
    return this.#bytes.length;
  }

  get isLeaf(): boolean {
    return this.kind === pageKinds.leaf;
  }

  get kind(): number {
    return this.#view.getUint16(8, true);
  }

  get count(): number {
    return this.#view.getUint16(10, true);
  }

  /** Returns all entries of a leaf, in order. */
  entries(bounds: KeyBounds): BoltEntry[] {
    const entries: BoltEntry[] = [];
    let last: Uint8Array | undefined;
    for (let at = pageHeadBytes, i = this.count; i > 0; i--, at += elementBytes) {
      const flags = this.#view.getUint32(at, true);
      const keySize = this.#view.getUint32(at + 8, true);
      const keyAt = at + this.#view.getUint32(at + 4, true);
      const key = this.#key(at, keyAt, keySize);
      const valueAt = keyAt + keySize;
      const value = this.#slice(at, valueAt, this.#view.getUint32(at + 12, true));
      this.#checkOrder(at, last, key);
      if (last === undefined || i === 1) this.#checkBounds(at, key, bounds);
      entries.push({ key, value, isBucket: (flags & bucketFlag) !== 0, offset: this.offset + valueAt });
      last = key;
    }

    return entries;
  }

  /** Returns the children of a branch in order. There is at least one. */
  children(bounds: KeyBounds): Child[] {
    if (this.count === 0) throw this.#wrong(10, "a branch with children", "none");

    const children: Child[] = [];
    for (let at = pageHeadBytes, i = this.count; i > 0; i--, at += elementBytes) {
      const start = at + this.#view.getUint32(at, true);
      const key = this.#key(at, start, this.#view.getUint32(at + 4, true));
      const last = children.at(-1)?.key;
      this.#checkOrder(at, last, key);
      if (last === undefined || i === 1) this.#checkBounds(at, key, bounds);
      children.push({ key, page: readNumber(this.#view, at + 8) });
    }

    return children;
  }

  #key(at: number, start: number, size: number): Uint8Array {
    if (size === 0) throw this.#wrong(at, "a key", "an empty one");
    return this.#slice(at, start, size);
  }

  #slice(at: number, start: number, size: number): Uint8Array {
    const { buffer, byteOffset, length } = this.#bytes;
    if (start + size <= length) return new Uint8Array(buffer, byteOffset + start, size);
    throw this.#wrong(at, `an element within ${length} bytes`, `one up to ${start + size}`);
  }

  #checkOrder(at: number, last: Uint8Array | undefined, key: Uint8Array): void {
    if (last !== undefined && compareKeys(last, key) >= 0) throw this.#wrong(at, `a key after ${hex(last)}`, hex(key));
  }

  /** Checks the first or last key against the bounds. The keys ascend, so all others lie between those two. */
  #checkBounds(at: number, key: Uint8Array, { from, below }: KeyBounds): void {
    if (from !== undefined && compareKeys(from, key) > 0) throw this.#wrong(at, `a key after ${hex(from)}`, hex(key));
    if (below !== undefined && compareKeys(key, below) >= 0)
      throw this.#wrong(at, `a key before ${hex(below)}`, hex(key));
  }

  #wrong(place: number, expected: string, found: string): BoltCorruptionError {
    return new BoltCorruptionError({ offset: this.offset + place, expected, found });
  }
}

function hex(key: Uint8Array): string {
  const shown = Array.from(key.subarray(0, 32), (byte) => byte.toString(16).padStart(2, "0")).join("");
  return key.length > 32 ? `${shown}…` : shown;
}
