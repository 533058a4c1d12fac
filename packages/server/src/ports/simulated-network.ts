/**
 * An in-memory network for any number of members, with seeded fault injection: delay (which reorders messages), loss,
 * duplication and one-way partitions. All delivery is scheduled on the clock, so the same seed gives the same run. With
 * no delay, messages arrive in order one event loop turn later. Messages are passed by reference and must not be
 * modified once sent.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import { assert } from "../lib/assert.ts";
import type { Clock } from "./clock.ts";
import type {
  PeerClient,
  PeerIdentity,
  PeerNetwork,
  PeerReceiver,
  PeerRelease,
  PeerRequest,
  PeerResponse,
} from "./peer-network.ts";
import type { Random } from "./random.ts";

/** Fault injection settings; probabilities are per thousand. They may be changed while the network is in use. */
export interface NetworkFaults {
  delayMsMin: number;
  delayMsMax: number;
  lossPerMille: number;
  duplicatePerMille: number;
}

/** The ports and settings of a `SimulatedNetwork`. */
export interface SimulatedNetworkParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly faults?: Partial<NetworkFaults>;
  /** The kinds of extension entries that every member advertises. */
  readonly extensionKinds: readonly string[];
}

/** The network that connects all members of a simulation. */
export class SimulatedNetwork {
  /** Current fault settings. Changes apply from the next message. */
  readonly faults: NetworkFaults;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #extensionKinds: readonly string[];
  readonly #ends = new Map<bigint, NetworkEnd>();
  /** Directed links that are cut. `#healedMs` records when each link was last healed. */
  readonly #cuts = new Set<string>();
  readonly #healedMs = new Map<string, number>();

  constructor(parts: SimulatedNetworkParts) {
    this.#extensionKinds = parts.extensionKinds;
    this.#clock = parts.clock;
    this.#random = parts.random;
    this.faults = { delayMsMin: 1, delayMsMax: 1, lossPerMille: 0, duplicatePerMille: 0, ...parts.faults };
  }

  /** Returns the network endpoint of a member. A restarted member replaces its previous endpoint. */
  join(self: PeerIdentity): PeerNetwork {
    const end = new NetworkEnd(this, { self, clock: this.#clock });
    this.leave(self.memberId);
    this.#ends.set(self.memberId, end);
    return end;
  }

  /** Disconnects a member that stopped without closing its endpoint. */
  leave(id: bigint): void {
    void this.#ends.get(id)?.close();
  }

  /** A `PeerClient` for processes that have not joined the cluster yet. */
  get client(): PeerClient {
    return { ask: (url, request) => this.ask(undefined, { url, request }) };
  }

  /** Blocks traffic from one member to another, in that direction only. */
  cut(from: bigint, to: bigint): void {
    this.#cuts.add(`${from} ${to}`);
  }

  /** Partitions the network so that members of different groups cannot reach each other. */
  partition(groups: readonly (readonly bigint[])[]): void {
    for (const group of groups) {
      for (const other of groups) {
        if (group === other) continue;
        for (const from of group) for (const to of other) this.cut(from, to);
      }
    }
  }

  /** Restores all links that were cut. */
  heal(): void {
    for (const direction of this.#cuts) this.#healedMs.set(direction, this.#clock.nowMs());
    this.#cuts.clear();
  }

  isCut(from: bigint, to: bigint): boolean {
    return this.#cuts.has(`${from} ${to}`);
  }

  /** Returns the time since which two members have been connected in both directions; undefined if they are not. */
  connectedSinceMs(from: bigint, to: bigint): number | undefined {
    const a = this.#ends.get(from);
    const b = this.#ends.get(to);
    if (a?.joinedMs === undefined || b?.joinedMs === undefined || this.isCut(from, to) || this.isCut(to, from))
      return undefined;
    const healed = [`${from} ${to}`, `${to} ${from}`].map((direction) => this.#healedMs.get(direction) ?? 0);
    return Math.max(a.joinedMs, b.joinedMs, ...healed);
  }

  /**
   * Delivers a message, subject to faults. Returns false if the link is cut, or if the sender was removed from the
   * cluster, in which case the sender is notified.
   */
  carry(message: Message): boolean {
    if (this.isCut(message.from, message.to)) return false;
    if (this.receiverOf(message.to)?.isRemoved(message.from) === true) {
      this.later(() => this.receiverOf(message.from)?.onRemoved());
      return false;
    }
    if (this.#draws(this.faults.lossPerMille)) return true;
    const copies = this.#draws(this.faults.duplicatePerMille) ? 2 : 1;
    for (let i = 0; i < copies; i++) this.later(() => this.#deliver(message));
    return true;
  }

  #deliver(message: Message): void {
    const end = this.#ends.get(message.to);
    end?.senders.set(message.from, this.#ends.get(message.from)?.self.advertisePeerUrls ?? []);
    end?.receiver?.onMessages([message]);
  }

  /** Delivers a request and returns its response. `from` is undefined for a member that has not joined. */
  async ask(from: bigint | undefined, question: { url: string; request: PeerRequest }): Promise<PeerResponse> {
    const end = [...this.#ends.values()].find(({ self }) => self.advertisePeerUrls.includes(question.url));
    const to = end?.self.memberId;
    const isOpen = () => to !== undefined && (from === undefined || !(this.isCut(from, to) || this.isCut(to, from)));
    await this.travel();
    const receiver = to !== undefined && isOpen() ? this.receiverOf(to) : undefined;
    if (receiver === undefined) throw new Error(`nobody answers at ${question.url}`);
    const answer = await receiver.onRequest(question.request);
    await this.travel();
    if (!isOpen()) throw new Error(`the answer of ${question.url} was lost`);
    const clusterId = end!.self.clusterId.toString(16);
    return { ...answer, headers: { "x-etcd-cluster-id": clusterId, ...answer.headers } };
  }

  /** Returns the release that member `id` runs, or last ran. */
  releaseOf(id: bigint): PeerRelease | undefined {
    const end = this.#ends.get(id);
    return (
      end && {
        version: end.self.version,
        isOurs: true,
        extensions: this.#extensionKinds,
        acceptsForwards: true,
        checksRequestIds: true,
      }
    );
  }

  /** Returns the receiver of member `id`, or undefined if that member is not running. */
  receiverOf(id: bigint): PeerReceiver | undefined {
    return this.#ends.get(id)?.receiver;
  }

  /** Returns a promise that rejects when the member stops, to abort transfers to it. */
  endOf(id: bigint): Promise<never> {
    return this.#ends.get(id)?.ended ?? Promise.reject(new Error("the member is not there"));
  }

  /** Runs a callback after one simulated network delay. */
  later(run: () => void): void {
    const { delayMsMin, delayMsMax } = this.faults;
    if (delayMsMax === 0) return this.#clock.endOfTurn(run);
    const spread = Math.floor((delayMsMax - delayMsMin) * 1_000);
    this.#clock.setTimer(delayMsMin + (spread > 0 ? this.#random.below(spread + 1) / 1_000 : 0), run);
  }

  /** Resolves after one simulated network delay. */
  travel(): Promise<void> {
    return new Promise((resolve) => this.later(resolve));
  }

  #draws(perMille: number): boolean {
    return perMille > 0 && this.#random.below(1_000) < perMille;
  }
}

class NetworkEnd implements PeerNetwork {
  readonly self: PeerIdentity;
  receiver: PeerReceiver | undefined;
  joinedMs: number | undefined;
  /**
   * URLs of the members that sent messages. As with the real transport, `request` can reach these members without
   * `addPeer`.
   */
  readonly senders = new Map<bigint, readonly string[]>();
  /** Rejects when this member stops. */
  readonly ended: Promise<never>;
  #end: (error: Error) => void = () => {};
  readonly #network: SimulatedNetwork;
  readonly #clock: Clock;
  readonly #peers = new Map<bigint, readonly string[]>();

  constructor(network: SimulatedNetwork, { self, clock }: { self: PeerIdentity; clock: Clock }) {
    this.#network = network;
    this.self = self;
    this.#clock = clock;
    this.ended = new Promise((_resolve, reject) => {
      this.#end = reject;
    });
    this.ended.catch(() => {});
  }

  start(receiver: PeerReceiver): void {
    assert(this.receiver === undefined, "the network was started before");
    this.receiver = receiver;
    this.joinedMs = this.#clock.nowMs();
  }

  send(message: Message): void {
    assert(message.type !== MessageType.snap, "snapshots are sent with their content");
    if (!this.#peers.has(message.to) || this.receiver === undefined) return;
    const isUp = this.#network.receiverOf(message.to) !== undefined;
    if (!this.#network.carry(message) || !isUp) this.#clock.endOfTurn(() => this.receiver?.onUnreachable(message.to));
  }

  flush(): void {}

  async takesPairs(): Promise<boolean> {
    return true;
  }

  sendSnapshot(message: Message, content: AsyncIterable<Uint8Array>): void {
    void this.#transfer(message, content).then(
      () => this.receiver?.onSnapshotSent(message.to, true),
      () => this.receiver?.onSnapshotSent(message.to, false),
    );
  }

  addPeer(id: bigint, urls: readonly string[]): void {
    if (id !== this.self.memberId) this.#peers.set(id, urls);
  }

  removePeer(id: bigint): void {
    this.#peers.delete(id);
    this.senders.delete(id);
  }

  async request(id: bigint, request: PeerRequest): Promise<PeerResponse> {
    const [url] = this.#peers.get(id) ?? this.senders.get(id) ?? [];
    if (url === undefined) throw new Error(`member ${id.toString(16)} is unknown`);
    return this.ask(url, request);
  }

  ask(url: string, request: PeerRequest): Promise<PeerResponse> {
    return this.#network.ask(this.self.memberId, { url, request });
  }

  activeSinceMs(id: bigint): number | undefined {
    return this.#peers.has(id) ? this.#network.connectedSinceMs(this.self.memberId, id) : undefined;
  }

  releaseOf(id: bigint): PeerRelease | undefined {
    return this.#peers.has(id) ? this.#network.releaseOf(id) : undefined;
  }

  async close(): Promise<void> {
    this.receiver = undefined;
    this.joinedMs = undefined;
    this.#end(new Error("the member ended"));
  }

  /** Transfers a snapshot chunk by chunk. Cutting the link aborts the transfer. */
  async #transfer(message: Message, content: AsyncIterable<Uint8Array>): Promise<void> {
    const network = this.#network;
    const { to, from } = message;
    const pieces = (async function* () {
      for await (const piece of content) {
        await network.travel();
        if (network.isCut(from, to)) throw new Error("the connection was cut");
        yield piece;
      }
    })();
    await network.travel();
    const receiver = this.#peers.has(to) && !network.isCut(from, to) ? network.receiverOf(to) : undefined;
    if (receiver === undefined) {
      await pieces.return(undefined);
      throw new Error("the peer cannot be reached");
    }
    await Promise.race([receiver.onSnapshot(message, pieces), network.endOf(to)]);
    await network.travel();
  }
}
