/**
 * The transport of the peer protocol: HTTP/1.1 requests whose request or response bodies may be long-lived streams. The
 * protocol (`peer/`) defines the content; implementations of this port carry it over sockets.
 */

/** HTTP headers, as a map from lowercase name to value. */
export type LinkHeaders = Readonly<Record<string, string | undefined>>;

/** The complete response to a request. */
export interface LinkResponse {
  readonly status: number;
  readonly headers: LinkHeaders;
  readonly body: Uint8Array;
}

/** An HTTP request to another member. */
export interface LinkRequest {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly headers: LinkHeaders;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  /**
   * The IP address to connect to, instead of the first address that the URL's host resolves to. TLS still verifies the
   * host name.
   */
  readonly address?: string | undefined;
  /** Maximum time to wait for the response after the last byte of the request was sent. */
  readonly timeoutMs: number;
}

/** Why a stream ended. No field is set if the peer closed it normally. */
export interface StreamEnd {
  readonly refusal?: LinkResponse;
  readonly error?: Error;
  /** Whether the connection was refused: nothing listens at the address. */
  readonly nobodyListens?: boolean;
}

/** Receives the events of an outgoing stream request. `onEnd` is called exactly once, last. */
export interface StreamEvents {
  /** Called with the response headers when the peer accepts the stream. */
  onOpen(headers: LinkHeaders): void;
  /** Called with the next bytes of the stream. The chunk is valid only during the call. */
  onData(chunk: Uint8Array): void;
  /** Called with `refusal` if the peer rejected the stream, `error` if it failed, or neither if the peer closed it. */
  onEnd(end: StreamEnd): void;
}

/** The message of the error that ends a stream after its read timeout. */
export const silenceReason = "read timeout";

/**
 * The time after which an unused pooled connection is closed. It is shorter than Go etcd's idle timeout of 5 s, so that
 * no request is sent on a connection that the peer is closing.
 */
export const pooledIdleMs = 4_000;

/** The handle of a stream that this member opened to a peer and reads from. */
export interface OpenedStream {
  close(): void;
}

/** Makes connections to other members. */
export interface PeerConnector {
  /** Opens a stream with a GET request. It fails if no data arrives for `silenceMs`. */
  openStream(
    url: string,
    request: { readonly path: string; readonly headers: LinkHeaders; readonly silenceMs: number },
    events: StreamEvents,
  ): OpenedStream;
  /** Sends one request; rejects if no complete response arrives within the timeout. */
  request(url: string, request: LinkRequest): Promise<LinkResponse>;
  /** Closes idle connections and aborts active ones. */
  close(): void;
}

/** The writable end of a stream that another member opened. */
export interface StreamSink {
  /** Queues a copy of the concatenated pieces, whose total length must not be zero. */
  write(pieces: readonly Uint8Array[]): void;
  /** Bytes queued and not yet accepted by the kernel. */
  readonly queuedBytes: number;
  close(): void;
}

/** An incoming request, without its body. */
export interface ArrivedRequest {
  readonly method: string;
  /** Path of the request, without the query. */
  readonly path: string;
  readonly headers: LinkHeaders;
  readonly remoteAddress: string;
}

/** Handles the requests of other members. */
export interface PeerEndpoint {
  /**
   * Accepts or rejects a stream. If accepted, `attach` is called immediately with the sink, and the function it returns
   * is called when the stream closes.
   */
  onStream(
    request: ArrivedRequest,
  ): { readonly refusal: LinkResponse } | { readonly headers: LinkHeaders; attach(sink: StreamSink): () => void };
  /** Handles a request whose body is fully buffered. */
  onRequest(request: ArrivedRequest, body: Uint8Array): Promise<LinkResponse>;
  /** Handles a request whose body is streamed. */
  onUpload(request: ArrivedRequest, body: AsyncIterable<Uint8Array>): Promise<LinkResponse>;
}
