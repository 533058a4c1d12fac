/**
 * Bounds the memory of large inbound messages by slowing their sender.
 *
 * Withholding the connection's window would deadlock: senders interleave their streams, so the budget would fill with
 * incomplete messages. The throttle uses the windows of the streams instead. When large messages take half of
 * `assemblySizeMax`, it lowers SETTINGS_INITIAL_WINDOW_SIZE, which closes the window of every stream that is in
 * mid-message (RFC 9113, section 6.9.2). It then admits messages in order of arrival, as many as fit into the other
 * half and at least one, and grants more window only to their streams. Small messages never wait. The setting is
 * restored once none is waiting and the admitted ones fit in a quarter.
 *
 * With an `UploadPool`, a message also needs a reservation in that pool, and the connection is throttled while a
 * reservation is not yet granted.
 */
import type { Http2Stream, StreamConnection } from "./stream.ts";
import type { UploadPool, UploadReservation } from "./upload-pool.ts";

/**
 * Initial flow-control window of a stream, in bytes, while the connection is throttled. Messages up to this size do not
 * count toward the memory budget.
 */
export const throttledWindowSize = 4096;
/**
 * Maximum time for which a complete request counts toward the memory budget while it waits for its response. It keeps a
 * blocking call, such as Lock, from stalling other uploads.
 */
const responseWaitMs = 5_000;

/** The flow-control operations of the connection that `UploadThrottle` calls. */
export interface ThrottledWindows {
  /**
   * Announces a new initial window size, and grants every stream the flow-control credit that is due with that size.
   */
  setInitialWindow(sizeBytes: number): void;
  /** Sends a WINDOW_UPDATE for the stream if enough flow-control credit is due. */
  credit(stream: Http2Stream): void;
  /**
   * Returns the maximum number of bytes that a peer that obeys flow control can still send after the initial window was
   * lowered.
   */
  inFlightBytesMax(): number;
}

/** The accounting record of one large inbound message. */
interface Upload {
  readonly sizeBytes: number;
  receivedBytes: number;
  /**
   * The time at which a complete request stops counting toward the budget. Infinity while the message is incomplete.
   */
  expiresMs: number;
  /** The message's reservation in the `UploadPool`, or undefined if none was requested. */
  reservation: UploadReservation | undefined;
}

/**
 * Tracks the large inbound messages of one connection, at most one per stream, and admits them within a memory budget.
 */
export class UploadThrottle {
  readonly #connection: StreamConnection;
  readonly #windows: ThrottledWindows;
  readonly #pool: UploadPool | undefined;
  /**
   * Large inbound messages that are not yet admitted, by stream, oldest first. Their streams get no flow-control credit
   * while the connection is throttled.
   */
  readonly #queued = new Map<Http2Stream, Upload>();
  /**
   * Messages whose whole size counts toward the memory budget, by stream: admitted messages, and complete requests that
   * await their response.
   */
  readonly #admitted = new Map<Http2Stream, Upload>();
  /** Sum of the bytes received for the messages in `#queued`. */
  #queuedBytes = 0;
  /** Sum of the sizes of the messages in `#admitted`. */
  #admittedBytes = 0;
  #isThrottled = false;

  constructor(connection: StreamConnection, windows: ThrottledWindows, pool: UploadPool | undefined) {
    this.#pool = pool;
    this.#connection = connection;
    this.#windows = windows;
  }

  /** The current initial window size of a stream. */
  get initialWindowSize(): number {
    return this.#isThrottled ? throttledWindowSize : this.#connection.limits.streamWindowSize;
  }

  /**
   * Returns whether the stream is in the middle of a large message, and gets no flow-control credit until that message
   * is admitted.
   */
  holdsBack(stream: Http2Stream): boolean {
    return this.#isThrottled && this.#queued.has(stream);
  }

  /**
   * Returns the number of bytes received of a stream's incomplete message, or 0 if it has no large incomplete message.
   */
  incompleteBytes(stream: Http2Stream): number {
    const upload = this.#queued.get(stream) ?? this.#admitted.get(stream);
    return upload?.expiresMs === Number.POSITIVE_INFINITY ? upload.receivedBytes : 0;
  }

  /**
   * Returns the extra window in bytes, beyond the initial window, that a stream gets to finish its admitted or reserved
   * message.
   */
  extraWindow(stream: Http2Stream): number {
    const upload = this.#admitted.get(stream) ?? (this.#isThrottled ? undefined : this.#queued.get(stream));
    if (upload === undefined) return 0;
    const restBytes = upload.sizeBytes - upload.receivedBytes;
    if (upload.reservation?.isGranted === true)
      return this.#isThrottled ? restBytes : Math.max(0, restBytes - this.initialWindowSize);
    return this.#isThrottled ? Math.min(restBytes, this.#connection.limits.streamWindowSize) : 0;
  }

  /**
   * Counts the received part of an incomplete message of at most `sizeBytes`. Returns false if the peer ignores flow
   * control and the message must be dropped.
   */
  onPart(stream: Http2Stream, { sizeBytes, receivedBytes }: { sizeBytes: number; receivedBytes: number }): boolean {
    if (sizeBytes <= throttledWindowSize) return true;
    const admitted = this.#admitted.get(stream);
    if (admitted !== undefined) {
      admitted.receivedBytes = receivedBytes;
      return true;
    }
    let upload = this.#queued.get(stream);
    if (upload === undefined) {
      upload = { sizeBytes, receivedBytes: 0, expiresMs: Number.POSITIVE_INFINITY, reservation: undefined };
      this.#queued.set(stream, upload);
      if (!this.#isThrottled && !this.#hasReservation(upload)) this.#throttle();
    }
    this.#queuedBytes += receivedBytes - upload.receivedBytes;
    upload.receivedBytes = receivedBytes;
    this.#adjust();
    return this.#queuedBytes <= this.#connection.limits.assemblySizeMax + this.#windows.inFlightBytesMax();
  }

  /**
   * Keeps a stream's single, fully received request in the memory budget until `release`, so that a slow handler slows
   * the sender too.
   */
  awaitResponse(stream: Http2Stream): void {
    const queued = this.#queued.get(stream);
    if (queued !== undefined) this.#reserve(stream, queued);
    const upload = this.#admitted.get(stream);
    if (upload === undefined) return;
    upload.reservation?.release();
    upload.receivedBytes = upload.sizeBytes;
    upload.expiresMs = this.#connection.nowMs + responseWaitMs;
    this.#connection.guard.wakeAt(upload.expiresMs);
    this.#adjust();
  }

  /** Removes a stream's message, if it has one, from the memory budget, and admits the queued messages that now fit. */
  release(stream: Http2Stream): void {
    if (this.#queued.size === 0 && this.#admitted.size === 0) return;
    (this.#queued.get(stream) ?? this.#admitted.get(stream))?.reservation?.release();
    this.#queuedBytes -= this.#queued.get(stream)?.receivedBytes ?? 0;
    this.#admittedBytes -= this.#admitted.get(stream)?.sizeBytes ?? 0;
    if (this.#queued.delete(stream) || this.#admitted.delete(stream)) this.#adjust();
  }

  /**
   * Stops counting the complete requests that have waited `responseWaitMs` for their response. Returns the time at
   * which the next request reaches that limit.
   */
  expire(nowMs: number): number {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const [stream, { expiresMs }] of this.#admitted) {
      if (expiresMs <= nowMs) this.release(stream);
      else dueMs = Math.min(dueMs, expiresMs);
    }
    return dueMs;
  }

  #adjust(): void {
    const { assemblySizeMax, streamWindowSize } = this.#connection.limits;
    const halfBytes = assemblySizeMax / 2;
    if (!this.#isThrottled) {
      if (this.#queuedBytes + this.#admittedBytes <= halfBytes) return;
      this.#throttle();
    }
    for (const [stream, upload] of this.#queued) {
      if (this.#admittedBytes > 0 && this.#admittedBytes + upload.sizeBytes > halfBytes) return;
      if (!this.#hasReservation(upload)) return;
      this.#admit(stream, upload);
    }
    if (this.#admittedBytes * 2 > halfBytes) return;
    this.#isThrottled = false;
    this.#windows.setInitialWindow(streamWindowSize);
  }

  #throttle(): void {
    this.#isThrottled = true;
    this.#windows.setInitialWindow(throttledWindowSize);
  }

  /**
   * Requests a reservation for a message from the `UploadPool`, and returns whether it has been granted. If it is
   * granted later, `#adjust` runs then.
   */
  #hasReservation(upload: Upload): boolean {
    upload.reservation ??= this.#pool?.reserve(upload.sizeBytes, () => this.#adjust());
    return upload.reservation?.isGranted ?? true;
  }

  #admit(stream: Http2Stream, upload: Upload): void {
    const { nowMs, limits } = this.#connection;
    this.#reserve(stream, upload);
    // Time spent queued does not count against the request deadline.
    if (stream.guardMs > 0) stream.guardMs = Math.max(stream.guardMs, Math.ceil(nowMs + limits.requestDeadlineMs));
    this.#windows.credit(stream);
    this.#connection.scheduleFlush();
  }

  #reserve(stream: Http2Stream, upload: Upload): void {
    this.#queued.delete(stream);
    this.#queuedBytes -= upload.receivedBytes;
    this.#admitted.set(stream, upload);
    this.#admittedBytes += upload.sizeBytes;
  }
}
