/**
 * The staged writes of one bucket, in key order. An entry in the map costs about 300 bytes of heap, which matters when
 * one transaction deletes millions of keys. So once the map is large, small values whose keys ascend, as tombstones do,
 * are packed into byte arrays. A later write of a packed key goes into the map, which takes precedence.
 */
import { compareBytes } from "../../lib/bytes.ts";
import { SortedBytesMap } from "../../lib/sorted-bytes-map.ts";

/** A staged value; `null` is a deletion. */
export type Staged = Uint8Array | null;

type KeyRange = { readonly start: Uint8Array; readonly end?: Uint8Array | undefined };
type VisitStaged = (key: Uint8Array, value: Staged) => boolean;

const packFromEntries = 16_384;
const packedEntryBytesMax = 1024;
const blockEntries = 1024;
const blockBytes = 64 * 1024;

/** An ordered map from keys to staged values. The arrays that it returns never change. */
export class StagedWrites {
  readonly #map = new SortedBytesMap<Staged>();
  readonly #blocks: Block[] = [];
  readonly #packFromEntries: number;
  /** The highest key staged so far, in the map or in a block. */
  #lastKey: Uint8Array | undefined;

  constructor(options = { packFromEntries }) {
    this.#packFromEntries = options.packFromEntries;
  }

  get(key: Uint8Array): Staged | undefined {
    const value = this.#map.get(key);
    return value === undefined ? this.#packed(key) : value;
  }

  /** Stages a value, and returns the one that it replaces. */
  set(key: Uint8Array, value: Staged): Staged | undefined {
    const isLast = this.#lastKey === undefined || compareBytes(key, this.#lastKey) > 0;
    if (isLast) this.#lastKey = key;
    const isPackable = value !== null && key.length + value.length <= packedEntryBytesMax;
    if (isLast && isPackable && this.#map.size >= this.#packFromEntries) {
      if (this.#blocks.at(-1)?.add(key, value) !== true) this.#blocks.push(new Block(key, value));
      return undefined;
    }
    const previous = this.#map.set(key, value);
    return previous === undefined && !isLast ? this.#packed(key) : previous;
  }

  /** Removes all entries, so that a young-generation collection can free them. */
  clear(): void {
    this.#map.clear();
    this.#blocks.length = 0;
    this.#lastKey = undefined;
  }

  /** Visits the entries of a range in order, until `visit` returns false. */
  scan(range: KeyRange, visit: VisitStaged): void {
    if (this.#blocks.length === 0) return this.#map.scan(range, visit);
    const packed = this.#packedIn(range);
    let next = packed.next();
    let goesOn = true;
    const visitPackedUpTo = (last: Uint8Array | undefined) => {
      for (; goesOn && next.done !== true; next = packed.next()) {
        const order = last === undefined ? -1 : compareBytes(next.value.key, last);
        if (order > 0) break;
        if (order < 0) goesOn = visit(next.value.key, next.value.value);
      }
    };
    this.#map.scan(range, (key, value) => {
      visitPackedUpTo(key);
      goesOn &&= visit(key, value);
      return goesOn;
    });
    visitPackedUpTo(undefined);
  }

  #packed(key: Uint8Array): Uint8Array | undefined {
    if (this.#blocks.length === 0) return undefined;
    const { value: found } = this.#packedIn({ start: key }).next();
    return found !== undefined && compareBytes(found.key, key) === 0 ? found.value : undefined;
  }

  *#packedIn({ start, end }: KeyRange): Generator<{ key: Uint8Array; value: Uint8Array }, undefined> {
    const blocks = this.#blocks;
    let index = countBelow(start, blocks.length, (at) => blocks[at]!.keyAt(blocks[at]!.count - 1));
    for (let isFirst = true; index < blocks.length; index++, isFirst = false) {
      const block = blocks[index]!;
      for (let at = isFirst ? countBelow(start, block.count, (i) => block.keyAt(i)) : 0; at < block.count; at++) {
        const key = block.keyAt(at);
        if (end !== undefined && compareBytes(key, end) >= 0) return;
        yield { key, value: block.valueAt(at) };
      }
    }
  }
}

/** Keys and values packed into one byte array. A block holds at least one entry. */
class Block {
  count = 0;
  readonly #bytes = new Uint8Array(blockBytes);
  /** The start offset of each key and each value, followed by the end of the last one. */
  readonly #offsets = new Uint32Array(2 * blockEntries + 1);

  constructor(key: Uint8Array, value: Uint8Array) {
    this.add(key, value);
  }

  /** Appends an entry to the block. Returns false if it does not fit. */
  add(key: Uint8Array, value: Uint8Array): boolean {
    const keyAt = this.#offsets[2 * this.count]!;
    const valueAt = keyAt + key.length;
    if (this.count === blockEntries || valueAt + value.length > blockBytes) return false;
    this.#bytes.set(key, keyAt);
    this.#bytes.set(value, valueAt);
    this.#offsets[2 * this.count + 1] = valueAt;
    this.#offsets[2 * ++this.count] = valueAt + value.length;
    return true;
  }

  keyAt(at: number): Uint8Array {
    return this.#bytes.subarray(this.#offsets[2 * at], this.#offsets[2 * at + 1]);
  }

  valueAt(at: number): Uint8Array {
    return this.#bytes.subarray(this.#offsets[2 * at + 1], this.#offsets[2 * at + 2]);
  }
}

/** Returns how many of `count` ascending keys are below `key`. */
function countBelow(key: Uint8Array, count: number, keyAt: (at: number) => Uint8Array): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareBytes(keyAt(middle), key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
