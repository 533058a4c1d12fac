/**
 * Assembles responses with events from encoded pieces, consecutively in one buffer, each with the 5 bytes that gRPC
 * puts in front of a message (0, then the length in 4 bytes, big endian):
 *
 *   00 len len len len { header | watch_id | 38 01 (only of a fragment) | events … }
 *
 * The caller owns the bytes that `take` returns: the writer never overwrites them.
 */
import { assert } from "../../../lib/assert.ts";
import type { EventField } from "./shared-event.ts";

/** The size in bytes of the gRPC prefix in front of each message. */
export const framePrefixBytes = 5;
const tagFragment = 0x38;

/** The encoded pieces of one response. */
export interface ResponseParts {
  readonly headerField: Uint8Array;
  readonly idField: Uint8Array;
  readonly fragment: boolean;
  readonly eventFields: readonly EventField[];
}

/** Returns the size in bytes of the WatchResponse that consists of these parts. */
export function sizeOfResponse({ headerField, idField, fragment, eventFields }: ResponseParts): number {
  let size = headerField.length + idField.length + (fragment ? 2 : 0);
  for (const field of eventFields) size += field.length;
  return size;
}

/** Writes the WatchResponse that consists of these parts at `bytes[start…]`, and returns the offset after it. */
export function encodeResponse(parts: ResponseParts, bytes: Uint8Array, start: number): number {
  let at = put(bytes, start, parts.headerField);
  at = put(bytes, at, parts.idField);
  if (parts.fragment) {
    bytes[at++] = tagFragment;
    bytes[at++] = 1;
  }

  for (const field of parts.eventFields) {
    if (field instanceof Uint8Array) put(bytes, at, field);
    else field.encodeInto(bytes, at);
    at += field.length;
  }
  return at;
}

/** Returns the bytes of a response that precede its events. */
export function headOfResponse({ headerField, idField, fragment }: Omit<ResponseParts, "eventFields">): Uint8Array {
  return Uint8Array.of(...headerField, ...idField, ...(fragment ? [tagFragment, 1] : []));
}

/** A buffer that collects encoded watch responses, which are then taken out as one byte array. */
export class ResponseWriter {
  readonly #slabBytes: number;
  #slab: Uint8Array;
  #start = 0;
  #at = 0;
  #count = 0;

  /** `slabBytes` is the size in bytes of each buffer. A larger response gets a buffer of its own. */
  constructor(slabBytes: number) {
    this.#slabBytes = slabBytes;
    this.#slab = new Uint8Array(slabBytes);
  }

  /** Number of messages written and not yet taken. */
  get count(): number {
    return this.#count;
  }

  /** The size in bytes of the data that was written and not yet taken. */
  get sizeBytes(): number {
    return this.#at - this.#start;
  }

  /** Returns whether a message of this size fits without flushing the buffer first. */
  fits(size: number): boolean {
    return this.#count === 0 || this.#at + framePrefixBytes + size <= this.#slab.length;
  }

  /** Appends one response to the buffer. `size` is its `sizeOfResponse`, for which `fits` must have returned true. */
  write(parts: ResponseParts, size: number): void {
    if (this.#at + framePrefixBytes + size > this.#slab.length) {
      assert(this.#count === 0, "what is written must be taken first");
      this.#slab = new Uint8Array(Math.max(this.#slabBytes, framePrefixBytes + size));
      this.#start = 0;
      this.#at = 0;
    }
    const slab = this.#slab;
    const at = this.#at;
    const end = at + framePrefixBytes + size;
    slab[at] = 0;
    slab[at + 1] = size >>> 24;
    slab[at + 2] = (size >>> 16) & 255;
    slab[at + 3] = (size >>> 8) & 255;
    slab[at + 4] = size & 255;
    const written = encodeResponse(parts, slab, at + framePrefixBytes);
    assert(written === end, "a response came out longer or shorter than measured");
    this.#at = end;
    this.#count++;
  }

  /** Returns the frames written since the last call, concatenated. The caller owns the result. */
  take(): Uint8Array {
    const frames = this.#slab.subarray(this.#start, this.#at);
    this.#start = this.#at;
    this.#count = 0;
    return frames;
  }
}

/**
 * Maximum number of bytes that are copied in a loop. Up to this size, a loop is faster than a call to the native `set`.
 */
const loopBytesMax = 24;

function put(slab: Uint8Array, at: number, piece: Uint8Array): number {
  const length = piece.length;
  if (length > loopBytesMax) slab.set(piece, at);
  else for (let i = 0; i < length; i++) slab[at + i] = piece[i]!;
  return at + length;
}

/** Yields the message in each of the consecutive gRPC frames in `frames`, without copying. */
export function* messagesOf(frames: Uint8Array): Generator<Uint8Array> {
  const view = new DataView(frames.buffer, frames.byteOffset, frames.byteLength);
  for (let at = 0; at < frames.length; ) {
    const begin = at + framePrefixBytes;
    at = begin + view.getUint32(at + 1);
    yield frames.subarray(begin, at);
  }
}
