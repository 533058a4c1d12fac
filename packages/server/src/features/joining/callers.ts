/** Remembers which members dial this server. A call proves that a cluster has a member at this address, whatever `--join` lists. */
import { waitMs } from "../../lib/wait.ts";
import type { Clock, LinkHeaders } from "../../ports/index.ts";
import { decodeId, decodeUrls } from "./protocol.ts";

/** A member that has requested a Raft stream, as it describes itself. */
export interface Caller {
  readonly clusterId: string;
  readonly peerUrls: readonly string[];
}

/** The time to wait for callers. A member redials after at most 1 s, and TCP may take another second to repeat a lost SYN. */
const listenMs = 2_500;
/** How long a caller is remembered after its last call. It is long enough for the caller to reboot. */
const rememberMs = 60_000;
const callersMax = 16;

/** The recent callers of one server, from the moment that its peer port opens. */
export class Callers {
  readonly #clock: Clock;
  readonly #openedMs: number;
  /** Map from a caller's comma-separated peer URLs to its last call, with the oldest call first. */
  readonly #calls = new Map<string, Caller & { readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#openedMs = clock.nowMs();
  }

  get recent(): Caller[] {
    return [...this.#calls.values()].filter(({ atMs }) => this.#clock.nowMs() - atMs < rememberMs);
  }

  /** Whether every running member that knows this address has had time to call. */
  get hasListened(): boolean {
    return this.#clock.nowMs() >= this.#openedMs + listenMs;
  }

  /** Resolves once every running member that knows this address has had time to call. */
  listen(): Promise<void> {
    return waitMs(this.#clock, Math.max(0, this.#openedMs + listenMs - this.#clock.nowMs()));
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
