/**
 * The network between simulated members. Messages and requests may be lost or delayed, and messages may also be
 * duplicated. Each direction of a link can be cut separately. A member that is down receives nothing, and messages to
 * one process run never reach the next, except for replayed forwards and read indexes. Messages are encoded and
 * decoded, and pass the receiver's peer guards, as on real streams.
 */

import { type Message, MessageType } from "@etcd-ts/raft";
import type {
  Logger,
  PeerClient,
  PeerIdentity,
  PeerNetwork,
  PeerReceiver,
  PeerRequest,
  PeerResponse,
} from "@etcd-ts/server";
import {
  extensionKinds,
  forwardTypes,
  guardRefusal,
  isForward,
  requestHeaders,
  SeededRandom,
  WireLinks,
} from "@etcd-ts/server/testing";
import type { ProcessClock } from "../host/process-clock.ts";
import type { World } from "./world.ts";

/** The network's fault rates, in thousandths. */
export interface Weather {
  readonly lossShare: number;
  readonly duplicateShare: number;
  /** The maximum delay that is added to the normal latency. */
  readonly delayMs: number;
}

/**
 * Whether every process checks request IDs (`current`), or some run a release that does not. Their peers know that
 * (`mixed`), or mistake them for the current release (`misreported`).
 */
export type ReleaseMix = "current" | "mixed" | "misreported";

const fair: Weather = { lossShare: 0, duplicateShare: 0, delayMs: 0 };
const requestTimeoutMs = 1_000;
const chunkMs = 1;
const messageHeadBytes = 64;
/**
 * The share, in thousandths, of forwarded proposals that are delivered again later, possibly after an election or a
 * restart.
 */
const replayShare = 100;
const replayMsMax = 4_000;

/** One run of a process that uses the network. It stops sending and receiving messages once its clock is dead. */
interface NetworkedProcess {
  readonly clock: ProcessClock;
  /** The logger for errors in the process's request and snapshot handlers. */
  readonly log: Logger;
}

/** The network endpoint of one member process, from its start to its exit. */
interface Station {
  readonly index: number;
  readonly life: NetworkedProcess;
  readonly identity: PeerIdentity;
  readonly sinceMs: number;
  receiver: PeerReceiver | undefined;
  /** The host index of each known member, by member ID. */
  readonly indexes: Map<bigint, number>;
  readonly links: WireLinks;
  /** Whether the process stands in for a release that does not know request IDs. */
  readonly isOld: boolean;
  /** When this process's guards last admitted each other process. A repair of the links repeats the handshakes. */
  readonly admittedMs: Map<Station, number>;
  /** The process that the guards are examining, which does not count as connected yet. */
  examined?: Station | undefined;
}

/** The peer port of a process, which is open before its member runs. */
interface Listener {
  readonly life: NetworkedProcess;
  /** Returns undefined for a request that is meant for the member. */
  respond(request: PeerRequest): Promise<PeerResponse> | undefined;
}

/** The links between all simulated hosts. */
export class Network {
  readonly #world: World;
  readonly #random: SeededRandom;
  /** Chooses the release of each process. */
  readonly #releaseRandom: SeededRandom;
  readonly #responseTimeoutMs: number;
  readonly #stations = new Map<number, Station>();
  readonly #listeners = new Map<number, Listener>();
  readonly #cut = new Set<string>();
  /** When links were last repaired. */
  #repairedMs = 0;
  #weather = fair;
  /** The last read index that was sent to each host, with its sender and the process that it was meant for. */
  readonly #readIndexes = new Map<number, { from: Station; target: Station | undefined; message: Message }>();
  /** The time at which each directed link has sent all its queued messages. Used only with `distance`. */
  readonly #freeAtMs = new Map<string, number>();
  /** If set, every link has this latency and bandwidth, and keeps its messages in order. */
  distance: { readonly oneWayMs: number; readonly bytesPerMs: number } | undefined;
  /** Whether members forward plain proposals and send bbolt snapshots, as they do to Go members. */
  usesEtcdFormats = false;
  releases: ReleaseMix = "current";
  /** Called with each Raft message as it leaves the host with this index, whether or not it will arrive. */
  readonly sendListeners: ((index: number, message: Message) => void)[] = [];

  /** `responseTimeoutMs` limits the wait for the response to a request. */
  constructor(world: World, seed: number, responseTimeoutMs = requestTimeoutMs) {
    this.#responseTimeoutMs = responseTimeoutMs;
    this.#world = world;
    this.#random = new SeededRandom(seed);
    this.#releaseRandom = new SeededRandom(seed * 13 + 17_000_000);
  }

  /** Returns the peer URL of the host with this index. */
  static urlOf(index: number): string {
    return `http://10.0.0.${index + 1}:2380`;
  }

  /** Returns the index of the host with this peer URL. */
  static indexOf(url: string): number {
    return Number(/^http:\/\/10\.0\.0\.(\d+):/.exec(url)?.[1] ?? Number.NaN) - 1;
  }

  /** Applies the given fault rates for `forMs`. */
  change(weather: Weather, forMs: number): void {
    this.#weather = weather;
    this.#world.clock.setTimer(forMs, () => {
      this.#weather = fair;
    });
  }

  /** Cuts directed links, given as `[from, to]` host indexes, for `forMs`. */
  cut(links: readonly (readonly [number, number])[], forMs: number): void {
    const names = links.map(([from, to]) => `${from}>${to}`);
    for (const name of names) this.#cut.add(name);
    this.#world.clock.setTimer(forMs, () => {
      for (const name of names) this.#cut.delete(name);
      this.#repairedMs = this.#world.clock.nowMs();
    });
  }

  /** Repairs all links, and ends all network faults. */
  heal(): void {
    this.#cut.clear();
    this.#weather = fair;
    this.#repairedMs = this.#world.clock.nowMs();
  }

  /** Returns whether the latest process of a host checks request IDs. */
  checksRequestIds(index: number): boolean {
    return this.#stations.get(index)?.isOld !== true;
  }

  /** Returns the client for requests of a member that is not on the network yet. */
  clientOf(index: number, life: NetworkedProcess): PeerClient {
    return { ask: (url, request) => this.#ask({ index, life }, Network.indexOf(url), request) };
  }

  /** Opens the peer port of a host's process. */
  listen(index: number, listener: Listener): void {
    this.#listeners.set(index, listener);
  }

  /** Connects one run of a host's process to the network, and returns its peer transport. */
  open(index: number, life: NetworkedProcess, identity: PeerIdentity): PeerNetwork {
    const sinceMs = this.#world.clock.nowMs();
    const indexes = new Map<bigint, number>();
    const links = new WireLinks(identity.memberId);
    const isOld = this.releases !== "current" && this.#releaseRandom.below(3) === 0;
    const admittedMs = new Map<Station, number>();
    const station: Station = { index, life, identity, sinceMs, receiver: undefined, indexes, links, isOld, admittedMs };
    const likeGo = { version: identity.version, isOurs: true, extensions: extensionKinds };
    const earlier = { ...likeGo, acceptsForwards: true } as const;
    const current = { ...earlier, checksRequestIds: true } as const;
    this.#stations.set(index, station);
    return {
      start: (receiver) => {
        station.receiver = receiver;
      },
      send: (message) => this.#send(station, indexes.get(message.to), message),
      flush: () => {},
      takesPairs: async () => !this.usesEtcdFormats,
      sendSnapshot: (message, content) => void this.#sendSnapshot(station, indexes.get(message.to), message, content),
      addPeer: (id, urls) => void indexes.set(id, Network.indexOf(urls[0] ?? "")),
      removePeer: (id) => void indexes.delete(id),
      request: (id, request) => this.#ask(station, indexes.get(id), request),
      ask: (url, request) => this.#ask(station, Network.indexOf(url), request),
      activeSinceMs: (id) => this.#activeSinceMs(station, indexes.get(id)),
      releaseOf: (id) => {
        if (this.usesEtcdFormats) return likeGo;
        return this.releases === "mixed" && !this.checksRequestIds(indexes.get(id) ?? -1) ? earlier : current;
      },
      close: async () => {
        if (this.#stations.get(index) === station) this.#stations.delete(index);
      },
    };
  }

  #send(from: Station, to: number | undefined, message: Message): void {
    if (to === undefined || from.life.clock.dead) return;
    for (const listener of this.sendListeners) listener(from.index, message);

    // Never duplicate a `MsgProp`: it has no sequence number, so it would be applied twice, as in Go etcd. Real streams
    // do not duplicate.
    const mayRepeat = message.type !== MessageType.prop;
    const copies = mayRepeat && this.#happens(this.#weather.duplicateShare) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) this.#carry(from, to, message);

    if (isForward(message.type) && this.#happens(replayShare))
      this.#world.clock.setTimer(this.#random.below(replayMsMax), () => this.#carry(from, to, message));

    if (message.type === MessageType.readIndexResp)
      this.#readIndexes.set(to, { from, target: this.#stations.get(to), message });
    else if (message.type === MessageType.readIndex) this.#replayReadIndex(from);
  }

  /** Delivers a late read index that was meant for an earlier process of the host, just as `reader` waits for one. */
  #replayReadIndex(reader: Station): void {
    const last = this.#readIndexes.get(reader.index);
    if (last !== undefined && last.target !== reader && !last.from.life.clock.dead)
      this.#carry(last.from, reader.index, last.message);
  }

  /** Returns the time until a link has sent a message, after those that are queued before it. */
  #sendingMs(link: string, { entries }: Message): number {
    if (this.distance === undefined) return 0;

    const nowMs = this.#world.clock.nowMs();
    const bytes = entries.reduce((sum, { data }) => sum + data.length, messageHeadBytes);
    const freeAtMs = Math.max(nowMs, this.#freeAtMs.get(link) ?? 0) + bytes / this.distance.bytesPerMs;
    this.#freeAtMs.set(link, freeAtMs);
    return freeAtMs - nowMs;
  }

  #carry(from: Station, to: number, message: Message): void {
    const target = this.#reach(from, to);
    // Drop a message that is addressed to the host's former member, because its current member would reject it.
    if (target !== undefined && target.identity.memberId !== message.to) return;
    if (target === undefined) {
      if (this.#random.below(4) === 0) this.#later(from.life, () => from.receiver?.onUnreachable(message.to));
      if (this.#isDown(from, to) && this.#random.below(4) === 0)
        this.#later(from.life, () => from.receiver?.onGone(message.to));
      return;
    }
    if (target.isOld && message.type === forwardTypes.forwardWithIds) return;

    const carried = from.links.carry(message, target);
    this.#world.clock.setTimer(this.#sendingMs(`${from.index}>${to}`, message) + this.#delayMs(), () => {
      if (this.#stations.get(to) !== target) return;
      target.life.clock.enter(() => {
        // A stream is refused for the member that opens it. `message.from` differs if a follower relays a request.
        const isRefused = target.receiver?.isRemoved(from.identity.memberId) === true;
        if (isRefused) this.#later(from.life, () => from.receiver?.onRemoved());
        else if (this.#admits(target, from)) {
          meet(target, from);
          target.receiver?.onMessages([carried]);
        }
      });
    });
  }

  /** Returns whether a stream from `from` is open, or the guards of `target` let it open now. */
  #admits(target: Station, from: Station): boolean {
    const admittedMs = target.admittedMs.get(from);
    if (from.life.clock.dead) return admittedMs !== undefined;
    if (admittedMs !== undefined && admittedMs >= this.#repairedMs) return true;

    const headers = Object.entries(requestHeaders(from.identity)).map(([name, value]) => [name.toLowerCase(), value]);
    target.examined = from;
    const refusal = guardRefusal(Object.fromEntries(headers), target.identity);
    target.examined = undefined;

    if (refusal === undefined) target.admittedMs.set(from, this.#world.clock.nowMs());
    return refusal === undefined;
  }

  /** Returns whether a connection to the host is refused. */
  #isDown(from: { index: number }, to: number): boolean {
    return !this.#cut.has(`${from.index}>${to}`) && this.#stations.get(to)?.life.clock.dead !== false;
  }

  /**
   * Returns the endpoint that receives a message; undefined if the link is cut, the message is lost or the target is
   * down.
   */
  #reach(from: { index: number }, to: number | undefined): Station | undefined {
    if (to === undefined || !this.#passes(from.index, to)) return undefined;
    const station = this.#stations.get(to);
    return station === undefined || station.life.clock.dead ? undefined : station;
  }

  #passes(from: number, to: number): boolean {
    return !this.#cut.has(`${from}>${to}`) && !this.#happens(this.#weather.lossShare);
  }

  async #sendSnapshot(
    from: Station,
    to: number | undefined,
    message: Message,
    content: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    if (!from.life.clock.dead) for (const listener of this.sendListeners) listener(from.index, message);

    let isOver = false;
    const end = (ok: boolean) => {
      if (isOver) return;
      isOver = true;
      this.#later(from.life, () => from.receiver?.onSnapshotSent(message.to, ok));
    };
    const target = this.#reach(from, to);
    if (target?.receiver === undefined || target.identity.memberId !== message.to) return end(false);
    this.#world.clock.setTimer(10 * requestTimeoutMs, () => end(false));
    const chunks = this.#chunks(from, target, content);
    const announced = from.links.carry(message, target);
    meet(target, from);
    target.life.clock.enter(() => {
      target.receiver!.onSnapshot(announced, chunks).then(
        () => end(true),
        (error) => {
          target.life.log.warn("failed to receive a snapshot", { error });
          end(false);
        },
      );
    });
  }

  async *#chunks(from: Station, target: Station, content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const chunk of content) {
      await new Promise<void>((resolve) => target.life.clock.setTimer(chunkMs, resolve));
      const isBroken = from.life.clock.dead || this.#cut.has(`${from.index}>${target.index}`);
      if (isBroken) throw new Error("the connection was lost while a snapshot was sent");
      yield chunk;
    }
  }

  #ask(
    from: { index: number; life: NetworkedProcess },
    to: number | undefined,
    request: PeerRequest,
  ): Promise<PeerResponse> {
    return new Promise((resolve, reject) => {
      const { clock } = from.life;
      clock.setTimer(this.#responseTimeoutMs, () => reject(new Error("no answer in time")));
      const refuse = () => void clock.setTimer(chunkMs, () => reject(new Error("connection refused")));
      const listener = this.#listeners.get(to ?? -1);
      if (to === undefined || listener?.life.clock.dead !== false || !this.#passes(from.index, to)) return refuse();

      const serve = () => {
        const station = this.#stations.get(to);
        const member = station?.life === listener.life ? station : undefined;
        const responding =
          listener.respond(request) ??
          member?.receiver?.onRequest(request).then((response) => withClusterId(response, member.identity.clusterId));
        if (responding === undefined) return refuse();

        responding.then(
          (response) => {
            if (!this.#cut.has(`${to}>${from.index}`)) clock.setTimer(this.#delayMs(), () => resolve(response));
          },
          (error) => listener.life.log.warn("a peer request failed", { error }),
        );
      };
      this.#world.clock.setTimer(this.#delayMs(), () => listener.life.clock.enter(serve));
    });
  }

  #activeSinceMs(from: Station, to: number | undefined): number | undefined {
    const station = to === undefined ? undefined : this.#stations.get(to);
    if (station === undefined || station.life.clock.dead || station === from.examined) return undefined;
    if (this.#cut.has(`${from.index}>${to}`) || this.#cut.has(`${to}>${from.index}`)) return undefined;
    return Math.max(from.sinceMs, station.sinceMs, this.#repairedMs);
  }

  /** Defers a callback, so that the network never calls a member reentrantly. */
  #later(life: NetworkedProcess, run: () => void): void {
    life.clock.setTimer(0, run);
  }

  #happens(share: number): boolean {
    return share > 0 && this.#random.below(1000) < share;
  }

  #delayMs(): number {
    if (this.distance !== undefined) return this.distance.oneWayMs;

    const usual = 100 + this.#random.below(900);
    return usual / 1024 + (this.#weather.delayMs > 0 ? this.#random.below(this.#weather.delayMs) : 0);
  }
}

/** Records the sender's address in `target`, unless `target` already has an address for that member. */
function meet(target: Station, { identity, index }: Station): void {
  if (!target.indexes.has(identity.memberId)) target.indexes.set(identity.memberId, index);
}

function withClusterId(response: PeerResponse, clusterId: bigint): PeerResponse {
  return { ...response, headers: { ...response.headers, "x-etcd-cluster-id": clusterId.toString(16) } };
}

/** Returns the directed links from a host to all others, from all others to it, or both. */
export function linksOf(
  index: number,
  { hosts, direction }: { readonly hosts: number; readonly direction: "out" | "in" | "both" },
): [number, number][] {
  const links: [number, number][] = [];
  for (let other = 0; other < hosts; other++) {
    if (other !== index && direction !== "in") links.push([index, other]);
    if (other !== index && direction !== "out") links.push([other, index]);
  }
  return links;
}
