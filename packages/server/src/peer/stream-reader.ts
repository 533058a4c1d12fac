/**
 * Keeps one kind of stream from a peer open: requests it, reads its messages, and reconnects with backoff when it ends.
 * `PeerStatus` logs an error only if it differs from the previous one.
 */
import type { Message } from "@etcd-ts/raft";
import { messageOf } from "../lib/as-error.ts";
import type {
  Clock,
  LinkHeaders,
  LinkResponse,
  OpenedStream,
  PeerConnector,
  PeerIdentity,
  Timer,
} from "../ports/index.ts";
import { formatId } from "../state/membership/index.ts";
import { guardRefusal, requestHeaders, textOf } from "./peer-headers.ts";
import type { StreamDecoder } from "./stream-codec.ts";
import type { UrlPicker } from "./url-picker.ts";

/**
 * The read timeout after which a silent stream counts as broken. The writer sends a keep-alive three times within this
 * period.
 */
export const streamSilenceMs = 5_000;
const pauseMsMin = 100;
const pauseMsMax = 1_000;

/** The peer and kind of a stream, and the collaborators for reading it. */
export interface StreamReaderParts {
  readonly self: PeerIdentity;
  readonly remote: bigint;
  /** Kind of the stream: `msgapp` or `message`. */
  readonly kind: string;
  readonly connector: PeerConnector;
  readonly clock: Clock;
  readonly urls: UrlPicker;
  readonly createDecoder: () => StreamDecoder;
}

/** Receives the messages and lifecycle events of a stream. */
export interface StreamReaderEvents {
  /** Called with the response headers when the peer accepts the stream. */
  onOpen(headers: LinkHeaders): void;
  /** Called with the messages that arrived together; there is at least one. */
  onMessages(messages: readonly Message[], bytes: number): void;
  onClosed(reason: string): void;
  onFailed(reason: string): void;
  /** Called when the peer sends malformed data. The stream then ends. */
  onBroken(reason: string): void;
  /** Called when the peer's address refuses the connection. */
  onNobody(): void;
  /** Called when the peer reports that this member was removed. */
  onRemoved(): void;
}

export class StreamReader {
  readonly #parts: StreamReaderParts;
  readonly #events: StreamReaderEvents;
  #stream: OpenedStream | undefined;
  #open = false;
  #retry: Timer | undefined;
  #pauseMs = pauseMsMin;
  #stopped = false;

  constructor(parts: StreamReaderParts, events: StreamReaderEvents) {
    this.#parts = parts;
    this.#events = events;
  }

  start(): void {
    this.#dial();
  }

  stop(): void {
    this.#stopped = true;
    this.#retry?.cancel();
    this.#stream?.close();
  }

  /** Closes the stream and reconnects. Call it when the peer's addresses have changed. */
  restart(): void {
    this.#pauseMs = pauseMsMin;
    this.#stream?.close();
  }

  /** Reconnects immediately if the reader is backing off after a failure. */
  hurry(): void {
    if (this.#retry === undefined || this.#stopped) return;
    this.#retry.cancel();
    this.#pauseMs = pauseMsMin;
    this.#dial();
  }

  #dial(): void {
    this.#retry = undefined;
    const { connector, urls, self, kind, remote, createDecoder } = this.#parts;
    const url = urls.current;
    if (this.#stopped || url === undefined) return this.#dialLater();
    const decoder = createDecoder();
    const path = `/raft/stream/${kind}/${formatId(self.memberId)}`;
    const headers = { ...requestHeaders(self), "X-Raft-To": formatId(remote) };
    let distrust: string | undefined;
    this.#stream = connector.openStream(
      url,
      { path, headers, silenceMs: streamSilenceMs },
      {
        onOpen: (headers) => {
          distrust = guardRefusal(headers, self, { dialedId: remote });
          if (distrust !== undefined) return this.#stream?.close();

          this.#open = true;
          this.#pauseMs = pauseMsMin;
          this.#events.onOpen(headers);
        },
        onData: (chunk) => {
          if (distrust === undefined) this.#read(decoder, chunk);
        },
        onEnd: ({ refusal, error, nobodyListens }) => {
          if (refusal !== undefined || !this.#open) urls.failed(url);
          distrust ??= refusal && guardRefusal(refusal.headers, self, { dialedId: remote });
          if (distrust === undefined) this.#ended(refusal, error);
          else this.#ended(undefined, new Error(distrust));
          if (nobodyListens === true && !this.#stopped) this.#events.onNobody();
        },
      },
    );
  }

  #read(decoder: StreamDecoder, chunk: Uint8Array): void {
    if (this.#stopped) return;
    const messages: Message[] = [];
    try {
      decoder.push(chunk, messages);
    } catch (error) {
      this.#events.onBroken(messageOf(error));
      this.#stream?.close();
    }
    if (messages.length > 0) this.#events.onMessages(messages, chunk.length);
  }

  #ended(refusal: LinkResponse | undefined, error: Error | undefined): void {
    const wasOpen = this.#open;
    this.#open = false;
    this.#stream = undefined;
    const reason = refusal === undefined ? (error?.message ?? "closed by the peer") : refusalText(refusal);
    if (wasOpen) this.#events.onClosed(reason);
    else if (!this.#stopped) this.#events.onFailed(reason);
    if (this.#stopped) return;
    if (refusal?.status === 410 && !this.#parts.self.guards?.some((guard) => guard.doubtsRemoval?.(refusal.headers)))
      this.#events.onRemoved();
    this.#dialLater();
  }

  #dialLater(): void {
    if (this.#stopped) return;
    this.#retry = this.#parts.clock.setTimer(this.#pauseMs, () => this.#dial());
    this.#pauseMs = Math.min(pauseMsMax, this.#pauseMs * 2);
  }
}

function refusalText(refusal: LinkResponse): string {
  if (refusal.status === 404) return "the peer does not know this member (yet)";
  const clusterId = refusal.headers["x-etcd-cluster-id"];
  const whose = refusal.status === 412 && clusterId !== undefined ? ` (its cluster is ${clusterId})` : "";
  return `rejected with status ${refusal.status}: ${textOf(refusal)}${whose}`;
}
