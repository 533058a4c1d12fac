/**
 * Emulates the check that a 0.4 leader runs on its machines once a second. It removes an arbitrary follower while the
 * cluster exceeds `activeSize`, and any machine that has been unreachable for `removeDelay`. A removed machine that is
 * still running becomes a standby.
 */
import type { Clock, Logger, Random, Timer } from "../../ports/index.ts";
import type { ClusterMember, V2Member } from "../v2/index.ts";
import { readClusterConfig } from "./cluster-config.ts";
import { dismiss } from "./machine-changes.ts";

/** The dependencies of a `MachineMonitor`. */
export interface MachineMonitorParts {
  readonly member: V2Member;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Returns whether this member is connected to the machine with this ID. */
  isReached(id: bigint): boolean;
}

const roundMs = 1_000;

/** Removes unreachable and surplus machines between `start()` and `stop()`, while this member is the leader. */
export class MachineMonitor {
  readonly #parts: MachineMonitorParts;
  /**
   * Map from each peer's ID to the time at which it was last reachable, or else at which this leader first checked it.
   */
  readonly #reachedMs = new Map<bigint, number>();
  #timer: Timer | undefined;
  #stopped = false;

  constructor(parts: MachineMonitorParts) {
    this.#parts = parts;
  }

  start(): void {
    if (this.#stopped) return;
    this.#timer = this.#parts.clock.setTimer(roundMs, () => void this.#round().finally(() => this.start()));
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  async #round(): Promise<void> {
    const { member, clock, random, log, isReached } = this.#parts;
    if (member.leaderId() !== member.id) return this.#reachedMs.clear();

    const { activeSize, removeDelay } = readClusterConfig(member);
    const members = member.members();
    const others = members.filter(({ id }) => id !== member.id);
    for (const { id } of others) {
      if (isReached(id) || !this.#reachedMs.has(id)) this.#reachedMs.set(id, clock.nowMs());
    }
    for (const id of this.#reachedMs.keys()) {
      if (!others.some((other) => other.id === id)) this.#reachedMs.delete(id);
    }

    const isLost = ({ id }: ClusterMember) => clock.nowMs() - (this.#reachedMs.get(id) ?? 0) > removeDelay * 1_000;
    const surplus = members.length > activeSize ? others[random.below(others.length)] : undefined;
    const leaving = others.find(isLost) ?? surplus;
    if (leaving === undefined) return;

    log.info("removing a machine from the cluster", {
      name: leaving.name,
      machines: members.length,
      "active-size": activeSize,
      reason: isLost(leaving) ? "unreachable" : "the cluster exceeds its active size",
    });
    await dismiss(member, leaving);
  }
}
