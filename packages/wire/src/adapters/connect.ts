/** Connects to an HTTP/2 server: in cleartext with prior knowledge, or over TLS with ALPN. */
import { connect as connectTcp, type Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import type { ByteStream } from "../http2/index.ts";
import { isTlsSocket, nodeTls } from "./load-tls.ts";
import { addressOf, highWaterMark, type Routes, withReason } from "./net/index.ts";
import { NodeByteStream } from "./node-byte-stream.ts";
import { NodeClock } from "./node-clock.ts";
import type { TlsDialer } from "./tls/index.ts";

/** Options of `connect`. The server address is a host and port, or a Unix socket path. */
export interface ConnectOptions {
  readonly host?: string;
  readonly port?: number;
  /** Unix socket path, used instead of host and port. */
  readonly path?: string;
  /** An open connection that leads to the host and port, such as a tunnel through a proxy. */
  readonly socket?: Socket;
  /** TLS options (CAs, client certificate and so on). Setting this enables TLS. */
  readonly tls?: ConnectionOptions;
  /** The dialer whose certificates and verification replace Node's defaults. Setting it enables TLS. */
  readonly dialer?: TlsDialer | undefined;
  /** Whether to refuse a TLS server that selects no protocol by ALPN, such as a proxy that only terminates TLS. */
  readonly requiresAlpn?: boolean;
  /** Connect timeout, including the TLS handshake. Default: 10 s. */
  readonly timeoutMs?: number;
  /** Whether reads bypass Node's streams; see `NodeByteStream`. */
  readonly isDirect?: boolean;
}

/**
 * Opens a connection for a `GrpcClient`. Rejects if the connection or the TLS handshake fails or times out, or if a TLS
 * server selects a protocol other than `h2` by ALPN (RFC 9113 section 3.2). Selecting none is an error only with
 * `requiresAlpn`.
 */
export function connect(options: ConnectOptions): Promise<ByteStream> {
  const socket = openSocket(options);
  const stream = new NodeByteStream(socket, options);
  if (socket === options.socket) return Promise.resolve(stream);

  return new Promise((resolve, reject) => {
    const timer = new NodeClock().setTimer(options.timeoutMs ?? 10_000, () => {
      const target = targetOf(options);
      socket.destroy(new Error(`connecting took too long (${"path" in target ? target.path : addressOf(target)})`));
    });
    const onError = (error: Error) => reject(withReason(error));
    const onClose = () => {
      timer.cancel();
      reject(new Error("the connection was closed"));
    };
    socket.once("error", onError);
    socket.once("close", onClose);
    socket.once(isTlsSocket(socket) ? "secureConnect" : "connect", () => {
      // A destroyed socket means that the dialer rejected the server's certificate. An `error` event follows.
      if (socket.destroyed) return;

      const { alpnProtocol = "h2" } = stream;
      if (alpnProtocol !== "h2" && (alpnProtocol !== false || options.requiresAlpn === true)) {
        const selected = alpnProtocol || "no protocol";
        socket.destroy(new Error(`the server selected ${selected} by ALPN instead of h2: enable HTTP/2 on it`));
        return;
      }
      timer.cancel();
      socket.removeListener("error", onError);
      socket.removeListener("close", onClose);
      resolve(stream);
    });
  });
}

type Target = { readonly host: string; readonly port: number } | { readonly path: string };

function targetOf({ host = "127.0.0.1", port = 0, path }: ConnectOptions): Target {
  return path === undefined ? { host, port } : { path };
}

function openSocket(options: ConnectOptions): Socket {
  const { host, socket, tls, dialer } = options;
  const target = targetOf(options);
  if (tls === undefined && dialer === undefined)
    return socket ?? connectTcp({ ...target, highWaterMark } as Parameters<typeof connectTcp>[0] & object);

  const secured = { ALPNProtocols: ["h2"], ...target, ...(socket && { socket }), ...tls };
  return dialer === undefined ? nodeTls().connect(secured) : dialer.connect({ host, ...secured });
}

interface Endpoint {
  readonly host: string;
  readonly port: number;
  readonly path?: string | undefined;
  readonly isSecure: boolean;
}

/** Opens a client's connections to its endpoints. All TLS endpoints use the same `TlsDialer`. */
export class SocketTransport {
  readonly #dialer: TlsDialer;
  readonly #routes: Routes | undefined;

  /** Without `routes`, all connections are direct. */
  constructor(dialer: TlsDialer, routes?: Routes) {
    this.#dialer = dialer;
    this.#routes = routes;
  }

  /** Opens a direct connection, or continues on `socket`. */
  connect({ host, port, path, isSecure }: Endpoint, timeoutMs: number, socket?: Socket): Promise<ByteStream> {
    const address = path === undefined ? { port } : { path };
    return connect({
      host,
      ...address,
      ...(socket && { socket }),
      timeoutMs,
      dialer: isSecure ? this.#dialer : undefined,
    });
  }

  /** Resolves with the result of `handshake` on the route that `Routes.reach` chooses. Throws if TLS is unusable. */
  reach<T>(endpoint: Endpoint, timeoutMs: number, handshake: (stream: ByteStream) => Promise<T>): Promise<T> {
    if (endpoint.isSecure) this.#dialer.check();

    const use = (socket?: Socket) => this.connect(endpoint, timeoutMs, socket).then(handshake);
    return this.#routes === undefined || endpoint.path !== undefined
      ? use()
      : this.#routes.reach(endpoint, timeoutMs, use);
  }
}
