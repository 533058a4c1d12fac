/**
 * `-discovery URL` before 2.0, without a fixed cluster size. Each machine registers its peer URL below a key of a v2
 * key space, with a TTL of one week. The machine that creates the hidden key `_state` bootstraps the cluster; the
 * others join through the registered peers.
 */
import type { Clock, Logger, Timer, WebClient } from "../../ports/index.ts";
import { V2Service } from "./v2-service.ts";

/** Dependencies of discovery: the service's HTTP client, and a clock for renewals. */
export interface LegacyDiscoveryPorts {
  readonly web: WebClient;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A machine and the discovery service at which it registers. */
export interface DiscoveredMachine {
  readonly url: string;
  readonly name: string;
  readonly peerUrl: string;
}

const ttlSeconds = 604_800;
const renewalMs = (ttlSeconds / 8) * 1_000;

/** A machine's registration at the discovery service, renewed while the machine runs. */
export class LegacyDiscovery {
  readonly #ports: LegacyDiscoveryPorts;
  readonly #machine: DiscoveredMachine;
  readonly #service: V2Service;
  #timer: Timer | undefined;
  #isOver = false;

  /** Throws a one-line error if the service URL is invalid. */
  constructor(ports: LegacyDiscoveryPorts, machine: DiscoveredMachine) {
    this.#ports = ports;
    this.#machine = machine;
    this.#service = new V2Service(ports.web, machine.url);
  }

  /**
   * Returns the peers to join, or none if this machine must bootstrap the cluster. Rejects with a one-line message if
   * discovery fails.
   */
  async peers(): Promise<readonly string[]> {
    const { name } = this.#machine;
    await this.#write();
    if (await this.#service.create("_state", "started")) return [];
    const { entries } = await this.#service.entries();
    const others = entries.filter((entry) => entry.name !== name && entry.name !== "_state");
    if (others.length > 0) return others.map(({ value }) => value);
    throw new Error("Discovery found an initialized cluster but no reachable peers are registered.");
  }

  /** Schedules the next renewal. A renewal that fails is retried at the next interval. */
  keep(): void {
    this.#timer?.cancel();
    if (this.#isOver) return;
    this.#timer = this.#ports.clock.setTimer(renewalMs, () => void this.renew());
  }

  /** Writes the registration and schedules its renewal. Never rejects. */
  async renew(): Promise<void> {
    try {
      await this.#write();
    } catch (error) {
      this.#ports.log.warn("cannot renew the entry at the discovery service", { error: (error as Error).message });
    }
    this.keep();
  }

  /** Stops renewing the registration, which then expires with its TTL. */
  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  #write(): Promise<void> {
    const { name, peerUrl } = this.#machine;
    return this.#service.set(name, { value: peerUrl, ttlSeconds });
  }
}
