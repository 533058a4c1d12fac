/**
 * A unary response whose single message is written in chunks. The gRPC prefix announces the size up front. If the
 * response cannot be completed, its stream is reset, because a client would treat trailers in mid-message as a
 * malformed message.
 */
import { type Http2Stream, SendDeadline } from "../http2/index.ts";
import { assert } from "../lib/index.ts";
import type { ReplyPieces } from "./calls.ts";
import { prefixOf, sendBytes } from "./send-message.ts";

/** Maximum message size in bytes that fits in the length field of the gRPC message prefix. */
const announcedSizeMax = 2 ** 32 - 1;
const noBytes = new Uint8Array(0);

/**
 * Completion callbacks of a reply that is sent in pieces. Exactly one is called, unless something else ends the gRPC
 * call first.
 */
export interface PieceReplyEnd {
  onComplete(): void;
  onAbort(): void;
}

/** A response that is sent in chunks as they are produced. */
export class PieceReply implements ReplyPieces {
  readonly #stream: Http2Stream;
  readonly #end: PieceReplyEnd;
  readonly #sendDeadline: SendDeadline;
  #missingBytes: number;
  #writableListener: (() => void) | undefined;
  /** The number of bytes that were still queued at the last `onSent`, plus the number written since. */
  #burstBytes = 0;
  #needsDrain = false;
  #isShut = false;

  constructor(stream: Http2Stream, sizeBytes: number, end: PieceReplyEnd) {
    assert(Number.isInteger(sizeBytes) && sizeBytes >= 0 && sizeBytes <= announcedSizeMax, "no size of a message");
    this.#stream = stream;
    this.#missingBytes = sizeBytes;
    this.#end = end;
    this.#sendDeadline = new SendDeadline(stream);
  }

  /** Sends the gRPC prefix. Call it after the headers. */
  begin(): void {
    sendBytes(this.#stream, prefixOf(this.#missingBytes), { areLent: false });
    if (this.#missingBytes === 0) this.#complete();
  }

  #waitingBytes(): number {
    return this.#stream.queue === undefined ? 0 : this.#stream.queuedBytes;
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isShut) return false;
    assert(bytes.length <= this.#missingBytes, "a reply is longer than announced");
    this.#missingBytes -= bytes.length;
    this.#burstBytes += bytes.length;
    sendBytes(this.#stream, bytes, { areLent: true });
    if (this.#missingBytes === 0) {
      this.#complete();
      return true;
    }
    const { isBlocked, limits, scheduler } = this.#stream.connection;
    this.#sendDeadline.onQueueChange(isBlocked ? this.#burstBytes - this.#waitingBytes() : 0);
    // If the transport is blocked, enqueue an empty chunk, so that `onSent` is called once the transport has drained.
    if (isBlocked) scheduler.enqueue(this.#stream, noBytes);
    const hasRoom = !isBlocked && this.#waitingBytes() <= limits.sendHighWaterSize;
    this.#needsDrain ||= !hasRoom;
    return hasRoom;
  }

  onWritable(run: () => void): void {
    this.#writableListener = run;
  }

  abort(): void {
    if (this.#isShut) return;
    this.shut();
    this.#end.onAbort();
  }

  /** Called after part of the stream's queue has been sent. */
  onSent(): void {
    if (this.#isShut) return;
    this.#burstBytes = this.#waitingBytes();
    this.#sendDeadline.onQueueChange();
    if (!this.#needsDrain || this.#waitingBytes() * 2 > this.#stream.connection.limits.sendHighWaterSize) return;
    this.#needsDrain = false;
    this.#writableListener?.();
  }

  /** Makes further writes no-ops, because the call has ended. */
  shut(): void {
    this.#isShut = true;
    this.#writableListener = undefined;
  }

  #complete(): void {
    this.shut();
    this.#end.onComplete();
  }
}
