/**
 * Listens on one address, plain or over TLS, and hands every connection on by the protocol it speaks. HTTP/2 and
 * HTTP/1.1 share the port. Connections that have not said what they speak, or not finished their handshake, have a deadline.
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

/** Where to listen, over which TLS, and whom connections are handed to. */
export interface ClientListenerOptions {
  readonly where: { readonly host: string; readonly port: number } | { readonly path: string };
  /** Absent where connections are plain. */
  readonly tls: TlsMaterial | undefined;
  readonly targets: Pick<PortMuxTargets, "onHttp1" | "onHttp2">;
  /** Receivers of plain connections, where an address that has TLS takes them too; absent: they are refused. */
  readonly plainTargets?: ClientListenerOptions["targets"] | undefined;
  /** Shared by all listeners of one kind. */
  readonly limit: ConnectionGate;
  readonly clock: Clock;
  readonly log: Logger;
}

const sniffDeadlineMs = 10_000;
/** First byte of every TLS connection: a record with a handshake message (RFC 8446, section 5.1). */
const tlsHandshake = 22;
/** Settings of accepted sockets. Clients whose machine or network has gone are found by TCP's own probes, as in etcd. */
const socketOptions = { highWaterMark: 256 * 1024, noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 };

/** An address being listened on. */
export class ClientListener {
  readonly #server: Server;
  /** Sockets that have not been handed on yet. */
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

  /** Drops the socket with the listener, unless it is handed on before. */
  #hold(socket: Socket): void {
    this.#pending.add(socket);
    socket.once("close", () => this.#pending.delete(socket));
  }

  /** Returns a limit with the share of this process's descriptors that metrics listeners get. */
  static createMetricsLimit({ clock, log }: Pick<ClientListenerOptions, "clock" | "log">): ConnectionGate {
    const connectionsMax = connectionShares(descriptorLimit()).metrics;
    return new EvictingLimit({ connectionsMax, side: "metrics", clock, log });
  }

  /** Starts listening; rejects when the address cannot be had. */
  static async open(options: ClientListenerOptions): Promise<ClientListener> {
    const listener = new ClientListener(options);
    await listenOn(listener.#server, options.where);
    // Accepting may fail for want of memory or descriptors; the next connection may be had again.
    listener.#server.on("error", (error) => options.log.warn("failed to accept a connection", { error }));
    return listener;
  }

  /** `host:port`, or the path of a local socket. */
  get address(): string {
    return boundAddress(this.#server);
  }

  /** Accepts no more and drops who has not said what it speaks; connections that were handed on stay. */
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

/** Calls `next` with the first byte that arrives, which the socket still gives to whoever reads on; drops who says nothing in time. */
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
