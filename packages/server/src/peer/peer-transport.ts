/**
 * Implements `PeerNetwork` with etcd's peer protocol: one `Peer` for each other member, and the endpoint that serves
 * their requests. The messages of one event-loop turn are sent with one write per peer and stream, at the end of the
 * turn or at `flush`.
 */
import type { Message } from "@etcd-ts/raft";
import { assert } from "../lib/assert.ts";
import type {
  Clock,
  Logger,
  Metrics,
  PeerConnector,
  PeerEndpoint,
  PeerIdentity,
  PeerNetwork,
  PeerReceiver,
  PeerRelease,
  PeerRequest,
  PeerResponse,
  Timer,
} from "../ports/index.ts";
import { formatId } from "../state/membership/index.ts";
import { EntriesEncoder } from "./entries-encoder.ts";
import { Peer } from "./peer.ts";
import { requestHeaders } from "./peer-headers.ts";
import { declareKnownPeer } from "./peer-metrics.ts";
import { PeerStats } from "./peer-stats.ts";
import { RaftEndpoint } from "./raft-endpoint.ts";
import { streamSilenceMs } from "./stream-reader.ts";
import type { StreamWriter } from "./stream-writer.ts";

const requestTimeoutMs = 5_000;
/** Maximum number of peers up to which the unknown sender of a request is added as a peer. */
const peersMax = 64;

/** Dependencies of the transport, and the identity of this member. */
export interface PeerTransportParts {
  readonly self: PeerIdentity;
  readonly connector: PeerConnector;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** Sends to and receives from the other members. `PeerNetwork` documents its methods. */
export class PeerTransport implements PeerNetwork {
  /** Serves the requests of other members. The peer listeners call it. */
  readonly endpoint: PeerEndpoint;
  /** The message statistics that `/v2/stats` serves. */
  readonly stats: PeerStats;
  readonly #parts: PeerTransportParts;
  readonly #peers = new Map<bigint, Peer>();
  /** The URLs of all peers, including those that were added before `start`. */
  readonly #known = new Map<bigint, readonly string[]>();
  readonly #entries = new EntriesEncoder();
  /** The streams with messages that are not written yet. */
  #pending: StreamWriter[] = [];
  #receiver: PeerReceiver | undefined;
  #keepAlive: Timer | undefined;
  #closed = false;

  constructor(parts: PeerTransportParts) {
    this.#parts = parts;
    const { self, clock, log } = parts;
    this.stats = new PeerStats(clock);

    const peer = (id: bigint) => this.#peers.get(id);
    const learn = (id: bigint, urls: readonly string[]) => {
      if (this.#peers.size < peersMax) this.addPeer(id, urls);
    };
    const receiver = () => this.#receiver;
    this.endpoint = new RaftEndpoint({ self, clock, log, peer, learn, receiver, stats: this.stats });
  }

  start(receiver: PeerReceiver): void {
    assert(this.#receiver === undefined, "the network is started only once");
    this.#receiver = receiver;

    const { self, metrics } = this.#parts;
    // As in etcd, the known-peers metric includes the member itself.
    declareKnownPeer(metrics, { local: self.memberId, remote: self.memberId }).set(1);

    for (const [id, urls] of this.#known) this.#startPeer(id, { urls, receiver });
    this.#keepAliveLater();
  }

  send(message: Message): void {
    this.#peers.get(message.to)?.send(message);
  }

  flush(): void {
    if (this.#pending.length === 0) return;

    const writers = this.#pending;
    this.#pending = [];
    for (const writer of writers) writer.flush();
  }

  async takesPairs(id: bigint): Promise<boolean> {
    const peer = this.#peers.get(id);
    if (peer === undefined) throw new Error(`member ${formatId(id)} is unknown`);
    return peer.takesPairs();
  }

  sendSnapshot(message: Message, content: AsyncIterable<Uint8Array>): void {
    const peer = this.#peers.get(message.to);
    if (peer === undefined) this.#receiver?.onSnapshotSent(message.to, false);
    else peer.sendSnapshot(message, content);
  }

  addPeer(id: bigint, urls: readonly string[]): void {
    if (id === this.#parts.self.memberId || this.#closed) return;
    this.#known.set(id, urls);

    const peer = this.#peers.get(id);
    if (peer !== undefined) peer.update(urls);
    else if (this.#receiver !== undefined) this.#startPeer(id, { urls, receiver: this.#receiver });
  }

  removePeer(id: bigint): void {
    this.#known.delete(id);
    const peer = this.#peers.get(id);
    if (peer === undefined) return;

    this.#peers.delete(id);
    this.stats.forget(id);
    peer.stop();
    this.#parts.log.info("removed remote peer", { "removed-remote-peer-id": formatId(id) });
  }

  async request(id: bigint, request: PeerRequest): Promise<PeerResponse> {
    const urls = this.#known.get(id) ?? [];
    let failure: unknown = new Error(`member ${formatId(id)} is unknown`);
    for (const url of urls) {
      try {
        return await this.ask(url, request);
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  ask(url: string, request: PeerRequest): Promise<PeerResponse> {
    const headers = { ...requestHeaders(this.#parts.self), "Content-Type": "application/protobuf" };
    return this.#parts.connector.request(url, { ...request, headers, timeoutMs: requestTimeoutMs });
  }

  activeSinceMs(id: bigint): number | undefined {
    return this.#peers.get(id)?.status.activeSinceMs;
  }

  roundTripMs(id: bigint): number | undefined {
    return this.#peers.get(id)?.roundTripMs;
  }

  releaseOf(id: bigint): PeerRelease | undefined {
    return this.#peers.get(id)?.release;
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.flush();

    this.#keepAlive?.cancel();
    for (const peer of this.#peers.values()) peer.stop();
    this.#peers.clear();
    this.#known.clear();
    this.#parts.connector.close();
  }

  #startPeer(id: bigint, { urls, receiver }: { urls: readonly string[]; receiver: PeerReceiver }): void {
    const { self, connector, clock, log, metrics } = this.#parts;
    const peer = new Peer({
      self,
      remote: id,
      urls,
      connector,
      clock,
      log,
      metrics,
      entries: this.#entries,
      receiver,
      stats: this.stats,
      onPending: (writer) => {
        this.#pending.push(writer);
        if (this.#pending.length === 1) clock.afterTurn(() => this.flush());
      },
    });

    this.#peers.set(id, peer);
    this.stats.follow(id);
    peer.start();
    log.info("added remote peer", { "added-peer-id": formatId(id), "added-peer-peer-urls": urls });
  }

  /**
   * Sends a keep-alive on every stream three times per read timeout, so that peers do not treat an idle stream as
   * broken.
   */
  #keepAliveLater(): void {
    this.#keepAlive = this.#parts.clock.setTimer(streamSilenceMs / 3, () => {
      for (const peer of this.#peers.values()) peer.keepAlive();
      this.#keepAliveLater();
    });
  }
}
