/**
 * Performs the TLS handshake on accepted sockets, and then dispatches each socket by protocol, because HTTP/2 and
 * HTTP/1.1 share the port. Both steps have timeouts. The router runs on the main thread or on an I/O thread.
 */
import type { Socket } from "node:net";
import type { ByteStream } from "@etcd-ts/wire";
import { routeSocket } from "@etcd-ts/wire/node";
import type { Clock, Logger } from "../../ports/index.ts";
import { TlsAcceptor, type TlsAcceptorOptions } from "../tls/tls-acceptor.ts";

/**
 * A router's connection handlers, one per protocol. `raw` is the accepted socket, and `socket` is the one that carries
 * plaintext.
 */
export interface RouterTargets {
  readonly onHttp1: (socket: Socket, raw: Socket) => void;
  readonly onHttp2: (stream: ByteStream, sockets: { socket: Socket; raw: Socket }) => void;
}

/** The TLS configuration and connection handlers of a router. */
export interface RouterOptions {
  /** The certificates and TLS settings; undefined for a listener without TLS. */
  readonly tls: TlsAcceptorOptions["material"] | undefined;
  readonly targets: RouterTargets;
  /** Handlers for plaintext connections on a TLS address. If omitted, such connections are rejected. */
  readonly plainTargets?: RouterTargets | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

const sniffDeadlineMs = 10_000;
/** First byte of every TLS connection: the content type of a handshake record (RFC 8446, section 5.1). */
const tlsHandshake = 22;

/** Owns the connections of one listener until their protocol is known, and then passes each to its handler. */
export class ConnectionRouter {
  readonly #options: RouterOptions;
  readonly #tls: TlsAcceptor | undefined;
  /** Sockets not yet dispatched to a protocol handler. */
  readonly #pending = new Set<Socket>();

  constructor(options: RouterOptions) {
    const { tls: material, clock, log, targets } = options;
    this.#options = options;
    const onConnection = (socket: Socket, raw: Socket) => {
      this.#pending.delete(raw);
      this.#hold(socket);
      this.#route({ socket, raw }, targets);
    };
    this.#tls = material && new TlsAcceptor({ material, clock, log, side: "client", onConnection });
  }

  /** Takes over a socket from which nothing has been read yet. The socket may be in paused mode. */
  accept(socket: Socket): void {
    const tls = this.#tls;
    const { clock, targets, plainTargets } = this.#options;
    this.#hold(socket);
    if (tls !== undefined && plainTargets === undefined) return tls.accept(socket);
    if (tls === undefined) this.#route({ socket, raw: socket }, targets);
    else
      readFirstByte(socket, clock, (byte) =>
        byte === tlsHandshake ? tls.accept(socket) : this.#route({ socket, raw: socket }, plainTargets!),
      );
    socket.resume();
  }

  /** Destroys the connections that are not yet dispatched. */
  close(): void {
    for (const socket of this.#pending) socket.destroy();
  }

  #hold(socket: Socket): void {
    this.#pending.add(socket);
    socket.once("close", () => this.#pending.delete(socket));
  }

  #route({ socket, raw }: { socket: Socket; raw: Socket }, { onHttp1, onHttp2 }: RouterTargets): void {
    if (hasLostAddress(socket)) return void socket.destroy();

    routeSocket(socket, {
      sniffDeadlineMs,
      isDirect: true,
      onHttp1: () => {
        this.#pending.delete(socket);
        onHttp1(socket, raw);
      },
      onHttp2: (stream) => {
        this.#pending.delete(socket);
        onHttp2(stream, { socket, raw });
      },
    });
  }
}

/**
 * Returns true for a TCP connection that was reset before its remote address was read. Its requests are still readable,
 * and the audit log, rate limits and origin checks would mistake them for requests on a Unix socket. Node caches the
 * address once it has been read.
 */
function hasLostAddress(socket: Socket): boolean {
  return socket.remoteAddress === undefined && socket.localAddress !== undefined;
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
