/**
 * Listens on one address, with or without TLS, and passes each connection to an I/O thread or serves it on this one.
 */

import { createServer, type Server, type Socket } from "node:net";
import type { ByteStream } from "@etcd-ts/wire";
import type { Clock, Logger } from "../../ports/index.ts";
import { boundAddress, type ListenAddress, listenOn } from "../net/bound-address.ts";
import { type ConnectionGate, ConnectionLimit, connectionShares, tooManyConnections } from "../net/connection-limit.ts";
import { EvictingLimit } from "../net/evicting-limit.ts";
import { enableTcpKeepalive } from "../net/tcp-keepalive.ts";
import { system } from "../system/system.ts";
import type { IoThreads } from "../threads/io-threads.ts";
import type { HttpTargets } from "../threads/main-side/io-thread.ts";
import { RejectionLog } from "../tls/rejection-log.ts";
import type { TlsMaterial } from "../tls/tls-material.ts";
import { ConnectionRouter, type RouterTargets } from "./connection-router.ts";

/** Handlers for the connections of a listener, one per protocol. */
interface ConnectionTargets extends HttpTargets {
  readonly onHttp2: (stream: ByteStream) => void;
}

/** Listen address, TLS configuration and connection handlers of a `ClientListener`. */
export interface ClientListenerOptions {
  readonly where: ListenAddress;
  /** The certificates and TLS settings; undefined for a listener without TLS. */
  readonly tls: TlsMaterial | undefined;
  readonly targets: ConnectionTargets;
  /** Handlers for plaintext connections on a TLS address. If omitted, such connections are rejected. */
  readonly plainTargets?: ConnectionTargets | undefined;
  /**
   * The I/O threads to which TCP connections are handed, if any. They must use the same gRPC server as
   * `targets.onHttp2`.
   */
  readonly ioThreads?: IoThreads | undefined;
  /** Connection limit, shared by all listeners of the same kind. */
  readonly limit: ConnectionGate;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Options for the sockets that a listener accepts. */
const socketOptions = { highWaterMark: 256 * 1024, noDelay: true };

/** A listening socket for client connections. */
export class ClientListener {
  readonly #server: Server;
  readonly #options: ClientListenerOptions;
  readonly #router: ConnectionRouter;

  private constructor(options: ClientListenerOptions) {
    this.#options = options;
    this.#router = new ConnectionRouter({
      ...options,
      targets: this.#registering(options.targets),
      plainTargets: options.plainTargets && this.#registering(options.plainTargets),
    });
    const rejections = new RejectionLog(options);
    // Pause new sockets if there are I/O threads, because only a socket that has not begun to read can be transferred
    // to another thread.
    this.#server = createServer({ ...socketOptions, pauseOnConnect: options.ioThreads !== undefined }, (socket) => {
      enableTcpKeepalive(socket, { mayBeTransferred: options.ioThreads !== undefined });
      if (this.#transfer(socket)) return;
      if (options.limit.admit(socket)) this.#router.accept(socket);
      else rejections.warn(tooManyConnections, { source: "", reason: "" }, {});
    });
  }

  /**
   * Wraps `targets` so that each HTTP/2 connection served on this thread is registered with `ioThreads`, which may
   * later move the client to an I/O thread.
   */
  #registering(targets: ConnectionTargets): RouterTargets {
    const { ioThreads, where } = this.#options;
    if (ioThreads === undefined || "path" in where) return targets;

    return {
      onHttp1: targets.onHttp1,
      onHttp2: (stream, { socket }) => {
        ioThreads.addUnthreaded(this.#options, { socket, peer: stream.peer });
        targets.onHttp2(stream);
      },
    };
  }

  /**
   * Tries to transfer the socket to an I/O thread, and returns whether that succeeded. Node cannot transfer Unix
   * sockets.
   */
  #transfer(socket: Socket): boolean {
    const { ioThreads, limit, where } = this.#options;
    if (ioThreads === undefined || "path" in where || !(limit instanceof ConnectionLimit)) return false;
    const release = limit.reserve();
    if (release === undefined) return false;
    if (ioThreads.accept(this.#options, { socket, onClosed: release })) return true;
    release();
    return false;
  }

  /** Creates the connection limit for metrics listeners from their share of the process's file descriptors. */
  static createMetricsLimit({ clock, log }: Pick<ClientListenerOptions, "clock" | "log">): ConnectionGate {
    const connectionsMax = connectionShares(system.descriptorLimit()).metrics;
    return new EvictingLimit({ connectionsMax, side: "metrics", clock, log });
  }

  /** Starts listening. Rejects if the address cannot be bound. */
  static async open(options: ClientListenerOptions): Promise<ClientListener> {
    const listener = new ClientListener(options);
    await listenOn(listener.#server, options.where);
    // accept() can fail for lack of memory or file descriptors; a later connection may succeed.
    listener.#server.on("error", (error) => options.log.warn("failed to accept a connection", { error }));
    return listener;
  }

  /** The bound address: `host:port`, or the path of a Unix socket. */
  get address(): string {
    return boundAddress(this.#server);
  }

  /** Stops accepting and destroys connections not yet dispatched. Dispatched connections stay open. */
  async close(): Promise<void> {
    this.#server.close();
    this.#router.close();
    this.#options.ioThreads?.closeListener(this.#options);
  }
}
