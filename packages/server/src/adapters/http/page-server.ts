/**
 * Serves HTTP/1.1 and HTTP/2 connections from a shared port. One handler serves the HTTP requests, and an optional
 * `GrpcServer` serves the gRPC calls on the same connections.
 */
import type { Socket } from "node:net";
import { type ByteStream, GrpcServer } from "@etcd-ts/wire";
import { Http1Server, type Http1ServerOptions } from "./http1-server.ts";
import { Http2Pages } from "./http2-pages.ts";

/** Options and dependencies of a `PageServer`. */
export interface PageServerOptions extends Http1ServerOptions {
  /**
   * The server for gRPC calls. The caller must drain it to close the HTTP/2 connections. If omitted, only HTTP is
   * served.
   */
  readonly grpc?: GrpcServer;
}

/**
 * Serves HTTP/1.1, HTTP/2 and gRPC on accepted connections. The caller must `unshift` any bytes that it has already
 * read from a socket.
 */
export class PageServer {
  readonly #http1: Http1Server;
  readonly http2: Http2Pages;
  readonly #grpc: GrpcServer;
  /**
   * The same server as `#grpc` if this object created it, and therefore must drain it. Undefined if the caller supplied
   * the server.
   */
  readonly #own: GrpcServer | undefined;

  constructor({ grpc, ...options }: PageServerOptions) {
    this.#http1 = new Http1Server(options);
    this.http2 = new Http2Pages(options);
    this.#own =
      grpc === undefined ? new GrpcServer({ clock: options.clock, uploadPool: options.uploadPool }) : undefined;
    this.#grpc = grpc ?? this.#own!;
  }

  readonly onHttp1 = (socket: Socket): void => this.#http1.accept(socket);

  readonly onHttp2 = (stream: ByteStream): void => this.#grpc.accept(stream, this.http2);

  /** Closes idle connections now, and busy ones after their responses or `graceMs`. Resolves when all are closed. */
  async close({ graceMs }: { graceMs: number }): Promise<void> {
    await Promise.all([this.#http1.close({ graceMs }), this.#own?.drain(graceMs)]);
  }
}
