/**
 * The output side of one watch stream. Responses with events go through the shared writer or `pieces`, and all others
 * are passed to the sink directly. While the sink is paused, no events are written. The few responses to requests are
 * still sent, in order, except that they wait while a large revision is being sent.
 */
import { type WatchEnding, type WatchFailure, WatchResponse, type WatchStreamStatus } from "@etcd-ts/proto";
import { joined } from "../../../lib/bytes.ts";
import {
  encodeResponse,
  messagesOf,
  type ResponseParts,
  type ResponseWriter,
  sizeOfResponse,
} from "./response-writer.ts";

/**
 * Receives the responses of a watch stream. If the sink returns `false`, it has accepted the response, but the stream
 * pauses until the stream's `writable()` is called. The sink must not call `writable()` while it is receiving a
 * response, but it may close any stream then, to free memory. A paused stream sends only responses that are already
 * encoded, and responses to new requests. The sink owns the bytes that it receives, which never change.
 */
export interface WatchSink {
  /** Sends one encoded WatchResponse, which has no gRPC frame prefix. */
  send(message: Uint8Array): boolean;
  /**
   * Sends several messages at once, each with gRPC's 5-byte prefix. A sink without this method gets them one by one.
   */
  sendFramed?(frames: Uint8Array, count: number): boolean;
  /**
   * Sends one WatchResponse of `sizeBytes`, which `encode` writes into the sink's buffer during the call. A sink
   * without this method gets large responses like small ones.
   */
  sendWith?(sizeBytes: number, encode: (buffer: Uint8Array, offset: number) => void): boolean;
  /**
   * The sink for the responses of large revisions, which are written in pieces. If absent, each such response goes to
   * `send` whole.
   */
  readonly pieces?: PieceSink;
  /**
   * Schedules one slice of a history replay, in the queue that it shares with other long reads. If this is absent, a
   * replay is served like any other lagging watcher.
   */
  readonly queueReplay?: (slice: () => void) => void;
  /** The handler of running watches that fail. If this is absent, such a watch gets a `canceled` response. */
  readonly failures?: FailureSink;
}

/** Chooses how a failed watch ends, and ends the stream if that is the choice. */
export interface FailureSink {
  endingOf(failure: WatchFailure): WatchEnding;
  /** Closes the stream, and ends its call after the responses that were sent. */
  end(status: WatchStreamStatus): void;
}

/** A sink that receives one watch response in several pieces. */
export interface PieceSink {
  /** Starts a response of this size. */
  begin(sizeBytes: number): void;
  /**
   * Writes the next bytes of the response, which must not be modified afterwards. Like `send`, returns false to pause
   * the stream.
   */
  write(bytes: Uint8Array): boolean;
  /** Reports that a large revision has been sent completely, so the stream's `paused` may have become false. */
  done(): void;
  /** Aborts and closes the stream. Call it when a response cannot be completed. */
  abort(): void;
}

/** Returns a `PieceSink` that gathers each response and sends it whole. */
function gathering(sink: WatchSink): PieceSink {
  let pieces: Uint8Array[] = [];
  let missingBytes = 0;
  return {
    begin(sizeBytes) {
      missingBytes = sizeBytes;
    },
    write(bytes) {
      pieces.push(bytes);
      missingBytes -= bytes.length;
      return missingBytes > 0 || sink.send(joined(pieces.splice(0)));
    },
    done() {},
    abort() {
      pieces = [];
    },
  };
}

/**
 * The size in bytes at which buffered responses are passed to the sink. The sink may request a pause after each batch,
 * and the events that queue up during the pause are combined into fewer responses.
 */
const handoverBytes = 8 * 1024;
/** Maximum size of a response that is buffered. A larger one is encoded into the sink, to save an allocation. */
const bufferedBytesMax = 2 * 1024;

/** Sends the responses of one stream in order. */
export class Outbox {
  readonly #sink: WatchSink;
  readonly #writer: ResponseWriter;
  #pieces: PieceSink | undefined;
  /**
   * The control responses that are held back until a large revision has been sent; undefined while none is being sent.
   */
  #held: Uint8Array[] | undefined;
  /** Whether the sink asked for a pause. */
  paused = false;
  /** Total size in bytes of the event responses written since the caller last reset this counter. */
  sentBytes = 0;

  constructor(sink: WatchSink, writer: ResponseWriter) {
    this.#sink = sink;
    this.#writer = writer;
  }

  /** Sends a response without events, behind the events written so far. */
  control(response: Partial<WatchResponse>): void {
    this.emit();
    const message = WatchResponse.encode(WatchResponse.create(response));
    if (this.#held !== undefined) this.#held.push(message);
    else if (!this.#sink.send(message)) this.paused = true;
  }

  /** Whether any responses are being held back until a large revision has been sent. */
  get isHolding(): boolean {
    return this.#held !== undefined && this.#held.length > 0;
  }

  /** The receiver of the responses of large revisions. */
  get pieces(): PieceSink {
    this.#pieces ??= this.#sink.pieces ?? gathering(this.#sink);
    return this.#pieces;
  }

  /**
   * Holds back all other responses until `release` is called. They must not be sent even between two fragments, because
   * etcd's client drops a fragmented response that is interrupted.
   */
  reserve(): void {
    this.#held = [];
  }

  /** Sends the responses that were held back. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const message of held) if (!this.#sink.send(message)) this.paused = true;
  }

  /**
   * Sends a response with events. A small one is buffered until `emit` is called or the buffer reaches `handoverBytes`.
   */
  events(parts: ResponseParts): void {
    const size = sizeOfResponse(parts);
    this.sentBytes += size;

    if (size > bufferedBytesMax && this.#sink.sendWith !== undefined) {
      this.emit();
      if (!this.#sink.sendWith(size, (buffer, offset) => encodeResponse(parts, buffer, offset))) this.paused = true;
      return;
    }

    if (!this.#writer.fits(size)) this.emit();
    this.#writer.write(parts, size);
    if (this.#writer.sizeBytes >= handoverBytes) this.emit();
  }

  /** Passes all buffered responses to the sink. Afterwards, another stream may use the shared writer. */
  emit(): void {
    const count = this.#writer.count;
    if (count === 0) return;
    const frames = this.#writer.take();
    if (this.#sink.sendFramed !== undefined) {
      if (!this.#sink.sendFramed(frames, count)) this.paused = true;
      return;
    }
    for (const message of messagesOf(frames)) if (!this.#sink.send(message)) this.paused = true;
  }
}
