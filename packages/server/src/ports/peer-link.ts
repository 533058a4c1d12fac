/**
 * Connections between members as the peer protocol needs them: HTTP/1.1 requests whose bodies or answers may be long-lived
 * streams. The protocol (`peer/`) decides what is said; whoever implements this carries it over sockets.
 */

/** Header names in lower case. */
export type LinkHeaders = Readonly<Record<string, string | undefined>>;

/** The answer to a finished request. */
export interface LinkAnswer {
  readonly status: number;
  readonly headers: LinkHeaders;
  readonly body: Uint8Array;
}

/** A request made of another member. */
export interface LinkRequest {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly headers: LinkHeaders;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  /** From the last byte sent to the answer. */
  readonly timeoutMs: number;
}

/** The reason why a stream ended; none of these when the other side ended it. */
export interface StreamEnd {
  readonly refusal?: LinkAnswer;
  readonly error?: Error;
  /** The machine answered that nobody listens at this address. */
  readonly nobodyListens?: boolean;
}

/** Called when something happens on a stream that was asked for; `onEnd` exactly once, and last. */
export interface StreamEvents {
  /** The other side agreed; the headers of its answer tell what it is. */
  onOpen(headers: LinkHeaders): void;
  onData(chunk: Uint8Array): void;
  /** `refusal` is the answer of a side that did not agree, `error` says what broke; neither: the other side ended it. */
  onEnd(end: StreamEnd): void;
}

/** The message of the error that ends a stream after its read timeout. */
export const silenceReason = "read timeout";

/** A stream that is being read. */
export interface OpenedStream {
  close(): void;
}

/** Makes connections to other members. */
export interface PeerConnector {
  /** Asks for a stream by GET; silence for longer than `silenceMs` breaks it. */
  openStream(
    url: string,
    request: { readonly path: string; readonly headers: LinkHeaders; readonly silenceMs: number },
    events: StreamEvents,
  ): OpenedStream;
  /** Makes one request; rejects when there is no whole answer in time. */
  request(url: string, request: LinkRequest): Promise<LinkAnswer>;
  /** Drops idle connections and breaks the others. */
  close(): void;
}

/** A stream that another member asked for, to be written to. */
export interface StreamSink {
  /** Queues a copy of these pieces, one behind the other; together they are not empty. */
  write(pieces: readonly Uint8Array[]): void;
  /** Bytes queued and not yet taken by the system. */
  readonly queuedBytes: number;
  close(): void;
}

/** A request that arrived, without its body. */
export interface ArrivedRequest {
  readonly method: string;
  /** Path of the request, without the query. */
  readonly path: string;
  readonly headers: LinkHeaders;
  readonly remoteAddress: string;
}

/** Answers the requests that other members make. */
export interface PeerEndpoint {
  /** Decides about a stream; when it agrees it gets the sink at once and is told when the stream is gone. */
  onStream(
    request: ArrivedRequest,
  ): { readonly refusal: LinkAnswer } | { readonly headers: LinkHeaders; attach(sink: StreamSink): () => void };
  /** Answers a request whose body has arrived. */
  onRequest(request: ArrivedRequest, body: Uint8Array): Promise<LinkAnswer>;
  /** Answers a request whose body is read while it arrives. */
  onUpload(request: ArrivedRequest, body: AsyncIterable<Uint8Array>): Promise<LinkAnswer>;
}
