/**
 * Reassembles length-prefixed messages from DATA frames (gRPC over HTTP2, "Length-Prefixed-Message"):
 *
 * `compressed-flag (8) | length (32, big endian) | message`
 *
 * This is the slow path, which copies a message that spans frames. Memory grows with the bytes received, never with the
 * announced length.
 */
import { connectionBuffers } from "../lib/index.ts";

/** Size of the gRPC message prefix: compressed flag and length. */
export const prefixSize = 5;

const initialSizeBytes = 4096;

/** Buffer for one partially received message. */
export class MessageAssembly {
  /** The compressed flag; valid once the prefix is complete. */
  flag = 0;
  /** Size of the message in bytes according to its gRPC prefix, or -1 until the prefix is complete. */
  sizeBytes = -1;
  #body: Uint8Array = new Uint8Array(0);
  #filled = 0;
  readonly #prefix = new Uint8Array(prefixSize);
  #prefixFilled = 0;

  /** Consumes prefix bytes from `bytes[start, end)`; returns the offset of the first unconsumed byte. */
  takePrefix(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    while (this.#prefixFilled < prefixSize && at < end) this.#prefix[this.#prefixFilled++] = bytes[at++]!;
    if (this.#prefixFilled === prefixSize && this.sizeBytes < 0) {
      this.flag = this.#prefix[0]!;
      this.sizeBytes = messageSizeAt(this.#prefix, 0);
    }
    return at;
  }

  /** Consumes message bytes from `bytes[start, end)`; returns the offset of the first unconsumed byte. */
  takeBody(bytes: Uint8Array, start: number, end: number): number {
    const taken = Math.min(this.sizeBytes - this.#filled, end - start);
    this.#ensure(this.#filled + taken);
    this.#body.set(bytes.subarray(start, start + taken), this.#filled);
    this.#filled += taken;
    return start + taken;
  }

  /** Whether the whole message has been received. */
  get isComplete(): boolean {
    return this.sizeBytes >= 0 && this.#filled === this.sizeBytes;
  }

  /** The number of message bytes received so far, without the prefix. */
  get receivedBytes(): number {
    return this.#filled;
  }

  /** Returns the message, which must be complete. */
  message(): Uint8Array {
    return this.#body.subarray(0, this.#filled);
  }

  #ensure(sizeBytes: number): void {
    if (sizeBytes <= this.#body.length) return;
    const old = this.#body;
    const wanted = Math.max(sizeBytes, initialSizeBytes);
    // Only the final, full-size array is handed to the caller, so the smaller ones can come from the pool.
    this.#body = 2 * wanted > this.sizeBytes ? new Uint8Array(this.sizeBytes) : connectionBuffers.take(wanted);
    if (old.length === 0) return;
    this.#body.set(old.subarray(0, this.#filled));
    connectionBuffers.give(old);
  }
}

/** Reads the message length from the prefix at `bytes[at…]`. */
export function messageSizeAt(bytes: Uint8Array, at: number): number {
  return ((bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!) >>> 0;
}
