/**
 * Remembers which members have connected to this server's peer port. Such a connection proves that some cluster has a
 * member at this address, whatever `--join` lists.
 */
import { waitMs } from "../../../lib/wait.ts";
import type { Clock, LinkHeaders } from "../../../ports/index.ts";
import { decodeId, decodeUrls } from "./protocol.ts";
import { firstUrlsOf } from "./survey.ts";

/** A member that has requested a Raft stream, as it describes itself. */
export interface Caller {
  readonly clusterId: string;
  readonly peerUrls: readonly string[];
}

/**
 * How long to wait for the members of an existing cluster to connect to this one. A member redials after at most 1 s,
 * and TCP may take another second to repeat a lost SYN.
 */
const listenMs = 2_500;
/** How long a caller is remembered after its last call. It is long enough for the caller to reboot. */
const rememberMs = 60_000;
const callersMax = 16;

/** Tracks the members that have recently connected to this server, from the moment that its peer port opens. */
export class Callers {
  readonly #clock: Clock;
  /** The time by which every running member that knows this address has connected. */
  readonly #listenedMs: number;
  /** Map from a caller's comma-separated peer URLs to its last connection attempt, oldest first. */
  readonly #calls = new Map<string, Caller & { readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#listenedMs = clock.nowMs() + listenMs;
  }

  get recent(): Caller[] {
    return [...this.#calls.values()].filter(({ atMs }) => this.#clock.nowMs() - atMs < rememberMs);
  }

  /**
   * Whether the peer port has been open for `listenMs`, so that every running member that knows this address has had
   * time to connect.
   */
  get hasListened(): boolean {
    return this.#clock.nowMs() >= this.#listenedMs;
  }

  /**
   * Resolves once the peer port has been open for `listenMs`, so that every running member that knows this address has
   * had time to connect.
   */
  listen(): Promise<void> {
    return waitMs(this.#clock, Math.max(0, this.#listenedMs - this.#clock.nowMs()));
  }

  /** Returns a URL of each recent caller that belongs to none of these clusters. */
  urlsOutside(clusterIds: readonly string[]): string[] {
    return firstUrlsOf(this.recent.filter(({ clusterId }) => !clusterIds.includes(clusterId)));
  }

  /** Records the sender of a stream request. Malformed headers are ignored. */
  heard(headers: LinkHeaders): void {
    const clusterId = decodeId(headers["x-etcd-cluster-id"]);
    const peerUrls = decodeUrls(headers["x-peerurls"]?.split(","));
    if (clusterId === undefined || peerUrls === undefined) return;

    const key = peerUrls.join(",");
    this.#calls.delete(key);
    this.#calls.set(key, { clusterId, peerUrls, atMs: this.#clock.nowMs() });
    for (const oldest of [...this.#calls.keys()].slice(0, -callersMax)) this.#calls.delete(oldest);
  }
}
