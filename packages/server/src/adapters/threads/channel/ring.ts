/**
 * A queue of records in shared memory, for one writing and one reading thread. Neither ever blocks or allocates. A record is a header
 * of 32-bit words (kind, ID, size, three arguments) and its payload, and never wraps around the end of the ring.
 */
import { assert } from "../../../lib/assert.ts";

/** Words at the start of the memory. Each thread writes its position to a cache line of its own. */
const writtenWord = 0;
const readWord = 16;
const readerWaitsWord = 32;
const writerWaitsWord = 33;
const controlWords = 48;
/** Records begin at multiples of this, so that a header always fits before the end. */
const headerBytes = 32;
const idWord = 1;
const sizeWord = 2;
const argumentWord = 3;
/** The kind of a record that fills the rest of the ring. */
const padding = -1;

/** A message from one thread to another. The meaning of the fields depends on the kind. */
export interface ThreadRecord {
  readonly kind: number;
  readonly id: number;
  readonly payload: Uint8Array;
  /** Up to three 32-bit integers. */
  readonly args: readonly number[];
}

/** One thread's view of a ring. */
export class Ring {
  readonly #control: Int32Array;
  readonly #words: Int32Array;
  readonly #bytes: Uint8Array;

  /** Returns the memory of an empty ring, whose reader waits. `sizeBytes` must be a power of two. */
  static allocate(sizeBytes: number): SharedArrayBuffer {
    assert(sizeBytes >= 4 * headerBytes && (sizeBytes & (sizeBytes - 1)) === 0, "no size of a ring");
    const memory = new SharedArrayBuffer(4 * controlWords + sizeBytes);
    new Int32Array(memory)[readerWaitsWord] = 1;
    return memory;
  }

  constructor(memory: SharedArrayBuffer) {
    this.#control = new Int32Array(memory, 0, controlWords);
    this.#words = new Int32Array(memory, 4 * controlWords);
    this.#bytes = new Uint8Array(memory, 4 * controlWords);
  }

  /** The largest payload. It fits into an empty ring wherever that begins. */
  get payloadBytesMax(): number {
    return this.#bytes.length / 2 - headerBytes;
  }

  /** Bytes that are written and not yet read. Positions count modulo 2³². */
  get usedBytes(): number {
    return (Atomics.load(this.#control, writtenWord) - Atomics.load(this.#control, readWord)) | 0;
  }

  /** Appends a copy of a record. If there is no room, returns false, and the reader's next `wakesWriter` returns true. */
  write({ kind, id, payload, args }: ThreadRecord): boolean {
    assert(payload.length <= this.payloadBytesMax, "a record is too large for its ring");
    const position = this.#control[writtenWord]!;
    const sizeBytes = recordBytes(payload.length);
    const restBytes = this.#bytes.length - this.#offsetOf(position);
    const paddingBytes = sizeBytes > restBytes ? restBytes : 0;
    if (!this.#hasRoom(paddingBytes + sizeBytes)) {
      Atomics.store(this.#control, writerWaitsWord, 1);
      // The reader may have made room before it could see the flag.
      if (!this.#hasRoom(paddingBytes + sizeBytes)) return false;
    }
    if (paddingBytes > 0) this.#putHeader(this.#offsetOf(position), padding, paddingBytes - headerBytes);
    const offset = this.#offsetOf(position + paddingBytes);
    this.#putHeader(offset, kind, payload.length);
    this.#words[(offset >> 2) + idWord] = id;
    for (let i = 0; i < args.length; i++) this.#words[(offset >> 2) + argumentWord + i] = args[i]!;
    if (payload.length > 0) copyBytes(payload, this.#bytes, offset + headerBytes);
    Atomics.store(this.#control, writtenWord, position + paddingBytes + sizeBytes);
    return true;
  }

  /** Reads the records that are written now; later ones are left for the next call. A payload is valid only during its callback. */
  read(onRecord: (record: ThreadRecord) => void): void {
    const end = Atomics.load(this.#control, writtenWord);
    for (let position = this.#control[readWord]!; position !== end; ) {
      const words = this.#words;
      const start = this.#offsetOf(position) + headerBytes;
      const at = (start - headerBytes) >> 2;
      const kind = words[at]!;
      const size = words[at + sizeWord]!;
      if (kind !== padding) {
        const args = [words[at + argumentWord]!, words[at + argumentWord + 1]!, words[at + argumentWord + 2]!];
        onRecord({ kind, id: words[at + idWord]!, payload: this.#bytes.subarray(start, start + size), args });
      }
      position = (position + recordBytes(size)) | 0;
      Atomics.store(this.#control, readWord, position);
    }
  }

  /** For the reader: returns true if the ring is empty, and the writer's next `wakesReader` will return true. */
  waitIfEmpty(): boolean {
    if (this.usedBytes > 0) return false;
    Atomics.store(this.#control, readerWaitsWord, 1);
    // The writer may have written before it could see the flag.
    return this.usedBytes === 0;
  }

  /** For the writer, after writing: returns whether it must notify the reader. */
  wakesReader(): boolean {
    return Atomics.exchange(this.#control, readerWaitsWord, 0) === 1;
  }

  /** For the reader, after reading: returns whether it must notify the writer. */
  wakesWriter(): boolean {
    return Atomics.exchange(this.#control, writerWaitsWord, 0) === 1;
  }

  #hasRoom(sizeBytes: number): boolean {
    return this.usedBytes + sizeBytes <= this.#bytes.length;
  }

  #offsetOf(position: number): number {
    return position & (this.#bytes.length - 1);
  }

  #putHeader(offset: number, kind: number, size: number): void {
    this.#words[offset >> 2] = kind;
    this.#words[(offset >> 2) + sizeWord] = size;
  }
}

/** Copies from or to shared memory. `set` would use atomic accesses, at as little as a tenth of the speed. */
export function copyBytes(source: Uint8Array, target: Uint8Array, offset = 0): void {
  Buffer.prototype.copy.call(source, target, offset);
}

function recordBytes(payloadBytes: number): number {
  return (2 * headerBytes - 1 + payloadBytes) & -headerBytes;
}
