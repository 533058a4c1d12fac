/**
 * Sends data that was queued because of the stream window, the connection window or transport backpressure. Ready
 * streams are served round-robin, one frame each, so a large response does not block small ones. A stream whose own
 * window is exhausted leaves the ready queue until the peer extends it.
 */

import { retainable } from "../lib/index.ts";
import { putFrameHeader, typeAndFlags } from "./frame-writer.ts";
import { Flag, FrameType, frameHeaderSize, initialWindowSizeBytes, windowSizeMax } from "./frames.ts";
import type { Http2Stream, StreamConnection } from "./stream.ts";

/**
 * Size at which the output buffer is written to the transport, so that the peer can start reading and the buffer stays
 * small.
 */
export const burstSizeBytes = 128 * 1024;
const worthwhileSizeBytes = 512;

/** Parts of a connection that the scheduler writes through. */
export type SendingConnection = Pick<
  StreamConnection,
  "out" | "peerSettings" | "isBlocked" | "writeOut" | "hasSent" | "finishLocal"
> & { readonly isClosed: boolean };

/** The connection's send window and the streams waiting for it. */
export class SendScheduler {
  /** The connection-level send window, in bytes. */
  windowBytes = initialWindowSizeBytes;
  readonly #connection: SendingConnection;
  #ready: Http2Stream[] = [];
  #head = 0;

  constructor(connection: SendingConnection) {
    this.#connection = connection;
  }

  /** Whether any stream is waiting only for the connection window or the transport. */
  get hasReady(): boolean {
    return this.#head < this.#ready.length;
  }

  /**
   * Queues bytes on a stream; they must not change until they are sent. If they are a small view of a large buffer,
   * they are copied, so that the buffer can be freed.
   */
  enqueue(stream: Http2Stream, bytes: Uint8Array): void {
    stream.queue ??= [];
    if (bytes.length > 0) stream.queue.push(retainable(bytes));
    stream.queuedBytes += bytes.length;
    this.ready(stream);
  }

  /** Adds a stream to the ready queue if it is open (has an ID), has queued data and its window allows sending. */
  ready(stream: Http2Stream): void {
    if (stream.isReady || stream.isGone || stream.queue === undefined || stream.id === 0) return;
    if (stream.sendWindow <= 0 && stream.queuedBytes > 0) return;
    stream.isReady = true;
    this.#ready.push(stream);
  }

  /**
   * Increases the connection's send window by `sizeBytes`. Returns false if the window exceeds the protocol's maximum.
   */
  open(sizeBytes: number): boolean {
    this.windowBytes += sizeBytes;
    return this.windowBytes <= windowSizeMax;
  }

  /** Sends frames until no stream is ready, the connection window is exhausted or the transport blocks. */
  pump(): void {
    const connection = this.#connection;
    while (this.hasReady && !connection.isBlocked && !connection.isClosed) {
      const stream = this.#ready[this.#head]!;
      if (this.windowBytes <= 0 && stream.queuedBytes > 0) return;
      this.#pop();
      stream.isReady = false;
      if (!stream.isGone) this.#turn(stream);
      if (connection.out.length >= burstSizeBytes) connection.writeOut();
    }
  }

  #pop(): void {
    this.#head++;
    if (this.#head < 64 || this.#head * 2 < this.#ready.length) return;
    this.#ready = this.#ready.slice(this.#head);
    this.#head = 0;
  }

  #turn(stream: Http2Stream): void {
    if (stream.queue === undefined) return;
    const allowed = Math.min(stream.queuedBytes, stream.sendWindow, this.windowBytes);
    const size = Math.min(Math.max(0, allowed), this.#connection.peerSettings.frameSizeMax);
    if (size === 0 && stream.queuedBytes > 0) return;
    const isLast = size === stream.queuedBytes;
    if (size > 0 || stream.endsWithData) this.#frame(stream, size, isLast && stream.endsWithData);
    if (isLast) stream.queue = undefined;
    else this.ready(stream);
    if (isLast && stream.endsWithData) this.#connection.finishLocal(stream);
    stream.onSent();
  }

  #frame(stream: Http2Stream, size: number, endStream: boolean): void {
    const out = this.#connection.out;
    const at = out.reserve(frameHeaderSize + size);
    putFrameHeader(out.bytes, at, size, typeAndFlags(FrameType.data, endStream ? Flag.endStream : 0), stream.id);
    takeQueued(stream, size, out.bytes.subarray(at + frameHeaderSize, at + frameHeaderSize + size));
    stream.sendWindow -= size;
    this.windowBytes -= size;
    this.#connection.hasSent(size >= worthwhileSizeBytes || stream.queuedBytes === 0);
  }
}

/** Moves the first `size` queued bytes of a stream into `target`. Call it before debiting the stream's window. */
function takeQueued(stream: Http2Stream, size: number, target: Uint8Array): void {
  const queue = stream.queue!;
  let at = 0;
  let used = 0;
  while (at < size) {
    const chunk = queue[used]!;
    const taken = Math.min(chunk.length, size - at);
    target.set(taken === chunk.length ? chunk : chunk.subarray(0, taken), at);
    at += taken;
    if (taken === chunk.length) used++;
    else queue[used] = chunk.subarray(taken);
  }
  if (used > 0) queue.splice(0, used);
  stream.queuedBytes -= size;

  // The window is exhausted, possibly for good. Copy a small remainder, so that it does not keep its whole buffer
  // alive.
  if (size === stream.sendWindow && queue[0] !== undefined) queue[0] = retainable(queue[0]);
}
