/**
 * A simulated peer network in which URLs matter, unlike `MemoryNetwork`. As with the real transport, two members
 * exchange Raft messages if either can dial the other, while a request or a snapshot needs the recipient's current URL.
 */
import type { Message } from "@etcd-ts/raft";
import type {
  Clock,
  PeerIdentity,
  PeerNetwork,
  PeerReceiver,
  PeerRequest,
  PeerResponse,
  Random,
} from "@etcd-ts/server";
import { extensionKinds, type PeerRelease } from "@etcd-ts/server/testing";

const requestTimeoutMs = 5_000;

/**
 * The shared state of the simulated network: the listening processes by URL, the current partition and the packet loss
 * rate.
 */
export class AddressNetwork {
  readonly ends = new Map<string, ProcessEnd>();
  /** The URLs on one side of the network partition. All other URLs are on the other side. */
  isolated: ReadonlySet<string> = new Set();
  lossPerMille = 0;
  /** Called at each step of a join request, so that a fault can be injected there. */
  onStep: (from: ProcessEnd, to: ProcessEnd) => void = () => {};
  readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  /** Returns whether packets pass between two URLs. */
  reaches(from: string, to: string): boolean {
    return this.isolated.has(from) === this.isolated.has(to);
  }

  /** Returns whether the next packet is lost. */
  loses(): boolean {
    return this.lossPerMille > 0 && this.random.below(1_000) < this.lossPerMille;
  }
}

/**
 * One process's endpoint on the simulated network. It is the peer listener, the peer client and, after `open`, the peer
 * transport.
 */
export class ProcessEnd implements PeerNetwork {
  readonly url: string;
  self: PeerIdentity | undefined;
  /** Handles a peer request before the transport does. Returns undefined to pass the request on to the transport. */
  routes: (request: PeerRequest) => Promise<PeerResponse> | undefined = () => undefined;
  readonly #network: AddressNetwork;
  readonly #clock: Clock;
  readonly #peers = new Map<bigint, readonly string[]>();
  readonly #activeSinceMs = new Map<bigint, number>();
  #receiver: PeerReceiver | undefined;

  constructor(network: AddressNetwork, { url, clock }: { readonly url: string; readonly clock: Clock }) {
    this.url = url;
    this.#network = network;
    this.#clock = clock;
    network.ends.set(url, this);
  }

  /** Sets the member's identity, and returns this object as its peer transport. */
  open(self: PeerIdentity): PeerNetwork {
    this.self = self;
    return this;
  }

  start(receiver: PeerReceiver): void {
    this.#receiver = receiver;
  }

  send(message: Message): void {
    const to = this.#linked(message.to);
    if (to === undefined) return this.#clock.endOfTurn(() => this.#receiver?.onUnreachable(message.to));
    if (to.#receiver!.isRemoved(message.from)) return this.#clock.endOfTurn(() => this.#receiver?.onRemoved());
    if (!to.#peers.has(message.from)) to.addPeer(message.from, [this.url]);
    if (!this.#network.loses()) to.#clock.setTimer(1, () => to.#receiver?.onMessages([message]));
  }

  flush(): void {}

  async takesPairs(): Promise<boolean> {
    return true;
  }

  sendSnapshot(message: Message, content: AsyncIterable<Uint8Array>): void {
    const transfer = async () => {
      const pieces: Uint8Array[] = [];
      for await (const piece of content) pieces.push(piece.slice());
      const to = this.#dialed(message.to);
      if (to === undefined) throw new Error("the peer is unreachable");
      if (!to.#peers.has(message.from)) to.addPeer(message.from, [this.url]);
      const arriving = (async function* () {
        yield* pieces;
      })();
      await this.#inTime(to.#receiver!.onSnapshot(message, arriving));
    };
    const report = (ok: boolean) => () => this.#receiver?.onSnapshotSent(message.to, ok);
    transfer().then(report(true), report(false));
  }

  addPeer(id: bigint, urls: readonly string[]): void {
    if (id !== this.self!.memberId) this.#peers.set(id, urls);
  }

  removePeer(id: bigint): void {
    this.#peers.delete(id);
  }

  request(id: bigint, request: PeerRequest): Promise<PeerResponse> {
    return this.ask(this.#urlOf(id), request);
  }

  ask(url: string, request: PeerRequest): Promise<PeerResponse> {
    return this.#inTime(this.#exchange(url, request));
  }

  activeSinceMs(id: bigint): number | undefined {
    if (this.#linked(id) === undefined) this.#activeSinceMs.delete(id);
    else if (!this.#activeSinceMs.has(id)) this.#activeSinceMs.set(id, this.#clock.nowMs());
    return this.#activeSinceMs.get(id);
  }

  releaseOf(id: bigint): PeerRelease | undefined {
    return this.#peers.has(id) ? { version: this.self!.version, isOurs: true, extensions: extensionKinds } : undefined;
  }

  async close(): Promise<void> {
    this.#receiver = undefined;
  }

  async #exchange(url: string, request: PeerRequest): Promise<PeerResponse> {
    const network = this.#network;
    await this.#travel(url);
    const to = network.ends.get(url);
    if (to === undefined) throw new Error("connection refused");
    const early = to.routes(request);
    if (early !== undefined) network.onStep(this, to);
    const response = await (early ?? to.#receiver?.onRequest(request));
    const isSent = network.ends.get(url) === to;
    if (early !== undefined) network.onStep(this, to);
    await this.#travel(url);
    if (!isSent) throw new Error("connection reset");
    return response ?? { status: 503, headers: {}, body: new Uint8Array(0) };
  }

  /** Simulates one packet to `url`. Resolves after a delay that is sometimes long, or never if the packet is lost. */
  #travel(url: string): Promise<void> {
    const network = this.#network;
    const isSlow = network.lossPerMille > 0 && network.random.below(8) === 0;
    return new Promise((resolve) => {
      if (network.reaches(this.url, url) && !network.loses())
        this.#clock.setTimer(isSlow ? network.random.below(2_000) : 1, resolve);
    });
  }

  #inTime<Result>(work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimer(requestTimeoutMs, () => reject(new Error("request timed out")));
      work.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Returns the first of a peer's URLs at which a process listens, or else its first URL. */
  #urlOf(id: bigint): string {
    const urls = this.#peers.get(id) ?? [];
    return urls.find((url) => this.#network.ends.has(url)) ?? urls[0] ?? "";
  }

  /** Returns the process of member `id` if this process can connect to it at its known peer URL, or else undefined. */
  #dialed(id: bigint): ProcessEnd | undefined {
    const to = this.#network.ends.get(this.#urlOf(id));
    if (to === undefined || to.#receiver === undefined || this.#receiver === undefined) return undefined;
    const isWanted = to.self!.memberId === id && to.self!.clusterId === this.self!.clusterId;
    return isWanted && this.#network.reaches(this.url, to.url) ? to : undefined;
  }

  #linked(id: bigint): ProcessEnd | undefined {
    if (!this.#peers.has(id)) return undefined;
    const dials = (end: ProcessEnd) => end.self?.memberId === id && end.#dialed(this.self!.memberId) === this;
    return this.#dialed(id) ?? [...this.#network.ends.values()].find(dials);
  }
}
