/**
 * Listens on one address, with or without TLS, and dispatches each connection by protocol: HTTP/2 and HTTP/1.1 share
 * the port. The TLS handshake and protocol detection both have timeouts.
 */
import { createServer, type Server, type Socket } from "node:net";
import { type PortMuxTargets, routeSocket } from "@etcd-ts/wire/node";
import type { Clock, Logger } from "../../ports/index.ts";
import { boundAddress, listenOn } from "../net/bound-address.ts";
import { type ConnectionGate, connectionShares, descriptorLimit, tooManyConnections } from "../net/connection-limit.ts";
import { EvictingLimit } from "../net/evicting-limit.ts";
import { RejectionLog } from "../tls/rejection-log.ts";
import { TlsAcceptor } from "../tls/tls-acceptor.ts";
import type { TlsMaterial } from "../tls/tls-material.ts";

/** Listen address, TLS configuration and connection handlers of a `ClientListener`. */
export interface ClientListenerOptions {
  readonly where: { readonly host: string; readonly port: number } | { readonly path: string };
  /** Undefined for a listener without TLS. */
  readonly tls: TlsMaterial | undefined;
  readonly targets: Pick<PortMuxTargets, "onHttp1" | "onHttp2">;
  /** Handlers for plaintext connections on a TLS address. If omitted, such connections are rejected. */
  readonly plainTargets?: ClientListenerOptions["targets"] | undefined;
  /** Connection limit, shared by all listeners of the same kind. */
  readonly limit: ConnectionGate;
  readonly clock: Clock;
  readonly log: Logger;
}

const sniffDeadlineMs = 10_000;
/** First byte of every TLS connection: the content type of a handshake record (RFC 8446, section 5.1). */
const tlsHandshake = 22;
/** Options for accepted sockets. As in etcd, TCP keepalive detects clients whose host or network has failed. */
const socketOptions = { highWaterMark: 256 * 1024, noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 };

/** A listening socket for client connections. */
export class ClientListener {
  readonly #server: Server;
  /** Sockets not yet dispatched to a protocol handler. */
  readonly #pending = new Set<Socket>();

  private constructor(options: ClientListenerOptions) {
    const { tls: material, clock, log, limit, plainTargets } = options;
    const route = (socket: Socket, targets = options.targets) => routeSocket(socket, this.#targets(socket, targets));
    const onConnection = (socket: Socket, raw: Socket) => {
      this.#pending.delete(raw);
      this.#hold(socket);
      route(socket);
    };
    const tls = material && new TlsAcceptor({ material, clock, log, side: "client", onConnection });
    const rejections = new RejectionLog(options);
    this.#server = createServer(socketOptions, (socket) => {
      if (!limit.admit(socket)) return rejections.warn(tooManyConnections, { source: "", reason: "" }, {});
      this.#hold(socket);
      if (tls === undefined) route(socket);
      else if (plainTargets === undefined) tls.accept(socket);
      else
        readFirstByte(socket, clock, (byte) =>
          byte === tlsHandshake ? tls.accept(socket) : route(socket, plainTargets),
        );
    });
  }

  /** Tracks a socket so that `close` destroys it if it has not been dispatched by then. */
  #hold(socket: Socket): void {
    this.#pending.add(socket);
    socket.once("close", () => this.#pending.delete(socket));
  }

  /** Creates the connection limit for metrics listeners from their share of the process's file descriptors. */
  static createMetricsLimit({ clock, log }: Pick<ClientListenerOptions, "clock" | "log">): ConnectionGate {
    const connectionsMax = connectionShares(descriptorLimit()).metrics;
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
    for (const socket of this.#pending) socket.destroy();
  }

  #targets(socket: Socket, { onHttp1, onHttp2 }: ClientListenerOptions["targets"]): PortMuxTargets {
    return {
      sniffDeadlineMs,
      isDirect: true,
      onHttp1: (plain) => {
        this.#pending.delete(socket);
        onHttp1(plain);
      },
      onHttp2: (stream) => {
        this.#pending.delete(socket);
        onHttp2(stream);
      },
    };
  }
}

/** Peeks at the first byte of a connection and passes it to `next`. Destroys the socket if none arrives in time. */
function readFirstByte(socket: Socket, clock: Clock, next: (byte: number) => void): void {
  const deadline = clock.setTimer(sniffDeadlineMs, () => socket.destroy());
  const drop = () => socket.destroy();
  socket.once("close", () => deadline.cancel());
  socket.once("error", drop);
  socket.once("end", drop);
  socket.once("data", (chunk: Buffer) => {
    deadline.cancel();
    socket.removeListener("error", drop);
    socket.removeListener("end", drop);
    socket.pause();
    socket.unshift(chunk);
    next(chunk[0]!);
    if (chunk[0] !== tlsHandshake) socket.resume();
  });
}
