/**
 * HTTP/1.1 fast path: serves the simple requests of one connection, one at a time, without `node:http`. On the first
 * input that is not a simple request or is pipelined, the connection is handed to `node:http` permanently.
 *
 * A client that half-closes still gets the responses to the requests it has sent; then the connection closes.
 *
 * Bounds: input that arrives while a request is in flight is buffered up to `heldBytesMax`, then reading pauses. The
 * owner of the connection enforces the timeouts, and disconnects a client that does not read its response.
 */
import type { Socket } from "node:net";
import { writeToStream } from "@etcd-ts/wire/node";
import type { Clock, HttpHandler, HttpResponse, Logger } from "../../ports/index.ts";
import { Http1PlainReader } from "./http1-plain-reader.ts";
import type { Http1Request } from "./http1-request.ts";
import { chunkOf, hasBody, lastChunk, responseHead } from "./http1-response.ts";

/** Maximum number of bytes of input that are buffered from a client that pipelines requests. */
const heldBytesMax = 64 * 1024;
/** Maximum size of pending output that is copied into a single buffer, because one write costs less than two. */
const joinBytesMax = 64 * 1024;
const noBytes = Buffer.alloc(0);
/** A generic 500 response that reveals no details of the failure. */
const internalError = {
  status: 500,
  headers: { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" },
  body: "Internal Server Error\n",
};

/** The request handler, dependencies and progress callbacks of a fast-path connection. */
export interface PlainConnectionParts {
  readonly handler: HttpHandler;
  readonly clock: Clock;
  readonly log: Logger;
  readonly bodyBytesMax: number;
  /** Called when a request has been received. */
  began(): void;
  /** Called when output is waiting for the client to read it; starts the write timeout. */
  writing(): void;
  /** Called when the pending output of an unfinished response has drained. */
  written(): void;
  /** Called when the response is complete. */
  ended(): void;
  /** Returns true if the connection must close after the next response. */
  closing(): boolean;
  /** Called when the connection must be handed over to `node:http`, with the bytes that were already read. */
  onOther(first: Buffer): void;
}

/** Serves one connection on the HTTP/1.1 fast path. Starts reading on construction. */
export class Http1PlainConnection {
  readonly #socket: Socket;
  readonly #parts: PlainConnectionParts;
  readonly #reader: Http1PlainReader;
  /** The in-flight request, if there is one. */
  #request: Http1Request | undefined;
  /** Whether the head of a streaming response has been queued or sent. */
  #hasHead = false;
  #held: Buffer[] = [];
  #heldBytes = 0;
  /** Output to write after this event loop turn. Strings are latin1. */
  #out: (string | Uint8Array)[] = [];
  #outBytes = 0;
  /** The action to take once the output is written: read the next request, or close the connection. */
  #next: "nothing" | "request" | "end" = "nothing";

  constructor(socket: Socket, parts: PlainConnectionParts) {
    this.#socket = socket;
    this.#parts = parts;
    this.#reader = new Http1PlainReader(socket, parts);
    socket.on("data", this.#onData);
    socket.on("end", this.#onEnd);
    socket.on("close", this.#onClose);
  }

  readonly #onData = (bytes: Buffer): void => {
    if (this.#request !== undefined) {
      this.#held.push(bytes);
      this.#heldBytes += bytes.length;
      if (this.#heldBytes > heldBytesMax) this.#socket.pause();
      return;
    }
    const request = this.#reader.read(bytes);
    if (request === undefined) this.#leaveTo(bytes);
    else this.#serve(request);
  };

  readonly #onEnd = (): void => {
    if (this.#request === undefined) this.#socket.end();
    else this.#request.halfClose();
  };

  readonly #onClose = (): void => {
    this.#request?.leave();
  };

  #leaveTo(bytes: Buffer): void {
    const socket = this.#socket;
    socket.removeListener("data", this.#onData);
    socket.removeListener("end", this.#onEnd);
    socket.removeListener("close", this.#onClose);
    if (!socket.destroyed) this.#parts.onOther(bytes);
  }

  #serve(request: Http1Request): void {
    this.#request = request;
    this.#parts.began();
    try {
      const response = this.#parts.handler(request);
      if (response instanceof Promise) response.then(this.#onLaterResponse, this.#onFailure);
      else this.#onResponse(response)?.catch(this.#onFailure);
    } catch (error) {
      this.#onFailure(error);
    }
  }

  readonly #onLaterResponse = (response: HttpResponse): void => {
    try {
      this.#onResponse(response)?.catch(this.#onFailure);
    } catch (error) {
      this.#onFailure(error);
    }
  };

  readonly #onResponse = (answer: HttpResponse): Promise<void> | undefined => {
    const { body, status, headers } = answer;
    // The client has disconnected.
    if (!this.#socket.writable) return undefined;
    const closes = this.#parts.closing() || headers["Connection"] === "close";
    const isWhole = typeof body === "string" || body instanceof Uint8Array || !hasBody(status);
    if (!isWhole) return this.#sendStream(body, { answer, closes });
    this.#send(answer, { body: hasBody(status) ? (body as string | Uint8Array) : "", closes });
    return undefined;
  };

  readonly #onFailure = (error: unknown): void => {
    const { path, method } = this.#request!;
    this.#parts.log.error("HTTP handler failed", { path, method, error });
    // After the head is sent, the only way to signal an error is to close the connection.
    if (this.#hasHead || !this.#socket.writable) this.#socket.destroy();
    else this.#send(internalError, { body: internalError.body, closes: true });
  };

  #send(response: HttpResponse, { body, closes }: { body: string | Uint8Array; closes: boolean }): void {
    const bodyBytes = typeof body === "string" && response.isAscii !== true ? Buffer.byteLength(body) : body.length;
    const head = responseHead(response, { bodyBytes, closes, wallMs: this.#parts.clock.wallMs() });
    if (typeof body === "string" && bodyBytes === body.length) this.#join(head + body);
    else {
      this.#join(head);
      this.#join(typeof body === "string" ? Buffer.from(body) : body);
    }
    this.#next = closes ? "end" : "request";
  }

  /** Streams a chunked body with backpressure. Stops consuming the body when the client disconnects. */
  async #sendStream(
    body: AsyncIterable<Uint8Array>,
    { answer, closes }: { answer: HttpResponse; closes: boolean },
  ): Promise<void> {
    const socket = this.#socket;
    const head = responseHead(answer, { bodyBytes: undefined, closes, wallMs: this.#parts.clock.wallMs() });
    this.#hasHead = true;
    this.#join(head);
    for await (const piece of body) {
      if (!socket.writable) return;
      if (piece.length > 0) this.#join(chunkOf(piece));
      if (this.#outBytes + socket.writableLength > socket.writableHighWaterMark) await this.#accepted();
    }
    if (!socket.writable) return;
    this.#join(lastChunk);
    this.#next = closes ? "end" : "request";
  }

  /**
   * Buffers output until after this event loop turn, so that adjacent pieces (such as the last chunk and the
   * terminator) share one write. Back-to-back writes to many clients also cost less than writes that are interleaved
   * with other work, because the client processes go to sleep between such writes.
   */
  #join(piece: string | Uint8Array): void {
    if (this.#out.length === 0) this.#parts.clock.afterTurn(this.#flush);
    this.#out.push(piece);
    this.#outBytes += piece.length;
  }

  readonly #flush = (): void => {
    const out = this.#out;
    const outBytes = this.#outBytes;
    if (out.length === 0) return;
    this.#out = [];
    this.#outBytes = 0;
    if (!this.#socket.writable) return;
    // Join the pieces into one write, which is cheaper than several writes unless there are many bytes to copy.
    if (out.length === 1 || outBytes > joinBytesMax) for (const piece of out) this.#write(piece);
    else
      this.#write(
        Buffer.concat(out.map((piece) => (typeof piece === "string" ? Buffer.from(piece, "latin1") : piece))),
      );
    this.#finish();
  };

  #write(piece: string | Uint8Array): void {
    if (typeof piece === "string") this.#socket.write(piece, "latin1");
    else writeToStream(this.#socket, piece);
  }

  /** Flushes, and resolves when the output has drained or the client has disconnected. */
  #accepted(): Promise<void> {
    this.#flush();
    this.#parts.writing();
    return new Promise((resolve) => {
      this.#socket.write(noBytes, () => {
        this.#parts.written();
        resolve();
      });
    });
  }

  #finish(): void {
    const socket = this.#socket;
    const next = this.#next;
    this.#next = "nothing";
    if (next === "nothing") return;
    if (next === "end") {
      this.#parts.writing();
      socket.end(() => socket.destroy());
    } else if (socket.writableLength === 0) this.#answered();
    else {
      this.#parts.writing();
      socket.write(noBytes, () => this.#answered());
    }
  }

  #answered(): void {
    this.#request = undefined;
    this.#hasHead = false;
    this.#parts.ended();
    if (this.#held.length === 0) {
      if (this.#socket.readableEnded) this.#socket.end();
      return;
    }
    const held = Buffer.concat(this.#held);
    this.#held = [];
    this.#leaveTo(held);
  }
}
