/**
 * Splits input chunks into frames. A frame contained in one chunk is delivered without a copy; one that spans chunks is
 * copied into a pooled array. Either way, a frame's bytes are valid only while the sink handles it. At most one partial
 * frame is buffered.
 */
import { connectionBuffers } from "../lib/index.ts";
import { clientPreface, frameHeaderSize } from "./frames.ts";

/** Receives parsed frames and framing errors. */
export interface FrameSink {
  /** Handles a frame with its payload in `bytes[start, end)`. Returns false to stop reading. */
  onFrame(type: number, flags: number, id: number, bytes: Uint8Array, start: number, end: number): boolean;
  /** Called when a frame's length exceeds the advertised maximum. */
  onOversizedFrame(sizeBytes: number): void;
  /** Called when the connection preface is invalid (RFC 9113 section 3.4). */
  onBadPreface(): void;
}

/** Frame parser of one connection. */
export class FrameReader {
  readonly #sink: FrameSink;
  readonly #frameSizeMax: number;
  #prefaceLeft: number;
  #isStopped = false;
  /** The header of the partial frame. */
  readonly #header = new Uint8Array(frameHeaderSize);
  /** The array that receives the payload of the partial frame; undefined until its header is complete. */
  #payload: Uint8Array | undefined = undefined;
  /** Number of bytes received of the partial frame, including its header. */
  #carried = 0;

  constructor(sink: FrameSink, options: { expectsPreface: boolean; frameSizeMax: number }) {
    this.#sink = sink;
    this.#frameSizeMax = options.frameSizeMax;
    this.#prefaceLeft = options.expectsPreface ? clientPreface.length : 0;
  }

  /** Whether part of a frame has arrived and the rest has not. */
  get isMidFrame(): boolean {
    return this.#carried > 0;
  }

  /** Parses the frames in a chunk and passes them to the sink, until the chunk ends or `stop` is called. */
  push(chunk: Uint8Array): void {
    if (this.#isStopped) return;
    const start = this.#prefaceLeft > 0 ? this.#preface(chunk) : 0;
    if (start < 0) return;
    const from = this.#carried > 0 ? this.#carry(chunk, start) : start;
    if (from >= 0) this.#frames(chunk, from);
  }

  /** Ignores further chunks and discards any partial frame. */
  stop(): void {
    this.#isStopped = true;
    this.#payload = undefined;
    this.#carried = 0;
  }

  #preface(chunk: Uint8Array): number {
    let at = 0;
    for (; at < chunk.length && this.#prefaceLeft > 0; at++, this.#prefaceLeft--) {
      if (chunk[at] === clientPreface.charCodeAt(clientPreface.length - this.#prefaceLeft)) continue;
      this.#isStopped = true;
      this.#sink.onBadPreface();
      return -1;
    }
    return at;
  }

  #frames(chunk: Uint8Array, from: number): void {
    let at = from;
    const end = chunk.length;
    while (end - at >= frameHeaderSize) {
      const size = sizeAt(chunk, at);
      const next = at + frameHeaderSize + size;
      if (next > end) break;
      if (size > this.#frameSizeMax) return this.#oversized(size);
      if (!this.#emit(chunk, at, chunk, at + frameHeaderSize, next)) return;
      at = next;
    }
    if (at < end) this.#carry(chunk, at);
  }

  /** Passes the frame with the header at `header[at…]` and the payload `bytes[start, end)` to the sink. */
  #emit(header: Uint8Array, at: number, bytes: Uint8Array, start: number, end: number): boolean {
    const id = ((header[at + 5]! & 0x7f) << 24) | (header[at + 6]! << 16) | (header[at + 7]! << 8) | header[at + 8]!;
    const goesOn = this.#sink.onFrame(header[at + 3]!, header[at + 4]!, id, bytes, start, end);
    return goesOn && !this.#isStopped;
  }

  #oversized(sizeBytes: number): void {
    this.#isStopped = true;
    this.#sink.onOversizedFrame(sizeBytes);
  }

  /**
   * Adds bytes from `chunk` to the partial frame, and emits that frame if it is now complete. Returns the offset of the
   * next frame in `chunk`, or -1 if there is nothing more to read.
   */
  #carry(chunk: Uint8Array, start: number): number {
    let at = start;
    while (this.#carried < frameHeaderSize && at < chunk.length) this.#header[this.#carried++] = chunk[at++]!;
    if (this.#carried < frameHeaderSize) return -1;

    const size = sizeAt(this.#header, 0);
    if (size > this.#frameSizeMax) {
      this.#oversized(size);
      return -1;
    }

    this.#payload ??= connectionBuffers.take(size);
    const payload = this.#payload;
    const filled = this.#carried - frameHeaderSize;
    const taken = Math.min(size - filled, chunk.length - at);
    payload.set(chunk.subarray(at, at + taken), filled);
    this.#carried += taken;
    if (filled + taken < size) return -1;

    this.#payload = undefined;
    this.#carried = 0;
    const goesOn = this.#emit(this.#header, 0, payload, 0, size);
    connectionBuffers.give(payload);
    return goesOn ? at + taken : -1;
  }
}

function sizeAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
}
