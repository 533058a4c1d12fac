/**
 * The standby mode of 0.4, for a machine whose cluster is full: it takes no part in Raft, polls the membership and the
 * leader, and detects a vacancy. It reports its state to a callback, which persists it.
 */
import { parseJson } from "../../lib/parse-json.ts";
import type { Clock, Logger, PeerClient, Timer } from "../../ports/index.ts";
import { requestPeer } from "./request-peer.ts";

/** A machine as 0.4 lists it. */
export interface ListedMachine {
  readonly name: string;
  readonly state: string;
  readonly clientURL: string;
  readonly peerURL: string;
}

/** The cluster as this machine knows it, in the form in which 0.4 wrote it to disk. */
export interface StandbyInfo {
  readonly Running: boolean;
  readonly Cluster: readonly ListedMachine[];
  /** Interval between polls of the cluster, in seconds. */
  readonly SyncInterval: number;
}

/** The dependencies of a standby machine, and its initial state. */
export interface StandByParts {
  readonly client: PeerClient;
  readonly clock: Clock;
  readonly log: Logger;
  /** This machine's own peer address. */
  readonly peerUrl: string;
  readonly info: StandbyInfo;
  /** Peer URLs to poll in addition to those of the known machines. */
  readonly peerUrls: readonly string[];
  /** Persists the state at the start and after each successful poll. The next poll waits for the returned promise. */
  keep(info: StandbyInfo): Promise<void>;
  /**
   * Called once when the cluster at these peer URLs has a vacancy, or already lists this machine. Polling then stops.
   */
  onPlace(peerUrls: readonly string[]): void;
}

const leastInterval = 1;
const machinesMax = 1_000;

export class StandBy {
  readonly #parts: StandByParts;
  #info: StandbyInfo;
  #timer: Timer | undefined;
  #stopped = false;

  constructor(parts: StandByParts) {
    this.#parts = parts;
    this.#info = parts.info;
  }

  /** Polls the cluster now and then periodically. Resolves after the first poll. */
  async start(): Promise<void> {
    await this.#parts.keep(this.#info);
    await this.#sync();
    this.#wait();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  /** The URL to which clients are redirected; undefined while no leader is known. */
  get leaderUrl(): string | undefined {
    return this.#info.Cluster.find(({ state }) => state === "leader")?.clientURL;
  }

  #wait(): void {
    if (this.#stopped) return;
    const delayMs = Math.max(this.#info.SyncInterval, leastInterval) * 1_000;
    this.#timer = this.#parts.clock.setTimer(delayMs, () => void this.#look());
  }

  async #look(): Promise<void> {
    const activeSize = await this.#sync();
    if (this.#stopped) return;
    const peerUrls = this.#info.Cluster.map(({ peerURL }) => peerURL);
    const hasPlace = activeSize !== undefined && this.leaderUrl !== undefined && activeSize > peerUrls.length;
    if (!hasPlace && !peerUrls.includes(this.#parts.peerUrl)) return this.#wait();
    this.stop();
    this.#parts.onPlace(peerUrls);
  }

  /** Polls the cluster, and returns its active size; undefined if no machine reported it. */
  async #sync(): Promise<number | undefined> {
    const { log, peerUrls, keep } = this.#parts;
    const asked = [...new Set([...this.#info.Cluster.map(({ peerURL }) => peerURL), ...peerUrls])];
    for (const url of asked) {
      const machines = machinesIn(await this.#json(url, "/v2/admin/machines"));
      const config = (await this.#json(url, "/v2/admin/config")) as { activeSize?: unknown; syncInterval?: unknown };
      if (machines === undefined || typeof config?.activeSize !== "number") continue;
      const SyncInterval = typeof config.syncInterval === "number" ? config.syncInterval : this.#info.SyncInterval;
      this.#info = { Running: true, Cluster: machines, SyncInterval };
      if (!this.#stopped) await keep(this.#info);
      return config.activeSize;
    }

    log.warn("standby sync failed: no cluster member is reachable", { peers: asked });
    return undefined;
  }

  async #json(url: string, path: string): Promise<unknown> {
    const { status, text } = await requestPeer(this.#parts.client, url, { method: "GET", path });
    return status === 200 ? parseJson(text) : undefined;
  }
}

/** Parses the machine list from a response or from disk; undefined if it is invalid. */
export function machinesIn(value: unknown): readonly ListedMachine[] | undefined {
  if (!Array.isArray(value) || value.length === 0 || value.length > machinesMax) return undefined;
  const machines = value.filter(isMachine);
  return machines.length === value.length ? machines : undefined;
}

function isMachine(value: unknown): value is ListedMachine {
  const fields = ["name", "state", "clientURL", "peerURL"] as const;
  const machine = value as Partial<Record<(typeof fields)[number], unknown>> | null;
  return typeof machine === "object" && fields.every((field) => typeof machine?.[field] === "string");
}
