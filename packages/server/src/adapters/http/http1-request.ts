/** An `HttpRequest` read from a socket. Rarely used properties (TLS identity, address, signals) are computed lazily. */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { remoteAddressOf } from "@etcd-ts/wire/node";
import type { ClientSignal, HttpRequest, HttpTls } from "../../ports/index.ts";
import { RelayedSocket } from "../threads/main-side/relayed-socket.ts";
import { httpTlsOf, httpTlsOfSocket } from "../tls/tls-identity.ts";
import { LeaveSignal } from "./leave-signal.ts";

/** Header values, keyed by lower-case name. */
export type Http1Headers = Readonly<Record<string, string | undefined>>;

/** The parsed head and body of a request, and its socket. */
export interface Http1RequestParts {
  readonly socket: Socket;
  readonly method: string;
  readonly path: string;
  readonly query: string;
  readonly headers: Http1Headers;
  readonly body: Uint8Array;
  readonly webSocket?: HttpRequest["webSocket"];
}

/** An HTTP/1.1 request. The connection must call `leave` when the response can no longer be completed. */
export class Http1Request implements HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly query: string;
  readonly headers: Http1Headers;
  readonly body: Uint8Array;
  readonly webSocket: HttpRequest["webSocket"];
  readonly #socket: Socket;
  #signal: LeaveSignal | undefined;
  #connectionSignal: LeaveSignal | undefined;
  #hasHalfClosed = false;
  #hasLeft = false;

  constructor(parts: Http1RequestParts) {
    this.method = parts.method;
    this.path = parts.path;
    this.query = parts.query;
    this.headers = parts.headers;
    this.body = parts.body;
    this.webSocket = parts.webSocket;
    this.#socket = parts.socket;
  }

  get tls(): HttpTls | undefined {
    const socket = this.#socket;
    if (socket instanceof RelayedSocket) {
      const { tls } = socket.peer;
      return tls && httpTlsOf(tls);
    }
    return socket instanceof TLSSocket ? httpTlsOfSocket(socket) : undefined;
  }

  get remoteAddress(): string {
    return this.#socket instanceof RelayedSocket ? this.#socket.peer.address : remoteAddressOf(this.#socket);
  }

  get signal(): ClientSignal {
    this.#signal ??= new LeaveSignal(this.#hasHalfClosed);
    return this.#signal;
  }

  get connectionSignal(): ClientSignal {
    this.#connectionSignal ??= new LeaveSignal(this.#hasLeft);
    return this.#connectionSignal;
  }

  /** Records that the client sent FIN: it has disconnected, or half-closed and still waits for the response. */
  halfClose(): void {
    this.#hasHalfClosed = true;
    this.#signal?.abort();
  }

  /** Aborts both signals, because the client has disconnected or the server is closing. */
  leave(): void {
    this.#hasLeft = true;
    this.halfClose();
    this.#connectionSignal?.abort();
  }
}

/** Splits a request target into path and query. Strips the origin from an absolute-form (proxy) target. */
export function splitTarget(target: string): { path: string; query: string } {
  const local = target.startsWith("/") ? target : target.replace(/^[a-z][a-z0-9+.-]*:\/\/[^/?#]*/i, "");
  const at = local.indexOf("?");
  const path = at < 0 ? local : local.slice(0, at);
  return { path: path.startsWith("/") ? path : `/${path}`, query: at < 0 ? "" : local.slice(at + 1) };
}

/** Percent-encodes the bytes above 0x7f in latin1 text, such as the raw UTF-8 that curl sends in a query. */
export function escapeHighBytes(text: string): string {
  return text.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
}
