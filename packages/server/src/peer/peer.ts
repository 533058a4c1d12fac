/**
 * The transport to one other member. It uses two streams in each direction (one for a leader's appends, one for all
 * other messages), POST requests while no stream is open, separate requests for snapshots, and a probe that measures
 * the round-trip time. Each stream is opened by the member that reads it, so the reader chooses the connection.
 */
import { decodeText } from "@etcd-ts/proto";
import { type Message, MessageType } from "@etcd-ts/raft";
import { formatGoDuration } from "../lib/go-duration.ts";
import {
  type Clock,
  isForward,
  type LinkHeaders,
  type Logger,
  type Metrics,
  type PeerConnector,
  type PeerIdentity,
  type PeerReceiver,
  type PeerRelease,
  pooledIdleMs,
  type StreamSink,
  silenceReason,
  type Timer,
} from "../ports/index.ts";
import { entriesForRelease, unsupportedExtensionIn } from "../state/apply/index.ts";
import { formatId } from "../state/membership/index.ts";
import { AppendDecoder, AppendEncoder } from "./append-codec.ts";
import type { EntriesEncoder } from "./entries-encoder.ts";
import { outdatedRelease } from "./peer-headers.ts";
import { type PeerMetrics, peerMetrics } from "./peer-metrics.ts";
import type { PeerStats } from "./peer-stats.ts";
import { PeerStatus } from "./peer-status.ts";
import { Pipeline } from "./pipeline.ts";
import { ReleaseTracker } from "./release-tracker.ts";
import { sendSnapshot, takesPairs } from "./snapshot-sender.ts";
import { MessageDecoder, MessageEncoder, type StreamEncoder } from "./stream-codec.ts";
import { StreamReader } from "./stream-reader.ts";
import { StreamWriter } from "./stream-writer.ts";
import { UrlPicker } from "./url-picker.ts";

/**
 * The interval between two probes. It is short enough to keep a pooled connection open, because a new TLS handshake
 * would cost several times the CPU time of a probe, and would be counted as round-trip time.
 */
const probeIntervalMs = pooledIdleMs - 500;
const probeTimeoutMs = 4_000;
/** The clock drift between two members above which a warning is logged, as in etcd. */
const driftMsMax = 1_000;

/** The stream kinds, as they appear in URL paths. */
export const streamKinds = ["msgapp", "message"] as const;
export type StreamKind = (typeof streamKinds)[number];

/** The identities of both ends, and the dependencies of the connection. */
export interface PeerParts {
  readonly self: PeerIdentity;
  readonly remote: bigint;
  readonly urls: readonly string[];
  readonly connector: PeerConnector;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly entries: EntriesEncoder;
  readonly receiver: PeerReceiver;
  readonly stats: PeerStats;
  /** Called when a stream has unwritten messages, to schedule a flush at the end of the event-loop turn. */
  onPending(writer: StreamWriter): void;
}

export class Peer {
  readonly urls: UrlPicker;
  readonly status: PeerStatus;
  readonly metrics: PeerMetrics;
  readonly #parts: PeerParts;
  readonly #writers: Readonly<Record<StreamKind, StreamWriter>>;
  readonly #readers: readonly StreamReader[];
  readonly #pipeline: Pipeline;
  #probe: Timer | undefined;
  /** The round-trip time of the last probe; undefined before the first probe, and while the peer is unreachable. */
  #roundTripMs: number | undefined;
  /** Whether the peer's clock differs from the local one by more than `driftMsMax`. */
  #hasOtherTime = false;
  readonly #release: ReleaseTracker;
  #hasWarnedOfWithholding = false;
  #stopped = false;
  #unreachable = false;

  constructor(parts: PeerParts) {
    this.#parts = parts;
    const { clock, log, metrics, self, remote, entries } = parts;
    this.urls = new UrlPicker(parts.urls);
    this.metrics = peerMetrics(metrics, { local: self.memberId, remote });
    this.status = new PeerStatus({ clock, log, metrics: this.metrics, remote });
    this.#release = new ReleaseTracker({
      clock,
      isOurs: () => this.takesPairs(),
      onOutdated: () => log.error(outdatedRelease, { "remote-peer-id": formatId(remote) }),
      isConnected: () => this.status.activeSinceMs !== undefined,
    });
    this.#writers = {
      msgapp: this.#createWriter(() => new AppendEncoder(entries)),
      message: this.#createWriter(() => new MessageEncoder()),
    };
    this.#readers = streamKinds.map((kind) => this.#createReader(kind));
    this.#pipeline = this.#createPipeline();
  }

  start(): void {
    for (const reader of this.#readers) reader.start();
    this.#probeLater();
  }

  /** Closes all streams and requests. Nothing is delivered afterwards. */
  stop(): void {
    this.#stopped = true;
    this.#probe?.cancel();
    this.#release.cancelProbe();
    for (const reader of this.#readers) reader.stop();
    for (const kind of streamKinds) this.#writers[kind].close("closed by this member");
    this.#pipeline.stop();
    this.status.forgotten();
  }

  update(urls: readonly string[]): void {
    const known = this.urls.all;
    if (urls.length === known.length && urls.every((url, i) => url === known[i])) return;
    this.urls.update(urls);
    for (const reader of this.#readers) reader.restart();
  }

  /** The last measured round-trip time; undefined if it is unknown. */
  get roundTripMs(): number | undefined {
    return this.#roundTripMs;
  }

  /** The release that the peer was last identified as. */
  get release(): PeerRelease | undefined {
    return this.#release.latest;
  }

  /** Identifies the peer's release from the headers of a stream. Call it before the stream is marked as open. */
  heard(headers: LinkHeaders): void {
    this.#release.heard(headers);
  }

  /** Sends a message over the best available connection, or drops it and reports the peer as unreachable. */
  send(message: Message): void {
    this.#parts.stats.sending(message);
    const { type } = message;
    const carriesLog = type === MessageType.app || type === MessageType.prop || isForward(type);
    const readable = carriesLog && message.entries.length > 0 ? this.#readable(message) : message;
    if (readable !== undefined) {
      const { msgapp, message: general } = this.#writers;
      const writer = message.type === MessageType.app && msgapp.isOpen ? msgapp : general;
      if (writer.push(readable)) return;
      // If the stream is open but full, do not bypass it through the pipeline.
      if (!general.isOpen && this.#pipeline.push(readable)) return;
    }
    this.#failed(message);
  }

  /**
   * Returns the message with its entries converted for the peer's release. Returns undefined if the peer is not known
   * to support the entries.
   */
  #readable(message: Message): Message | undefined {
    // Use only the release of a connected peer, because a disconnected one may come back with another release.
    const release = this.#release.connected;
    const unsupported = unsupportedExtensionIn(message.entries, release?.extensions ?? []);
    if (unsupported !== undefined) {
      if (release !== undefined) this.#reportUnsupported(unsupported);
      return undefined;
    }
    if (release?.isOurs === true) return message;
    const entries = entriesForRelease(message.entries, release?.version);
    if (entries === message.entries) return message;
    return entries && { ...message, entries };
  }

  #reportUnsupported(kind: string): void {
    const { clock, receiver, remote } = this.#parts;
    this.#warnOfWithholding(kind);
    clock.endOfTurn(() => {
      if (!this.#stopped) receiver.onUnsupported?.(remote);
    });
  }

  #warnOfWithholding(kind: string): void {
    if (this.#hasWarnedOfWithholding) return;
    this.#hasWarnedOfWithholding = true;
    this.#parts.log.warn(`paused replication to a member whose release cannot apply ${kind} requests`, {
      "remote-peer-id": formatId(this.#parts.remote),
      advice: "upgrade that member",
    });
  }

  /** Checks whether the peer accepts a snapshot in this server's own format. Rejects if it does not respond. */
  takesPairs(): Promise<boolean> {
    return takesPairs({ connector: this.#parts.connector, urls: this.urls });
  }

  sendSnapshot(message: Message, content: AsyncIterable<Uint8Array>): void {
    const { self, connector, clock, log, remote, receiver } = this.#parts;
    const parts = { self, connector, clock, log, urls: this.urls, metrics: this.metrics };
    void sendSnapshot(parts, message, content).then((ok) => receiver.onSnapshotSent(remote, ok));
  }

  /**
   * Attaches a stream that the peer requested. The request shows that the peer is reachable, so this member's readers
   * reconnect early.
   */
  attach(kind: StreamKind, sink: StreamSink): () => void {
    for (const reader of this.#readers) reader.hurry();
    return this.#writers[kind].attach(sink);
  }

  /** Sends a keep-alive on streams that may have been idle. */
  keepAlive(): void {
    for (const kind of streamKinds) this.#writers[kind].keepAlive();
  }

  #failed(message: Message): void {
    this.metrics.sentFailures.inc();
    this.#parts.stats.failed(message);
    this.#reportUnreachable();
  }

  #createWriter(createEncoder: () => StreamEncoder): StreamWriter {
    return new StreamWriter(
      {
        onPending: (writer) => this.#parts.onPending(writer),
        onOpen: () => this.status.streamOpened(),
        onClosed: (reason) => {
          this.status.streamClosed(reason);
          // In-flight messages may be lost, so Raft must not wait for their responses.
          this.#reportUnreachable();
        },
        onSent: (bytes) => this.metrics.sentBytes.inc(bytes),
      },
      createEncoder,
    );
  }

  /** Reports the peer as unreachable once per event loop turn, however many messages were lost. */
  #reportUnreachable(): void {
    if (this.#unreachable || this.#stopped) return;
    this.#unreachable = true;
    this.#parts.clock.endOfTurn(() => {
      this.#unreachable = false;
      if (!this.#stopped) this.#parts.receiver.onUnreachable(this.#parts.remote);
    });
  }

  #createReader(kind: StreamKind): StreamReader {
    const { self, remote, connector, clock, receiver, stats } = this.#parts;
    const ends = { local: self.memberId, remote };
    const createDecoder = () => (kind === "msgapp" ? new AppendDecoder(ends) : new MessageDecoder());
    return new StreamReader(
      { self, remote, kind, connector, clock, urls: this.urls, createDecoder },
      {
        onOpen: (headers) => {
          this.heard(headers);
          this.status.streamOpened();
        },
        onMessages: (messages, bytes) => {
          this.metrics.receivedBytes.inc(bytes);
          for (let i = 0; i < messages.length; i++) stats.received(messages[i]!);
          receiver.onMessages(messages);
        },
        onClosed: (reason) => {
          this.status.streamClosed(reason);
          // After a read timeout, treat the peer as unreachable in both directions and close the outgoing streams too.
          // The peer opens new streams when it is back.
          if (reason === silenceReason) for (const one of streamKinds) this.#writers[one].close(reason);
        },
        onFailed: (reason) => this.status.dialFailed(kind, reason),
        onBroken: (reason) => {
          this.metrics.receivedFailures.inc();
          this.status.failed(`read stream ${kind}`, reason);
        },
        onNobody: () => {
          if (this.status.activeSinceMs === undefined) receiver.onGone(remote);
        },
        onRemoved: () => receiver.onRemoved(),
      },
    );
  }

  #createPipeline(): Pipeline {
    const { self, connector } = this.#parts;
    return new Pipeline(
      { self, connector, urls: this.urls },
      {
        onSent: (bytes) => this.metrics.sentBytes.inc(bytes),
        onFailed: (message, reason) => {
          this.status.failed("send message", reason);
          this.#failed(message);
        },
      },
    );
  }

  /**
   * Logs a warning if the peer's clock differs too much from the local one, and does not repeat it until the drift has
   * been corrected. Raft does not depend on wall-clock time, but certificates and operators do.
   */
  #compareClocks(response: Uint8Array, roundTripMs: number): void {
    const { clock, log, remote } = this.#parts;
    const theirMs = Date.parse(/"Now":"([^"]+)"/.exec(decodeText(response))?.[1] ?? "");
    const driftMs = Math.abs(clock.wallMs() - roundTripMs / 2 - theirMs);
    const isOff = driftMs > driftMsMax;
    if (isOff && !this.#hasOtherTime)
      log.warn("prober found high clock drift", {
        "remote-peer-id": formatId(remote),
        "clock-drift": formatGoDuration(driftMs),
        rtt: formatGoDuration(roundTripMs),
      });
    this.#hasOtherTime = isOff;
  }

  #probeLater(): void {
    if (this.#stopped) return;
    const { connector, clock } = this.#parts;
    const request = { method: "GET", path: "/raft/probing", headers: {}, body: new Uint8Array(0) } as const;
    const measure = async () => {
      const url = this.urls.current;
      const startedMs = clock.nowMs();
      try {
        if (url !== undefined) {
          const { body } = await connector.request(url, { ...request, timeoutMs: probeTimeoutMs });
          const roundTripMs = clock.nowMs() - startedMs;
          this.#roundTripMs = roundTripMs;
          this.metrics.roundTripSeconds.observe(roundTripMs / 1000);
          this.#compareClocks(body, roundTripMs);
        }
      } catch {
        // A failed probe does not mark the peer as unreachable, because the streams decide that. The probe only
        // measures the round-trip time.
        this.#roundTripMs = undefined;
      }
      this.#probeLater();
    };
    this.#probe = clock.setTimer(probeIntervalMs, () => void measure());
  }
}
