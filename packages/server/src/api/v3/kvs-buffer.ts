/**
 * Collects the encoded `kvs` field of a RangeResponse in recycled chunks, so that a page of results is read only once
 * and needs no allocation per key.
 *
 * Bounds: a buffer may always hold `smallBytesMax`. It may grow beyond that up to `bufferBytesMax`, but only while all
 * buffers of the member together hold less than `sharedBytesMax` (or less, under a memory limit; see `KvsMemory`).
 * A buffer that exceeds these bounds drops its content and only counts bytes from then on.
 */
import { sizeOfVarint32, writeVarint32 } from "@etcd-ts/proto";
import { BufferPool } from "@etcd-ts/wire";
import { kvsTag } from "./kvs-field.ts";

const mebibyte = 1024 * 1024;
/** Size in bytes of each chunk of a buffer. It equals the size of one write burst on a connection. */
const chunkBytes = 128 * 1024;
const smallBytesMax = mebibyte;
/** Maximum size in bytes of one buffer. It is enough for a page of 500 objects of 32 KiB. */
export const bufferBytesMax = 16 * mebibyte;
const sharedBytesMax = 32 * mebibyte;
const idleBytesMax = 6 * mebibyte;
/** Scratch buffer for the protobuf tag and length that precede a key-value. */
const fieldHead = new Uint8Array(6).fill(kvsTag, 0, 1);
const noBytes = new Uint8Array(0);

/** Copies all of `source` to `target[offset…]`. */
type Copy = (source: Uint8Array, target: Uint8Array, offset: number) => void;
const copyWithSet: Copy = (source, target, offset) => target.set(source, offset);

/** The buffer pool and memory budget that all `KvsBuffer`s of one member share. */
export class KvsMemory {
  readonly #pool = new BufferPool(idleBytesMax);
  readonly #bytesMax: number;
  #usedBytes = 0;

  /**
   * `responseBytesMax` is the number of bytes that the memory limit allows for all responses. The buffers may use half
   * of that.
   */
  constructor(responseBytesMax = Number.POSITIVE_INFINITY) {
    this.#bytesMax = Math.min(sharedBytesMax, responseBytesMax / 2);
  }

  /**
   * Number of bytes left in the shared budget. It can be negative, because buffers up to `smallBytesMax` ignore the
   * budget.
   */
  get freeBytes(): number {
    return this.#bytesMax - this.#usedBytes;
  }

  take(): Uint8Array {
    this.#usedBytes += chunkBytes;
    return this.#pool.take(chunkBytes);
  }

  give(chunk: Uint8Array): void {
    this.#usedBytes -= chunkBytes;
    this.#pool.give(chunk);
  }
}

/** A buffer for the encoded key-values of one response. Call `discard` when the buffer is no longer needed. */
export class KvsBuffer {
  readonly #memory: KvsMemory;
  readonly #copy: Copy;
  /** The chunks that hold the content. All are full, except for the last. */
  readonly #chunks: Uint8Array[] = [];
  #last: Uint8Array = noBytes;
  #lastFilled = 0;
  #sizeBytes = 0;
  #isComplete = true;

  /**
   * Pass a faster `copy` function if key-values come from shared memory, which `Uint8Array.set` copies byte by byte.
   */
  constructor(memory: KvsMemory, copy = copyWithSet) {
    this.#memory = memory;
    this.#copy = copy;
  }

  /** Encoded size of all key-values that were added, whether they are still held or not. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Whether the buffer holds everything that was added. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Whether the buffer is complete, and small enough to be sent without backpressure. */
  get isSmall(): boolean {
    return this.#isComplete && this.#sizeBytes <= smallBytesMax;
  }

  /** Appends a copy of an encoded key-value. */
  readonly add = (kv: Uint8Array): void => {
    const headBytes = 1 + sizeOfVarint32(kv.length);
    this.#sizeBytes += headBytes + kv.length;
    if (!this.#isComplete) return;
    if (!this.#mayHold(kv.length)) return this.discard();

    const start = this.#lastFilled;
    if (start + headBytes + kv.length <= this.#last.length) {
      this.#last[start] = kvsTag;
      writeVarint32(this.#last, start + headBytes, kv.length);
      this.#copy(kv, this.#last, start + headBytes);
      this.#lastFilled += headBytes + kv.length;
    } else {
      writeVarint32(fieldHead, headBytes, kv.length);
      this.#append(fieldHead.subarray(0, headBytes));
      this.#append(kv);
    }
  };

  /** Copies the content of a complete buffer to `target[offset…]`, and returns the offset after it. */
  copyTo(target: Uint8Array, offset: number): number {
    for (const [i, chunk] of this.#chunks.entries()) target.set(this.#filledPartOf(chunk), offset + i * chunkBytes);
    return offset + this.#sizeBytes;
  }

  /**
   * Yields the content of a complete buffer in pieces. Each piece's memory is recycled when the next piece is
   * requested.
   */
  *drain(): Generator<Uint8Array> {
    this.#isComplete = false;
    while (this.#chunks.length > 0) {
      yield this.#filledPartOf(this.#chunks[0]!);
      const sent = this.#chunks.shift();
      if (sent !== undefined) this.#memory.give(sent);
    }
  }

  /** Drops the content, and returns all chunks to the `KvsMemory` pool. Idempotent. */
  discard(): void {
    this.#isComplete = false;
    this.#last = noBytes;
    while (this.#chunks.length > 0) this.#memory.give(this.#chunks.pop()!);
  }

  #mayHold(moreBytes: number): boolean {
    if (this.#sizeBytes <= smallBytesMax) return true;
    return this.#sizeBytes <= bufferBytesMax && moreBytes <= this.#memory.freeBytes;
  }

  #append(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) {
      if (this.#lastFilled === this.#last.length) {
        this.#last = this.#memory.take();
        this.#lastFilled = 0;
        this.#chunks.push(this.#last);
      }

      const part = bytes.subarray(at, at + chunkBytes - this.#lastFilled);
      this.#copy(part, this.#last, this.#lastFilled);
      this.#lastFilled += part.length;
      at += part.length;
    }
  }

  #filledPartOf(chunk: Uint8Array): Uint8Array {
    return chunk === this.#last ? chunk.subarray(0, this.#lastFilled) : chunk;
  }
}
