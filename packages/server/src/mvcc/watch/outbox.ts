/**
 * The way out of one stream: events go by way of the shared writer, all other responses whole. It knows whether the sink asked
 * for a pause, and writes no events then; the few responses to requests go out all the same, in order.
 */
import { WatchResponse } from "@etcd-ts/proto";
import { messagesOf, type ResponseParts, type ResponseWriter, sizeOfResponse } from "./response-writer.ts";

/**
 * Takes the responses of a stream. `false`: taken, but pause until `writable()` of the stream is called, which must not happen inside the
 * call. After it come only responses that were encoded already, and those to further requests. Bytes handed over
 * are the sink's and never change. A sink may close any stream inside the call, to free memory.
 */
export interface WatchSink {
  /** Takes one encoded WatchResponse, without a frame. */
  send(message: Uint8Array): boolean;
  /** Takes several at once, each behind gRPC's 5-byte prefix. A sink without it gets them one by one. */
  sendFramed?(frames: Uint8Array, count: number): boolean;
}

/** So many bytes go to the sink at once: it may ask for a pause behind each of them, and what waits then leaves in fewer responses. */
const handoverBytes = 8 * 1024;

/** Sends the responses of one stream in order. */
export class Outbox {
  readonly #sink: WatchSink;
  readonly #writer: ResponseWriter;
  /** Whether the sink asked for a pause. */
  paused = false;
  /** Bytes written since somebody last set it to 0. */
  sentBytes = 0;

  constructor(sink: WatchSink, writer: ResponseWriter) {
    this.#sink = sink;
    this.#writer = writer;
  }

  /** Sends a response without events, behind the events written so far. */
  control(response: Partial<WatchResponse>): void {
    this.emit();
    if (!this.#sink.send(WatchResponse.encode(WatchResponse.create(response)))) this.paused = true;
  }

  /** Writes a response with events; it goes out with `emit`, or with enough others. */
  events(parts: ResponseParts): void {
    const size = sizeOfResponse(parts);
    if (!this.#writer.fits(size)) this.emit();
    this.#writer.write(parts, size);
    if (this.#writer.sizeBytes >= handoverBytes) this.emit();
    this.sentBytes += size;
  }

  /** Hands everything written to the sink; afterwards the writer is free for another stream. */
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
