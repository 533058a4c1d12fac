/** A listener that serves HTTP/2 and HTTP/1.1 on one port, in cleartext or over TLS. */

import { type AddressInfo, createServer as createTcpServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, type TlsOptions } from "node:tls";
import { addressOf } from "./net/socket-address.ts";
import { type PortMuxTargets, routeSocket } from "./port-mux.ts";

/** Options of `listen`: the address and the connection handlers. */
export interface ListenOptions extends Omit<PortMuxTargets, "sniffDeadlineMs" | "isDirect"> {
  readonly host?: string;
  /** TCP port; 0 selects an ephemeral port. */
  readonly port?: number;
  /** Unix socket path, used instead of host and port. */
  readonly path?: string;
  /** TLS options (certificate, key and so on). Setting this enables TLS. */
  readonly tls?: TlsOptions;
  /** Timeout for the TLS handshake and, separately, for protocol detection. Default: 10 s. */
  readonly handshakeDeadlineMs?: number;
  /** Called when a TLS handshake fails or times out. */
  readonly onHandshakeError?: (error: Error, remoteAddress: string | undefined) => void;
}

/** A listening TCP port or Unix socket. */
export interface WireListener {
  /** Port number, or 0 for a Unix socket. */
  readonly port: number;
  /** The bound address: `host:port`, or the path of a Unix socket. */
  readonly address: string;
  /** The underlying Node server, for example to call `setSecureContext`. */
  readonly server: Server;
  /**
   * Stops accepting and destroys the connections that are still in protocol detection. Connections already passed to a
   * handler stay open.
   */
  close(): Promise<void>;
}

const highWaterMark = 256 * 1024;

/** Starts listening; rejects if the address cannot be bound. */
export function listen(options: ListenOptions): Promise<WireListener> {
  const sniffDeadlineMs = options.handshakeDeadlineMs ?? 10_000;
  const targets: PortMuxTargets = { onHttp2: options.onHttp2, onHttp1: options.onHttp1, sniffDeadlineMs };
  const pending = new Set<Socket>();
  const server = options.tls === undefined ? createTcpServer({ highWaterMark }) : tlsServer(options, sniffDeadlineMs);
  server.on(options.tls === undefined ? "connection" : "secureConnection", (socket: Socket) => {
    pending.add(socket);
    socket.once("close", () => pending.delete(socket));
    routeSocket(socket, {
      ...targets,
      onHttp2: (stream) => {
        pending.delete(socket);
        targets.onHttp2(stream);
      },
      onHttp1: (plain) => {
        pending.delete(socket);
        targets.onHttp1(plain);
      },
    });
  });
  return started(server, pending, options);
}

function tlsServer(options: ListenOptions, handshakeTimeout: number): Server {
  const server = createTlsServer({ ALPNProtocols: ["h2", "http/1.1"], ...options.tls, handshakeTimeout });
  server.on("tlsClientError", (error, socket) => {
    options.onHandshakeError?.(error, socket.remoteAddress);
    // Node reports a handshake timeout but leaves the connection open.
    socket.destroy();
  });
  return server;
}

function started(server: Server, pending: Set<Socket>, options: ListenOptions): Promise<WireListener> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    const onListening = () => {
      server.removeListener("error", reject);
      resolve(listenerOf(server, pending));
    };
    if (options.path !== undefined) server.listen(options.path, onListening);
    else server.listen(options.port ?? 0, options.host, onListening);
  });
}

function listenerOf(server: Server, pending: Set<Socket>): WireListener {
  const bound = server.address() as AddressInfo | string;
  return {
    port: typeof bound === "string" ? 0 : bound.port,
    address: typeof bound === "string" ? bound : addressOf({ host: bound.address, port: bound.port }),
    server,
    close: () =>
      new Promise((resolve) => {
        server.close();
        for (const socket of pending) socket.destroy();
        resolve();
      }),
  };
}
