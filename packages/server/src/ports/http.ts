/**
 * HTTP as handlers see it: a whole request in, an answer out, whoever carries it (HTTP/1.1, HTTP/2, a test).
 * Limits and deadlines are the carrier's; a handler never meets a body larger than the carrier allows.
 */

/** A request whose body has arrived. */
export interface HttpRequest {
  readonly method: string;
  /** The path as it was sent, still percent-encoded, without the query; always starts with `/`. */
  readonly path: string;
  /** The part behind `?`, still encoded; empty when there is none. */
  readonly query: string;
  /** Names in lower case; repeated headers joined with `, `. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array;
  /** Set when the connection is TLS. */
  readonly tls: HttpTls | undefined;
  /** `address:port` of the other end. */
  readonly remoteAddress: string;
  /**
   * Aborted when the client has gone or the server closes before the answer is complete. Over HTTP/1.1 a client that has
   * half-closed looks the same as one that has gone: the signal is aborted, and the response is still sent.
   */
  readonly signal: ClientSignal;
  /** Like `signal`, but not aborted by a half-close: for work that ends by itself. Absent where `signal` says the same. */
  readonly connectionSignal?: ClientSignal | undefined;
}

/** The part of an `AbortSignal` that handlers use: a whole one costs more than all else that a request needs. */
export interface ClientSignal {
  readonly aborted: boolean;
  addEventListener(type: "abort", run: () => void, options?: { readonly once: true }): void;
  removeEventListener(type: "abort", run: () => void): void;
}

/** The identity of a client whose connection is TLS. */
export interface HttpTls {
  /** Common name of the verified client certificate; empty when there is none. */
  readonly clientCommonName: string;
}

/** An answer; `Content-Length` and `Date` are added by the carrier. */
export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Sent behind the others. One object for many answers: carriers put it into bytes once. */
  readonly commonHeaders?: Readonly<Record<string, string>> | undefined;
  /** A stream is sent as it comes, its headers at once; it is ended early when the client goes. */
  readonly body: string | Uint8Array | AsyncIterable<Uint8Array>;
  /** Whether a text is known to be ASCII, so that carriers need not measure it. */
  readonly isAscii?: boolean;
}

/** Answers every request; a thrown error becomes a 500 and is logged. */
export type HttpHandler = (request: HttpRequest) => HttpResponse | Promise<HttpResponse>;

/** Answers the requests that are its own and returns `undefined` for others. */
export type HttpRoute = (request: HttpRequest) => HttpResponse | Promise<HttpResponse> | undefined;
