/**
 * A queue of records in shared memory, for one writing and one reading thread. Neither ever blocks. A record is a
 * header of 32-bit words (code, ID, size, three arguments) and its payload, and never wraps around the end of the ring.
 */
import { assert } from "../../../lib/assert.ts";
import { copyBytes } from "./payloads.ts";

/**
 * Indexes of the control words at the start of the shared memory. The read and write positions are on separate cache
 * lines, because different threads update them.
 */
const writtenWord = 0;
const readWord = 16;
const readerWaitsWord = 32;
const writerWaitsWord = 33;
const controlWords = 48;

/**
 * Size of a record's header. Records begin at multiples of this size, so that a header always fits before the end of
 * the ring.
 */
const headerBytes = 32;
/** Indexes of the 32-bit words in a record header. Word 0 holds the record's code. */
const idWord = 1;
const sizeWord = 2;
const argumentWord = 3;

/** The code of a padding record, which fills the end of the ring when the next record does not fit there. */
const paddingCode = -1;

/** The number of integer arguments that fit into a record's header. */
export const argumentCountMax = 3;

/** A record in the untyped form in which the ring stores it. `record-codec.ts` maps its fields to names and types. */
export interface RingRecord {
  /** The numeric code of the record's kind. Never negative. */
  readonly code: number;
  readonly id: number;
  readonly payload: Uint8Array;
  /**
   * Up to three 32-bit integer arguments. A reader always gets three; any that the writer omitted have arbitrary
   * values.
   */
  readonly args: readonly number[];
}

/** One thread's handle on a ring buffer of records in shared memory. */
export class Ring {
  readonly #control: Int32Array;
  readonly #words: Int32Array;
  readonly #bytes: Uint8Array;

  /** Returns the memory of an empty ring, whose reader is marked as waiting. `sizeBytes` must be a power of two. */
  static allocate(sizeBytes: number): SharedArrayBuffer {
    assert(sizeBytes >= 4 * headerBytes && (sizeBytes & (sizeBytes - 1)) === 0, "a ring's size must be a power of two");

    const memory = new SharedArrayBuffer(4 * controlWords + sizeBytes);
    new Int32Array(memory)[readerWaitsWord] = 1;
    return memory;
  }

  constructor(memory: SharedArrayBuffer) {
    this.#control = new Int32Array(memory, 0, controlWords);
    this.#words = new Int32Array(memory, 4 * controlWords);
    this.#bytes = new Uint8Array(memory, 4 * controlWords);
  }

  /** The maximum payload size, which fits into an empty ring at any start offset. */
  get payloadBytesMax(): number {
    return this.#bytes.length / 2 - headerBytes;
  }

  /** Bytes that are written and not yet read. Positions count modulo 2³². */
  get usedBytes(): number {
    return (Atomics.load(this.#control, writtenWord) - Atomics.load(this.#control, readWord)) | 0;
  }

  /**
   * Appends a copy of a record and returns true. If there is no room, returns false and marks the writer as waiting, so
   * that the reader's next `wakesWriter` returns true.
   */
  write({ code, id, payload, args }: RingRecord): boolean {
    assert(payload.length <= this.payloadBytesMax, "a record is too large for its ring");
    const position = this.#control[writtenWord]!;
    const sizeBytes = recordBytes(payload.length);
    const restBytes = this.#bytes.length - this.#offsetOf(position);
    const paddingBytes = sizeBytes > restBytes ? restBytes : 0;

    if (!this.#hasRoom(paddingBytes + sizeBytes)) {
      Atomics.store(this.#control, writerWaitsWord, 1);
      // Check again, because the reader may have made room before it could see the flag.
      if (!this.#hasRoom(paddingBytes + sizeBytes)) return false;
    }

    if (paddingBytes > 0) this.#putHeader(this.#offsetOf(position), paddingCode, paddingBytes - headerBytes);
    const offset = this.#offsetOf(position + paddingBytes);
    this.#putHeader(offset, code, payload.length);
    this.#words[(offset >> 2) + idWord] = id;
    for (let i = 0; i < args.length; i++) this.#words[(offset >> 2) + argumentWord + i] = args[i]!;
    if (payload.length > 0) copyBytes(payload, this.#bytes, offset + headerBytes);

    // This store publishes the record, so it must come last.
    Atomics.store(this.#control, writtenWord, position + paddingBytes + sizeBytes);
    return true;
  }

  /**
   * Calls `onRecord` for each record that was written before this call. A payload is valid only during its callback.
   */
  read(onRecord: (record: RingRecord) => void): void {
    const end = Atomics.load(this.#control, writtenWord);

    for (let position = this.#control[readWord]!; position !== end; ) {
      const record = this.#recordAt(this.#offsetOf(position));
      if (record.code !== paddingCode) onRecord(record);

      // From here on, the writer may overwrite the record.
      position = (position + recordBytes(record.payload.length)) | 0;
      Atomics.store(this.#control, readWord, position);
    }
  }

  /**
   * Returns whether the ring is empty, and if so marks the reader as waiting, so that the writer's next `wakesReader`
   * returns true.
   */
  waitIfEmpty(): boolean {
    if (this.usedBytes > 0) return false;

    Atomics.store(this.#control, readerWaitsWord, 1);
    // Check again, because the writer may have written before it could see the flag.
    return this.usedBytes === 0;
  }

  /** Returns whether the reader is waiting and must be notified. The writer calls this after writing. */
  wakesReader(): boolean {
    return Atomics.exchange(this.#control, readerWaitsWord, 0) === 1;
  }

  /** Returns whether the writer is waiting for room and must be notified. The reader calls this after reading. */
  wakesWriter(): boolean {
    return Atomics.exchange(this.#control, writerWaitsWord, 0) === 1;
  }

  #hasRoom(sizeBytes: number): boolean {
    return this.usedBytes + sizeBytes <= this.#bytes.length;
  }

  #offsetOf(position: number): number {
    return position & (this.#bytes.length - 1);
  }

  #recordAt(offset: number): RingRecord {
    const words = this.#words;
    const header = offset >> 2;
    const start = offset + headerBytes;

    return {
      code: words[header]!,
      id: words[header + idWord]!,
      payload: this.#bytes.subarray(start, start + words[header + sizeWord]!),
      args: [words[header + argumentWord]!, words[header + argumentWord + 1]!, words[header + argumentWord + 2]!],
    };
  }

  #putHeader(offset: number, code: number, size: number): void {
    this.#words[offset >> 2] = code;
    this.#words[(offset >> 2) + sizeWord] = size;
  }
}

/** Returns the size of a header and payload, rounded up to a multiple of the header's size. */
function recordBytes(payloadBytes: number): number {
  return (2 * headerBytes - 1 + payloadBytes) & -headerBytes;
}
