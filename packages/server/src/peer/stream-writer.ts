/**
 * Writes one kind of stream to a peer, once the peer has requested it. Messages of one event-loop turn leave together
 * in one write. A newer stream takes the place of an older one: the peer reconnects when it considers the old one
 * broken.
 *
 * Bound: once more than `queuedBytesMax` bytes are queued, `push` rejects messages. `Peer` reports that, and the Raft
 * core slows down.
 */
import type { Message } from "@etcd-ts/raft";
import type { StreamSink } from "../ports/index.ts";
import type { StreamEncoder } from "./stream-codec.ts";

/** Maximum bytes queued for a slow peer, in addition to the last message. */
const queuedBytesMax = 64 * 1024 * 1024;

/** Receives the stream's open and close events, and its flush requests. */
export interface StreamWriterEvents {
  /** Called when there is something to flush. */
  onPending(writer: StreamWriter): void;
  onOpen(): void;
  onClosed(reason: string): void;
  onSent(bytes: number): void;
}

export class StreamWriter {
  readonly #events: StreamWriterEvents;
  readonly #createEncoder: () => StreamEncoder;
  #sink: StreamSink | undefined;
  #encoder: StreamEncoder | undefined;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;

  constructor(events: StreamWriterEvents, createEncoder: () => StreamEncoder) {
    this.#events = events;
    this.#createEncoder = createEncoder;
  }

  /** Whether the peer has requested this stream. */
  get isOpen(): boolean {
    return this.#sink !== undefined;
  }

  /** Attaches a stream, and returns the function to call when it closes. */
  attach(sink: StreamSink): () => void {
    this.close("replaced by a newer stream");
    this.#sink = sink;
    this.#encoder = this.#createEncoder();
    this.#events.onOpen();
    return () => {
      if (this.#sink === sink) this.#drop("closed by the peer");
    };
  }

  /** Queues a message for the next flush. Returns false if the stream is closed or the queue is full. */
  push(message: Message): boolean {
    const sink = this.#sink;
    if (sink === undefined || sink.queuedBytes + this.#pendingBytes > queuedBytesMax) return false;
    const from = this.#pending.length;
    this.#encoder!.encode(message, this.#pending);
    for (let i = from; i < this.#pending.length; i++) this.#pendingBytes += this.#pending[i]!.length;
    if (from === 0) this.#events.onPending(this);
    return true;
  }

  /** Writes all queued frames in one piece. */
  flush(): void {
    if (this.#pending.length === 0) return;
    const pieces = this.#pending;
    this.#events.onSent(this.#pendingBytes);
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#sink?.write(pieces);
  }

  /** Sends a keep-alive, unless earlier output is still pending. */
  keepAlive(): void {
    if (this.#sink === undefined || this.#sink.queuedBytes > 0) return;
    this.flush();
    this.#sink.write([this.#encoder!.keepAlive]);
  }

  close(reason: string): void {
    const sink = this.#sink;
    if (sink === undefined) return;
    this.#drop(reason);
    sink.close();
  }

  #drop(reason: string): void {
    this.#sink = undefined;
    this.#encoder = undefined;
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#events.onClosed(reason);
  }
}
