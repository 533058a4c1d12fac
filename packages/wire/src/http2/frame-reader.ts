/**
 * Splits input chunks into frames. A frame contained in one chunk is delivered without a copy; one that spans chunks is
 * copied into its own array. Either way, a view of a frame's bytes stays valid for as long as it is referenced. At most
 * one partial frame is buffered.
 */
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

const noBytes = new Uint8Array(0);

/** Frame parser of one connection. */
export class FrameReader {
  readonly #sink: FrameSink;
  readonly #frameSizeMax: number;
  #prefaceLeft: number;
  #isStopped = false;
  // The partial frame is `#carry[0, #carried)`. The array is sized to the frame once its length is known.
  #carry: Uint8Array = noBytes;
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
    const from = this.#carried > 0 ? this.#completeCarry(chunk, start) : start;
    if (from >= 0) this.#frames(chunk, from);
  }

  /** Ignores further chunks and discards any partial frame. */
  stop(): void {
    this.#isStopped = true;
    this.#carry = noBytes;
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
      const next = at + frameHeaderSize + sizeAt(chunk, at);
      if (next > end) break;
      if (!this.#emit(chunk, at, next)) return;
      at = next;
    }
    if (at < end) this.#keep(chunk, at);
  }

  #emit(bytes: Uint8Array, at: number, end: number): boolean {
    if (end - at - frameHeaderSize > this.#frameSizeMax) return this.#oversized(end - at - frameHeaderSize);
    const id = ((bytes[at + 5]! & 0x7f) << 24) | (bytes[at + 6]! << 16) | (bytes[at + 7]! << 8) | bytes[at + 8]!;
    const goesOn = this.#sink.onFrame(bytes[at + 3]!, bytes[at + 4]!, id, bytes, at + frameHeaderSize, end);
    return goesOn && !this.#isStopped;
  }

  #oversized(sizeBytes: number): false {
    this.#isStopped = true;
    this.#sink.onOversizedFrame(sizeBytes);
    return false;
  }

  #keep(chunk: Uint8Array, at: number): void {
    const left = chunk.length - at;
    let size = frameHeaderSize;
    if (left >= frameHeaderSize) {
      const payload = sizeAt(chunk, at);
      if (payload > this.#frameSizeMax) {
        this.#oversized(payload);
        return;
      }
      size += payload;
    }
    this.#carry = new Uint8Array(size);
    this.#carry.set(chunk.subarray(at));
    this.#carried = left;
  }

  /**
   * Adds bytes from `chunk` to the partial frame that an earlier chunk left. Returns the offset of the next frame in
   * `chunk`, or -1 if there is nothing more to read.
   */
  #completeCarry(chunk: Uint8Array, start: number): number {
    let at = start;
    if (this.#carried < frameHeaderSize) {
      at = this.#fill(chunk, at, frameHeaderSize);
      if (this.#carried < frameHeaderSize) return -1;
      const payload = sizeAt(this.#carry, 0);
      if (payload > this.#frameSizeMax) {
        this.#oversized(payload);
        return -1;
      }
      const whole = new Uint8Array(frameHeaderSize + payload);
      whole.set(this.#carry.subarray(0, frameHeaderSize));
      this.#carry = whole;
    }
    at = this.#fill(chunk, at, this.#carry.length);
    if (this.#carried < this.#carry.length) return -1;
    const frame = this.#carry;
    this.#carry = noBytes;
    this.#carried = 0;
    return this.#emit(frame, 0, frame.length) ? at : -1;
  }

  #fill(chunk: Uint8Array, at: number, wanted: number): number {
    const taken = Math.min(wanted - this.#carried, chunk.length - at);
    this.#carry.set(chunk.subarray(at, at + taken), this.#carried);
    this.#carried += taken;
    return at + taken;
  }
}

function sizeAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
}
