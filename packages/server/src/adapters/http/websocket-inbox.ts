/**
 * Queues the messages that a WebSocket receives, and applies the size and time limits of request bodies to them.
 *
 * Bounds: the socket is paused while a message is unread, so the queue holds the messages of one read. A large message
 * needs room in the upload pool, and must arrive within the body timeout.
 */
import type { Duplex } from "node:stream";
import type { UploadPool, UploadReservation } from "@etcd-ts/wire";
import type { WebSocket } from "ws";
import type { Clock, Timer } from "../../ports/index.ts";
import { unreservedBytesMax } from "./http1-body.ts";

/** Size in bytes of the header and mask of a client's ping or pong frame. */
const controlHeaderBytes = 6;

/** The size and time limits for each incoming WebSocket message, and the dependencies that enforce them. */
export interface InboxOptions {
  readonly clock: Clock;
  readonly uploadPool: UploadPool | undefined;
  readonly limits: { readonly bodyBytesMax: number; readonly bodyTimeoutMs: number };
}

/** Yields messages to one reader until the connection closes. After the reader has left, messages are discarded. */
export class WebSocketInbox implements AsyncIterable<Uint8Array> {
  readonly #options: InboxOptions;
  readonly #unread: Uint8Array[] = [];
  #webSocket: WebSocket | undefined;
  #isEnded = false;
  #wakeReader: (() => void) | undefined;
  /** Number of bytes received so far of the next, still incomplete message. */
  #incompleteBytes = 0;
  #reservation: UploadReservation | undefined;
  #deadline: Timer | undefined;

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  /** Starts receiving from a WebSocket whose handshake on `socket` is complete. */
  attach(webSocket: WebSocket, socket: Duplex): void {
    this.#webSocket = webSocket;

    // The `ws` library reports only complete messages. So count each chunk before `ws` parses it, and afterwards check
    // the size of the message that is still incomplete.
    socket.prependListener("data", (chunk: Buffer) => this.#count(chunk.length));
    socket.on("data", () => this.#limitUpload(socket));
    for (const event of ["ping", "pong"])
      webSocket.on(event, (payload: Buffer) => this.#count(-controlHeaderBytes - payload.length));

    webSocket.on("message", (message: Buffer) => {
      if (!this.#isEnded) this.#unread.push(message);
      this.#endUpload();
      this.#wakeReader?.();
    });
    webSocket.on("close", () => {
      this.#endUpload();
      this.end();
    });
  }

  /** Ends the iteration, and discards unread and later messages. The socket is still read, to detect a disconnect. */
  end(): void {
    this.#isEnded = true;
    this.#unread.length = 0;
    this.#applyBackpressure();
    this.#wakeReader?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      while (!this.#isEnded) {
        const message = this.#unread.shift();
        this.#applyBackpressure();

        if (message !== undefined) yield message;
        else await new Promise<void>((resolve) => (this.#wakeReader = resolve));
      }
    } finally {
      this.end();
    }
  }

  #count(bytes: number): void {
    this.#incompleteBytes = Math.max(0, this.#incompleteBytes + bytes);
  }

  #limitUpload(socket: Duplex): void {
    if (this.#incompleteBytes <= unreservedBytesMax || this.#deadline !== undefined) return;

    const { clock, limits, uploadPool } = this.#options;
    this.#deadline = clock.setTimer(limits.bodyTimeoutMs, () => socket.destroy());
    this.#reservation = uploadPool?.reserve(limits.bodyBytesMax, () => this.#applyBackpressure());
    this.#applyBackpressure();
  }

  #endUpload(): void {
    this.#deadline?.cancel();
    this.#reservation?.release();

    this.#deadline = undefined;
    this.#reservation = undefined;
    this.#incompleteBytes = 0;
    this.#applyBackpressure();
  }

  #applyBackpressure(): void {
    if (this.#unread.length > 0 || this.#reservation?.isGranted === false) this.#webSocket?.pause();
    else this.#webSocket?.resume();
  }
}
