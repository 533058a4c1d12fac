/**
 * Listens for peers on one address, with or without TLS, and serves them through `node:http`: long-lived Raft streams,
 * streamed snapshot uploads, and small requests. Every wait has a timeout and every buffered body a size limit.
 */

import {
  createServer as createHttpServer,
  type Server as HttpServer,
  type IncomingMessage,
  type ServerResponse,
} from "node:http";
import { createServer, type Server, type Socket } from "node:net";
import { remoteAddressOf } from "@etcd-ts/wire/node";
import type { ArrivedRequest, Clock, LinkHeaders, LinkResponse, Logger, PeerEndpoint } from "../../ports/index.ts";
import { boundAddress, type ListenAddress, listenOn } from "../net/bound-address.ts";
import { connectionShares } from "../net/connection-limit.ts";
import { type ConnectionUse, EvictingLimit } from "../net/evicting-limit.ts";
import { enableTcpKeepalive } from "../net/tcp-keepalive.ts";
import { system } from "../system/system.ts";
import { TlsAcceptor, type TlsAcceptorOptions } from "../tls/tls-acceptor.ts";
import type { TlsMaterial } from "../tls/tls-material.ts";
import { readBody } from "./http1-body.ts";
import { ResponseSink } from "./response-sink.ts";

/** Timeout from the start of the connection, or the previous response, to the end of the headers. */
const headersTimeoutMs = 30_000;
/** Idle timeout of a connection that is waiting for the peer. */
const silenceTimeoutMs = 30_000;
const uploadTimeoutMs = 120_000;
/**
 * Maximum size in bytes of a request body. A posted Raft message holds at most one append: half a megabyte of entries,
 * or one large request.
 */
const bodyBytesMax = 64 * 1024 * 1024;

/** Listen address, TLS configuration and dependencies of a `PeerListener`. */
export interface PeerListenerOptions {
  readonly where: ListenAddress;
  readonly tls: TlsMaterial | undefined;
  /** Verifies a peer's address against its certificate; see `TlsAcceptorOptions`. */
  readonly checkAddress?: TlsAcceptorOptions["checkAddress"];
  /** Connection limit shared by all peer listeners of a member. If omitted, this listener creates its own. */
  readonly limit?: EvictingLimit;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A listening socket for peer connections. Responds with 503 until `serve` is called. */
export class PeerListener {
  readonly #server: Server;
  readonly #http: HttpServer;
  readonly #log: Logger;
  readonly #clock: Clock;
  /** Per connection, the function that cancels the header timeout of its next request. */
  readonly #waiting = new WeakMap<Socket, () => void>();
  readonly #sockets = new Set<Socket>();
  readonly #limit: EvictingLimit;
  /** Maps each socket that HTTP reads from to its underlying TCP socket; without TLS they are the same. */
  readonly #accepted = new WeakMap<Socket, Socket>();
  #endpoint: PeerEndpoint | undefined;

  private constructor({ tls: material, checkAddress, limit, clock, log }: PeerListenerOptions) {
    this.#log = log;
    this.#clock = clock;
    this.#limit = limit ?? PeerListener.createLimit({ clock, log });
    this.#http = createHttpServer({
      requestTimeout: 0,
      keepAliveTimeout: 0,
      headersTimeout: headersTimeoutMs,
      noDelay: true,
    });
    // A client may half-close after its request, and still gets the response.
    Object.assign(this.#http, { httpAllowHalfOpen: true });
    this.#http.on("request", (request, response) => void this.#serve(request, response));
    this.#http.on("clientError", (_error, socket) => socket.destroy());
    const accept = (socket: Socket, raw: Socket) => {
      socket.allowHalfOpen = true;
      this.#accepted.set(socket, raw);
      this.#awaitHeaders(socket);
      socket.once("close", () => this.#waiting.get(socket)?.());
      socket.setTimeout(silenceTimeoutMs, () => socket.destroy());
      this.#http.emit("connection", socket);
    };
    const acceptor = {
      clock,
      log,
      side: "peer",
      alpnProtocols: ["http/1.1"],
      checkAddress,
      onConnection: accept,
    } as const;
    const tls = material && new TlsAcceptor({ ...acceptor, material });
    this.#server = createServer({ noDelay: true }, (socket) => {
      if (!this.#limit.admit(socket)) return;
      enableTcpKeepalive(socket);
      this.#sockets.add(socket);
      socket.on("error", () => {});
      socket.once("close", () => this.#sockets.delete(socket));
      if (tls === undefined) accept(socket, socket);
      else tls.accept(socket);
    });
  }

  /** Creates the connection limit for peer listeners from their share of the process's file descriptors. */
  static createLimit({ clock, log }: Pick<PeerListenerOptions, "clock" | "log">): EvictingLimit {
    return new EvictingLimit({
      connectionsMax: connectionShares(system.descriptorLimit()).peers,
      side: "peer",
      clock,
      log,
    });
  }

  /** Starts listening. Rejects if the address cannot be bound. */
  static async open(options: PeerListenerOptions): Promise<PeerListener> {
    const listener = new PeerListener(options);
    await listenOn(listener.#server, options.where);
    // accept() can fail for lack of memory or file descriptors; a later connection may succeed.
    listener.#server.on("error", (error) => options.log.warn("failed to accept a connection", { error }));
    return listener;
  }

  /** The bound address: `host:port`, or the path of a Unix socket. */
  get address(): string {
    return boundAddress(this.#server);
  }

  /** Routes all later requests to this endpoint. */
  serve(endpoint: PeerEndpoint): void {
    this.#endpoint = endpoint;
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  /**
   * Starts the header timeout. Node's own timeout works only on a listening server, and a client can defeat the idle
   * timeout by sending a byte occasionally.
   */
  #awaitHeaders(socket: Socket): void {
    // Each response to a pipelined request starts a timeout, so cancel the previous one.
    this.#waiting.get(socket)?.();
    this.#waiting.set(socket, this.#deadline(socket, headersTimeoutMs));
    this.#mark(socket, "idle");
  }

  #mark(socket: Socket, use: ConnectionUse): void {
    this.#limit.mark(this.#accepted.get(socket) ?? socket, use);
  }

  #deadline(socket: Socket, timeoutMs: number): () => void {
    const timer = this.#clock.setTimer(timeoutMs, () => socket.destroy());
    return () => timer.cancel();
  }

  async #serve(message: IncomingMessage, response: ServerResponse): Promise<void> {
    const { socket } = message;
    this.#waiting.get(socket)?.();
    this.#mark(socket, "active");
    response.once("finish", () => {
      if (!socket.destroyed) this.#awaitHeaders(socket);
    });
    const request = arrived(message);
    try {
      if ((message.headersDistinct["host"]?.length ?? 0) > 1) return answer(response, text(400, "400 Bad Request"));
      if (this.#endpoint === undefined) return answer(response, starting);
      if (request.path.startsWith("/raft/stream/")) return this.#stream(this.#endpoint, { request, message, response });
      if (request.path === "/raft/snapshot" && request.method === "POST") {
        // A snapshot upload needs a longer timeout, because the snapshot is fsynced between its last byte and the
        // response.
        message.socket.setTimeout(uploadTimeoutMs);
        this.#mark(socket, "pinned");
        return answer(response, await upload(this.#endpoint, request, message));
      }
      const bodyArrived = this.#deadline(socket, uploadTimeoutMs);
      const body = await readBody(message, bodyBytesMax).finally(bodyArrived);
      if (body === undefined) return;
      answer(response, body === "too large" ? tooLarge : await this.#endpoint.onRequest(request, body));
    } catch (error) {
      this.#log.error("request of another member failed unexpectedly", { path: request.path, error });
      answer(response, failed);
    }
  }

  #stream(
    endpoint: PeerEndpoint,
    { request, message, response }: { request: ArrivedRequest; message: IncomingMessage; response: ServerResponse },
  ): void {
    if (request.method !== "GET") return answer(response, notAllowed);
    const decision = endpoint.onStream(request);
    if ("refusal" in decision) return answer(response, decision.refusal);
    // The reader of a stream sends nothing more, so the idle timeout does not apply.
    message.socket.setTimeout(0);
    message.socket.once("end", () => message.socket.destroy());
    this.#mark(message.socket, "pinned");
    response.writeHead(200, plainHeaders(decision.headers));
    response.flushHeaders();
    const sink = new ResponseSink(response);
    const gone = decision.attach(sink);
    response.on("close", gone);
    response.on("error", () => {});
  }
}

const text = (status: number, reason: string): LinkResponse => ({
  status,
  headers: { "Content-Type": "text/plain; charset=utf-8" },
  body: Buffer.from(`${reason}\n`),
});
const starting = text(503, "the member is starting");
const tooLarge = text(413, "request body too large");
const notAllowed = text(405, "Method Not Allowed");
const failed = text(500, "Internal Server Error");

/**
 * Passes an upload to the endpoint, then discards any unread bytes, which would block the sender's retry on the same
 * connection.
 */
async function upload(
  endpoint: PeerEndpoint,
  request: ArrivedRequest,
  message: IncomingMessage,
): Promise<LinkResponse> {
  const body: AsyncIterableIterator<Uint8Array> = message.iterator({ destroyOnReturn: false });
  try {
    return await endpoint.onUpload(request, body);
  } finally {
    const discardRest = () => void message.resume();
    body.return?.().then(discardRest, discardRest);
  }
}

function answer(response: ServerResponse, { status, headers, body }: LinkResponse): void {
  if (response.headersSent || response.destroyed) return void response.destroy();
  const length = status === 204 ? {} : { "Content-Length": String(body.length) };
  response.writeHead(status, { ...plainHeaders(headers), ...length });
  response.end(body.length === 0 ? undefined : body);
}

function plainHeaders(headers: LinkHeaders): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).filter((pair): pair is [string, string] => pair[1] !== undefined));
}

function arrived(message: IncomingMessage): ArrivedRequest {
  return {
    method: message.method ?? "GET",
    path: (message.url ?? "/").replace(/\?.*$/, ""),
    headers: message.headers as LinkHeaders,
    remoteAddress: remoteAddressOf(message.socket),
  };
}
