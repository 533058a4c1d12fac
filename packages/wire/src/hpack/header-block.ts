/**
 * A decoded header block. The decoder caches blocks that do not modify the dynamic table and returns the same object
 * for the same octets. A block is therefore immutable, and derived data can be cached in its `memo`.
 */
import type { HeaderField } from "./header-field.ts";

/** The fields of one HEADERS frame and its continuations, in order. */
export class HeaderBlock {
  /** The decoded fields. The list is truncated if `isTooLarge` is set. */
  readonly fields: readonly HeaderField[];
  /** Whether the total size of the fields, counted as in RFC 7541 section 4.1, exceeded the decoder's `listSizeMax`. */
  readonly isTooLarge: boolean;
  /** Cache slot in which the layer above stores data derived from the fields. */
  memo: unknown = undefined;

  constructor(fields: readonly HeaderField[], isTooLarge: boolean) {
    this.fields = fields;
    this.isTooLarge = isTooLarge;
  }
}

const slotCount = 64;
const cachedSizeMax = 512;

/**
 * Caches blocks by their exact octets until the dynamic table changes. A block is cached on its second occurrence,
 * which keeps out one-off blocks such as those with a `grpc-timeout`.
 */
export class HeaderBlockCache {
  readonly #blocks: (HeaderBlock | undefined)[] = new Array(slotCount).fill(undefined);
  readonly #octets: (Uint8Array | undefined)[] = new Array(slotCount).fill(undefined);
  /** For each slot, the hash of the last block that was seen but not cached. */
  readonly #seen = new Int32Array(slotCount);
  #isEmpty = true;

  /** Returns the cached block for these octets, or undefined. */
  find(bytes: Uint8Array, start: number, end: number): HeaderBlock | undefined {
    if (this.#isEmpty || end - start > cachedSizeMax) return undefined;
    const slot = hashOf(bytes, start, end) & (slotCount - 1);
    const octets = this.#octets[slot];
    if (octets === undefined || octets.length !== end - start) return undefined;
    for (let at = 0; at < octets.length; at++) if (octets[at] !== bytes[start + at]) return undefined;
    return this.#blocks[slot];
  }

  /**
   * Caches a block if its octets were seen before. Call it only if decoding the block did not change the dynamic table.
   */
  offer(block: HeaderBlock, bytes: Uint8Array, start: number, end: number): void {
    if (end - start > cachedSizeMax) return;
    const hash = hashOf(bytes, start, end);
    const slot = hash & (slotCount - 1);
    if (this.#seen[slot] !== hash) {
      this.#seen[slot] = hash;
      return;
    }
    this.#octets[slot] = Uint8Array.prototype.slice.call(bytes, start, end);
    this.#blocks[slot] = block;
    this.#isEmpty = false;
  }

  /** Empties the cache. Call it when the dynamic table changes, because that changes what indexes refer to. */
  clear(): void {
    if (this.#isEmpty) return;
    this.#blocks.fill(undefined);
    this.#octets.fill(undefined);
    this.#isEmpty = true;
  }
}

function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = end - start;
  for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0;
  return hash ^ (hash >>> 15);
}
