/**
 * Serves connections of either protocol, HTTP/1.1 and HTTP/2, which share their ports: pages by one handler, and the gRPC calls that
 * come over the same connections by the `GrpcServer` it is given.
 */
import type { Socket } from "node:net";
import { type ByteStream, GrpcServer } from "@etcd-ts/wire";
import { Http1Server, type Http1ServerOptions } from "./http1-server.ts";
import { Http2Pages } from "./http2-pages.ts";

/** The parts that a server of pages needs. */
export interface PageServerOptions extends Http1ServerOptions {
  /** Answers the gRPC calls on connections of HTTP/2; its owner ends these. Absent: there are pages only. */
  readonly grpc?: GrpcServer;
}

/** Takes over connections; bytes already read from one must have been put back. */
export class PageServer {
  readonly #http1: Http1Server;
  readonly #http2: Http2Pages;
  readonly #grpc: GrpcServer;
  /** The same, when it serves nobody else. */
  readonly #own: GrpcServer | undefined;

  constructor({ grpc, ...options }: PageServerOptions) {
    this.#http1 = new Http1Server(options);
    this.#http2 = new Http2Pages(options);
    this.#own = grpc === undefined ? new GrpcServer({ clock: options.clock }) : undefined;
    this.#grpc = grpc ?? this.#own!;
  }

  readonly onHttp1 = (socket: Socket): void => this.#http1.accept(socket);

  readonly onHttp2 = (stream: ByteStream): void => this.#grpc.accept(stream, this.#http2);

  /** Ends idle connections now, busy ones after their answers or `graceMs`; resolves when all are gone. */
  async close({ graceMs }: { graceMs: number }): Promise<void> {
    await Promise.all([this.#http1.close({ graceMs }), this.#own?.drain(graceMs)]);
  }
}
