/**
 * A gRPC server over arbitrary byte streams. Register all methods first, then pass it each accepted connection. Routes
 * are cached per connection, so a method registered later may stay unknown to clients that already requested it.
 */

import type { HttpService } from "../http/index.ts";
import {
  type ByteStream,
  defaultLimits,
  type PeerInfo,
  type UploadPool,
  type WireClock,
  type WireLimits,
} from "../http2/index.ts";
import { assert } from "../lib/index.ts";
import type { StreamCall, UnaryCall } from "./calls.ts";
import type { MessageCodec } from "./compression.ts";
import { FairReader } from "./fair-reader.ts";
import { silentObserver, type WireObserver } from "./observer.ts";
import { GrpcServerConnection, type Route, type ServerShared } from "./server-connection.ts";
import { heldBytesOf, shedBuffers } from "./shed-buffers.ts";

/** Options and dependencies of a `GrpcServer`. */
export interface GrpcServerOptions {
  readonly clock: WireClock;
  /** Overrides for individual limits in `defaultLimits`. */
  readonly limits?: Partial<WireLimits>;
  /**
   * A limit, shared by all connections, on large requests being received at once. Default: only per-connection limits.
   */
  readonly uploadPool?: UploadPool | undefined;
  readonly observer?: WireObserver;
  /** Encodings accepted for incoming messages, in addition to `identity`. */
  readonly codecs?: readonly MessageCodec[];
}

/** Serves gRPC calls on any number of connections. */
export class GrpcServer {
  readonly #clock: WireClock;
  readonly #limits: WireLimits;
  readonly #uploadPool: UploadPool | undefined;
  readonly #routes = new Map<string, Route>();
  readonly #services = new Set<string>();
  readonly #connections = new Set<GrpcServerConnection>();
  readonly #shared: ServerShared;
  #isClosed = false;
  #drained: (() => void)[] = [];

  constructor(options: GrpcServerOptions) {
    this.#clock = options.clock;
    this.#limits = { ...defaultLimits, ...options.limits };
    this.#uploadPool = options.uploadPool;
    this.#shared = {
      routes: this.#routes,
      services: this.#services,
      codecs: options.codecs ?? [],
      observer: options.observer ?? silentObserver,
      onConnectionClosed: (connection) => this.#forget(connection),
    };
  }

  /** Registers a unary method by its path, `/package.Service/Method`. */
  unary(path: string, handler: (call: UnaryCall) => void): void {
    this.#register(path, { kind: "unary", handler });
  }

  /** Registers a method that streams in at least one direction. */
  stream(path: string, handler: (call: StreamCall) => void): void {
    this.#register(path, { kind: "stream", handler });
  }

  #register(path: string, route: Route): void {
    const slash = path.lastIndexOf("/");
    assert(path.startsWith("/") && slash > 1 && slash < path.length - 1, `not a gRPC path: ${path}`);
    assert(!this.#routes.has(path), `registered twice: ${path}`);
    this.#routes.set(path, route);
    this.#services.add(path.slice(1, slash));
  }

  /** Serves a connection until it closes. `http` handles its non-gRPC requests. */
  accept(stream: ByteStream, http?: HttpService): void {
    if (this.#isClosed) {
      stream.destroy();
      return;
    }
    const fair = new FairReader(stream, this.#clock);
    const served = new GrpcServerConnection(this.#shared, {
      stream: fair,
      clock: this.#clock,
      limits: this.#limits,
      uploadPool: this.#uploadPool,
      http,
    });
    this.#connections.add(served);
    served.connection.start();
  }

  /** Number of connections that are open now. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /** The registered methods, by path. */
  get routes(): ReadonlyMap<string, Route> {
    return this.#routes;
  }

  /**
   * The total size of buffered requests and unsent responses, which `shed` limits. Reading it iterates over all
   * streams.
   */
  get heldBytes(): number {
    let bytes = 0;
    for (const { connection } of this.#connections)
      for (const stream of connection.streams.all()) bytes += heldBytesOf(connection, stream, false);
    return bytes;
  }

  /**
   * Bounds the unsent responses and incomplete requests of all connections together. If they exceed `bytesMax`, resets
   * streams of the connections that buffer the most. Returns the number of streams reset. Iterates over all streams.
   */
  shed(bytesMax: number, options?: { readonly sparesUploads?: boolean }): number {
    return shedBuffers(
      Array.from(this.#connections, ({ connection }) => connection),
      bytesMax,
      options,
    );
  }

  /**
   * Shuts down gracefully: rejects new connections and calls, and lets in-flight calls finish. Resolves when all
   * connections are closed; those still open after `timeoutMs` are destroyed.
   */
  drain(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    for (const { connection } of [...this.#connections]) {
      connection.guard.limitDrain(timeoutMs);
      connection.drain();
    }
    return new Promise((resolve) => {
      if (this.#connections.size === 0) resolve();
      else this.#drained.push(resolve);
    });
  }

  /**
   * Sends GOAWAY on the connection with this `peer` object, so that its client opens another for new calls. Calls in
   * flight continue without a deadline, and the connection closes after the last one.
   */
  drainConnection(peer: PeerInfo): void {
    for (const { connection } of this.#connections) {
      if (connection.transport.peer === peer) connection.drain();
    }
  }

  /** Destroys all connections immediately and rejects new ones. */
  close(): void {
    this.#isClosed = true;
    for (const { connection } of [...this.#connections]) connection.destroy("the server was closed");
  }

  #forget(connection: GrpcServerConnection): void {
    this.#connections.delete(connection);
    if (this.#connections.size > 0) return;
    const waiting = this.#drained;
    this.#drained = [];
    for (const resolve of waiting) resolve();
  }
}
