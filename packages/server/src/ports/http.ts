/**
 * The handler's view of HTTP, independent of the transport (HTTP/1.1, HTTP/2 or a test): a complete request in, a
 * response out. The transport enforces limits and deadlines, so a handler never sees an oversized body.
 */

/** An HTTP request whose body has been received completely. */
export interface HttpRequest {
  readonly method: string;
  /** The path as it was sent, still percent-encoded, without the query; always starts with `/`. */
  readonly path: string;
  /** The query string after `?`, still percent-encoded; empty if there is none. */
  readonly query: string;
  /** The request headers, by lowercase name. The values of a repeated header are joined with `, `. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array;
  /**
   * The messages that follow those in `body`, if the client keeps a streaming call of the gateway open over HTTP/2.
   * Each item has whole messages.
   */
  readonly laterBodies?: AsyncGenerator<Uint8Array, void> | undefined;
  /** The client's TLS identity, or undefined if the connection does not use TLS. */
  readonly tls: HttpTls | undefined;
  /** The client's address, as `address:port`. */
  readonly remoteAddress: string;
  /**
   * Aborted if the client disconnects or the server closes before the response is complete. Over HTTP/1.1 a half-close
   * is indistinguishable from a disconnect: the signal is aborted, but the response is still sent.
   */
  readonly signal: ClientSignal;
  /**
   * An abort signal like `signal`, except that the client's half-close does not abort it. Use it for work that
   * terminates by itself. It is absent if it would be the same as `signal`.
   */
  readonly connectionSignal?: ClientSignal | undefined;
  /**
   * The client's messages, if the request is a WebSocket handshake. To accept it, respond with status 101 and a
   * streamed body. A chunk of that body that ends with a newline completes a text message, and the end of the body
   * closes the WebSocket.
   */
  readonly webSocket?: AsyncIterable<Uint8Array> | undefined;
}

/**
 * The subset of `AbortSignal` that handlers use. Creating a real `AbortSignal` costs more than the rest of a request.
 */
export interface ClientSignal {
  readonly aborted: boolean;
  addEventListener(type: "abort", run: () => void, options?: { readonly once: true }): void;
  removeEventListener(type: "abort", run: () => void): void;
}

/** The identity of a client whose connection is TLS. */
export interface HttpTls {
  /** Common name of the verified client certificate; empty when there is none. */
  readonly clientCommonName: string;
  /** The client certificate's subject alternative names (SANs) of type URI. */
  readonly clientUris?: readonly string[] | undefined;
}

/** An HTTP response. The transport adds `Content-Length` and `Date`. */
export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Additional headers, sent after `headers`. Use the same object for many responses, because transports cache its
   * encoding.
   */
  readonly commonHeaders?: Readonly<Record<string, string>> | undefined;
  /**
   * The response body. An iterable is streamed, with the headers sent immediately, and is ended early if the client
   * disconnects.
   */
  readonly body: string | Uint8Array | AsyncIterable<Uint8Array>;
  /** The approximate size in bytes of a streamed body, if it is known. Rate limits use this size. */
  readonly estimatedBytes?: number | undefined;
  /** Whether a string body is known to be ASCII, so that the transport can skip computing its byte length. */
  readonly isAscii?: boolean;
}

/** A response, which is either ready or pending. */
export type HttpAnswer = HttpResponse | Promise<HttpResponse>;

/** Handles any request. A thrown error is logged and results in HTTP 500. */
export type HttpHandler = (request: HttpRequest) => HttpAnswer;

/** Handles the requests that match its route, and returns `undefined` for others. */
export type HttpRoute = (request: HttpRequest) => HttpAnswer | undefined;
