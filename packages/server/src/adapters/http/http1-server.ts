/**
 * Serves HTTP/1.1 to an `HttpHandler`: simple requests through `Http1PlainConnection`, all others through `node:http`.
 * It does not listen; the caller passes in connections after the TLS handshake and protocol detection.
 *
 * Every wait has a timeout, and header size, body size, idle time and connection count are limited. `close` lets
 * in-flight responses finish.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { UploadPool } from "@etcd-ts/wire";
import type { ClientSignal, Clock, HttpHandler, HttpResponse, Logger } from "../../ports/index.ts";
import { ConnectionDeadline } from "../net/connection-deadline.ts";
import { readBody } from "./http1-body.ts";
import { Http1PlainConnection } from "./http1-plain-connection.ts";
import { type Http1Headers, Http1Request, splitTarget } from "./http1-request.ts";
import { NormalizedSocket } from "./normalized-socket.ts";
import { requestClassFor, serveWebSocket } from "./websocket-upgrade.ts";

/** Timeouts and size limits of a server. `http1Limits` has the defaults. */
export interface Http1Limits {
  /** Timeout for the headers of the first request. For later requests it is added to `idleTimeoutMs`. */
  readonly headersTimeoutMs: number;
  /** Timeout from the end of the headers to the end of the body. */
  readonly bodyTimeoutMs: number;
  /** Timeout for an idle connection that waits for its next request. */
  readonly idleTimeoutMs: number;
  /** Timeout for the client to read pending output. Pauses in a streaming response do not count. */
  readonly writeTimeoutMs: number;
  readonly headersBytesMax: number;
  readonly bodyBytesMax: number;
  /** Maximum number of open connections. Further connections are closed immediately. */
  readonly connectionsMax: number;
}

/** Default limits, set above what legitimate clients need. */
export const http1Limits: Http1Limits = {
  headersTimeoutMs: 30_000,
  bodyTimeoutMs: 60_000,
  idleTimeoutMs: 120_000,
  writeTimeoutMs: 60_000,
  headersBytesMax: 256 * 1024,
  bodyBytesMax: 2 * 1024 * 1024,
  connectionsMax: 20_000,
};

/** The handler and limits of a server. Omitted limits keep their defaults. */
export interface Http1ServerOptions {
  readonly handler: HttpHandler;
  readonly clock: Clock;
  readonly log: Logger;
  readonly limits?: Partial<Http1Limits>;
  /** Limits the total size of the large request bodies that are being received at one time. */
  readonly uploadPool?: UploadPool | undefined;
  /** The paths on which a WebSocket handshake is offered to the handler. Elsewhere it is an ordinary request. */
  readonly webSocketPaths?: RegExp;
}

interface Connection {
  readonly socket: Socket;
  /**
   * The current timeout: for the next request's headers while idle, for its body, or for the client to read the
   * response.
   */
  readonly deadline: ConnectionDeadline;
  /** Number of requests whose response is not complete; more than one with pipelining. */
  inFlight: number;
  /** Resolves when the latest `node:http` request has its response. As in Go, pipelined requests run sequentially. */
  lastResponded: Promise<void>;
  /** The `node:http` request that is being handled, if any. */
  served: Http1Request | undefined;
}

/** Maximum pipelined requests per connection. Exceeding it closes the connection. */
const pipelinedMax = 64;

/** Serves HTTP/1.1 on sockets that the caller has accepted. */
export class Http1Server {
  readonly #server: Server;
  readonly #handler: HttpHandler;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #limits: Http1Limits;
  readonly #uploadPool: UploadPool | undefined;
  readonly #connections = new Map<Duplex, Connection>();
  #closing = false;
  #onEmpty: (() => void) | undefined;

  constructor({ handler, clock, log, limits, uploadPool, webSocketPaths }: Http1ServerOptions) {
    this.#handler = handler;
    this.#clock = clock;
    this.#log = log;
    this.#uploadPool = uploadPool;
    this.#limits = { ...http1Limits, ...limits };
    // Node's timeouts work only on a listening server, so they are enforced per connection here instead.
    this.#server = createServer({
      maxHeaderSize: this.#limits.headersBytesMax,
      requestTimeout: 0,
      keepAliveTimeout: 0,
      ...(webSocketPaths && { IncomingMessage: requestClassFor(webSocketPaths) }),
    });
    // Without this, Node drops pending responses when a client half-closes.
    Object.assign(this.#server, { httpAllowHalfOpen: true });
    this.#server.on("request", (request, response) => void this.#serve(request, response));
    this.#server.on("clientError", refuseGarbage);
    if (webSocketPaths) this.#server.on("upgrade", (request, _socket, head) => void this.#upgrade(request, head));
  }

  /** Number of connections currently open. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /** Takes over a connection. The caller must unshift any bytes it has already read. */
  accept(socket: Socket): void {
    if (this.#closing || this.#connections.size >= this.#limits.connectionsMax) {
      socket.destroy();
      return;
    }
    const deadline = new ConnectionDeadline(this.#clock, () => socket.destroy());
    deadline.set(this.#limits.headersTimeoutMs);
    const connection: Connection = {
      socket,
      inFlight: 0,
      deadline,
      lastResponded: Promise.resolve(),
      served: undefined,
    };
    this.#connections.set(socket, connection);
    socket.allowHalfOpen = true;
    socket.on("end", () => connection.served?.halfClose());
    socket.on("close", () => {
      deadline.cancel();
      this.#connections.delete(socket);
      if (this.#connections.size === 0) this.#onEmpty?.();
    });
    // An unhandled socket error would crash the process. Cleanup happens on the close event that follows.
    socket.on("error", () => {});
    this.#servePlain(connection);
  }

  #servePlain(connection: Connection): void {
    const { socket, deadline } = connection;
    const { bodyBytesMax, headersBytesMax, writeTimeoutMs } = this.#limits;
    new Http1PlainConnection(socket, {
      handler: this.#handler,
      clock: this.#clock,
      log: this.#log,
      bodyBytesMax,
      began: () => this.#begin(connection),
      writing: () => deadline.set(writeTimeoutMs),
      written: () => deadline.lift(),
      ended: () => this.#finish(connection),
      closing: () => this.#closing,
      onOther: (first) => this.#server.emit("connection", new NormalizedSocket(socket, { first, headersBytesMax })),
    });
  }

  /** Closes idle connections now, and busy ones after their response or `graceMs`. Resolves when all are closed. */
  async close({ graceMs }: { graceMs: number }): Promise<void> {
    this.#closing = true;
    for (const { socket, inFlight } of this.#connections.values()) if (inFlight === 0) socket.destroy();
    if (this.#connections.size === 0) return;
    const grace = this.#clock.setTimer(graceMs, () => {
      for (const { socket } of this.#connections.values()) socket.destroy();
    });
    await new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
    });
    grace.cancel();
  }

  #connectionOf({ socket }: { socket: Duplex }): Connection | undefined {
    return this.#connections.get((socket as NormalizedSocket).socket);
  }

  async #serve(message: IncomingMessage, response: ServerResponse): Promise<void> {
    const connection = this.#connectionOf(message);
    if (connection === undefined) return;
    if (connection.inFlight >= pipelinedMax) return void message.socket.destroy();
    this.#begin(connection);
    const respondedBefore = connection.lastResponded;
    connection.lastResponded = new Promise((resolve) => response.on("close", resolve));
    response.on("close", () => this.#finish(connection));
    connection.deadline.set(this.#limits.bodyTimeoutMs);
    const body = await readBody(message, this.#limits.bodyBytesMax, this.#uploadPool);
    connection.deadline.lift();
    if (body === undefined) return;
    await respondedBefore;
    if (!message.socket.writable) return;
    if (body === "too large") return refuse(response, { status: 413, text: "http: request body too large" });
    // Reject duplicate Host headers: a reverse proxy may have validated a different one (RFC 9112, section 3.2).
    if ((message.headersDistinct["host"]?.length ?? 0) > 1)
      return refuse(response, { status: 400, text: "400 Bad Request: too many Host headers" });
    const { socket } = connection;
    const { method = "GET", url = "/" } = message;
    // The cast is safe: Node represents only `set-cookie` as an array, and no request to this server uses that header.
    const headers = message.headers as Http1Headers;
    const request = new Http1Request({ socket, method, ...splitTarget(url), headers, body });
    connection.served = request;
    response.on("close", () => {
      connection.served = undefined;
      if (!response.writableFinished) request.leave();
    });
    if (socket.readableEnded) request.halfClose();
    if (response.destroyed) request.leave();
    try {
      const reply = await this.#handler(request);
      await this.#send(reply, { response, request });
    } catch (error) {
      this.#log.error("HTTP handler failed", { path: request.path, method: request.method, error });
      refuse(response, { status: 500, text: "Internal Server Error" });
    }
  }

  /** Serves a WebSocket, which counts as an idle connection before its first message and after its response. */
  async #upgrade(message: IncomingMessage, head: Buffer): Promise<void> {
    const { socket } = message;
    const connection = this.#connectionOf(message);
    // Refuse the upgrade while a pipelined request is in flight, because WebSocket frames would mix with its response.
    if (connection === undefined || connection.inFlight > 0) return void socket.destroy();

    connection.deadline.set(this.#limits.idleTimeoutMs);
    try {
      await serveWebSocket(message, {
        head,
        clientSocket: connection.socket,
        handler: this.#handler,
        clock: this.#clock,
        limits: this.#limits,
        uploadPool: this.#uploadPool,
        onFirstMessage: () => this.#begin(connection),
      });
      if (connection.inFlight > 0) this.#finish(connection);
    } catch (error) {
      this.#log.error("WebSocket handler failed", { path: splitTarget(message.url ?? "/").path, error });
      socket.destroy();
    }
  }

  async #send(
    { status, body, ...answer }: HttpResponse,
    { response, request }: { response: ServerResponse; request: Http1Request },
  ): Promise<void> {
    if (response.destroyed) return;
    const headers = { ...answer.headers, ...answer.commonHeaders };
    const closing = this.#closing ? { Connection: "close" } : undefined;
    if (typeof body === "string" || body instanceof Uint8Array) {
      const length = status === 204 || status === 304 ? undefined : { "Content-Length": Buffer.byteLength(body) };
      response.writeHead(status, { ...headers, ...length, ...closing });
      response.end(body);
      if (response.writableLength > 0) await this.#accepted(response, "finish");
      return;
    }
    response.writeHead(status, { ...headers, ...closing });
    response.flushHeaders();
    await this.#sendStream(body, { response, signal: request.connectionSignal });
  }

  /** Streams a body with backpressure. Stops consuming the body when the client disconnects. */
  async #sendStream(
    body: AsyncIterable<Uint8Array>,
    { response, signal }: { response: ServerResponse; signal: ClientSignal },
  ): Promise<void> {
    for await (const piece of body) {
      if (signal.aborted) return;
      if (!response.write(piece)) await this.#accepted(response, "drain");
    }
    response.end();
  }

  /** Waits for the output to drain. Disconnects the client after the write timeout. */
  async #accepted(response: ServerResponse, event: "drain" | "finish"): Promise<void> {
    const deadline = this.#clock.setTimer(this.#limits.writeTimeoutMs, () => response.destroy());
    await new Promise<void>((resolve) => {
      const settle = (): void => {
        response.off(event, settle).off("close", settle);
        resolve();
      };
      response.on(event, settle).on("close", settle);
      if (response.destroyed || response.writableFinished) settle();
    });
    deadline.cancel();
  }

  #begin(connection: Connection): void {
    connection.inFlight++;
    connection.deadline.lift();
  }

  /** Records a completed response, and starts the idle timeout if no request is in flight. */
  #finish(connection: Connection): void {
    connection.inFlight--;
    if (connection.inFlight > 0 || !this.#connections.has(connection.socket)) return;
    if (this.#closing) connection.socket.destroy();
    connection.deadline.set(this.#limits.idleTimeoutMs + this.#limits.headersTimeoutMs);
  }
}

/** Sends an error response and closes the connection. If headers were already sent, only closes it. */
function refuse(response: ServerResponse, { status, text }: { status: number; text: string }): void {
  if (response.headersSent || response.destroyed) {
    response.destroy();
    return;
  }
  response.writeHead(status, {
    "Content-Type": "text/plain; charset=utf-8",
    "X-Content-Type-Options": "nosniff",
    "Content-Length": Buffer.byteLength(text) + 1,
    Connection: "close",
  });
  response.end(`${text}\n`);
}

/**
 * Responds to malformed HTTP as Go does, if the socket is still writable. A client that speaks another protocol, such
 * as misdirected HTTP/2, would misparse the response and is disconnected without one.
 */
function refuseGarbage(error: NodeJS.ErrnoException & { rawPacket?: Buffer }, socket: Duplex): void {
  const tooLarge = error.code === "HPE_HEADER_OVERFLOW";
  const status = tooLarge ? "431 Request Header Fields Too Large" : "400 Bad Request";
  const isHttp = error.code !== "HPE_INVALID_METHOD" || /^[^\r\n]* HTTP\/1/.test(String(error.rawPacket));
  if (socket.writable && error.code !== "ECONNRESET" && isHttp)
    socket.write(`HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${status}`);
  socket.destroy();
}
