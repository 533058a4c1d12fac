/** A follower that misses writes, and then catches up at the pace that its seed has drawn. */

import { type Message, MessageType } from "@etcd-ts/raft";
import type { Machine } from "../operations/machine.ts";
import { type CatchUpWorld, cachedCountMax, stepMs } from "./catch-up-world.ts";

/** The time without progress after which a leader gives a follower up (ADR 0041). */
const patienceMs = 30_000;
/** The time between two acknowledgements of a follower that trickles. */
const tricklePeriodMs = 8_000;
const returnMsMax = 70_000;

/**
 * `return` lasts until its first acknowledgement, which may be that of a slow snapshot. In `silence`, the leader gets
 * no acknowledgement, and in `trickle` few. In `crash`, the follower is down again in place of these two.
 */
type Phase = "down" | "return" | "silence" | "trickle" | "crash" | "free";

/** Drives one follower through its phases, and checks how its leader treats it. */
export class ReturningFollower {
  readonly machine: Machine;
  readonly id: bigint;
  phase: Phase = "down";
  snapshotCount = 0;
  readonly #world: CatchUpWorld;
  readonly #lastIndex: number;
  readonly #transferMs: number;
  /** Whether its silence lasts longer than the leader waits. */
  readonly #stalls: boolean;
  readonly #crashes: boolean;
  #phaseEndMs: number;
  #givenUpMs = Number.POSITIVE_INFINITY;
  #nextAcknowledgementMs = 0;
  /** Whether it may have reached the log in memory. That ends a catch-up, and what follows is a new one. */
  #mayHaveCaughtUp = false;

  /** Stops the machine, and draws the pace of its return. */
  constructor(world: CatchUpWorld, machine: Machine) {
    this.#world = world;
    this.machine = machine;
    this.id = machine.member!.memberId;
    this.#lastIndex = machine.member!.appliedIndex;
    this.#transferMs = world.pick([0, 15_000, 50_000]);
    this.#stalls = world.oneIn(4);
    this.#crashes = world.oneIn(5);
    this.#phaseEndMs = world.clock.nowMs() + world.pick([50, 70, 130]) * stepMs;

    world.network.uploadMs.set(machine.host, this.#transferMs);
    machine.stop({ isPowerCut: world.oneIn(2) });
  }

  /** Whether the leader may keep segments for it. */
  get mayHoldSegments(): boolean {
    if (this.phase === "silence") return this.#world.clock.nowMs() < this.#givenUpMs;
    return this.phase === "return" || this.phase === "trickle";
  }

  /** Returns whether a message of this follower reaches the leader. */
  admits({ type, reject, index }: Message): boolean {
    if (type !== MessageType.appResp || reject || this.phase === "down" || this.phase === "free") return true;
    if (this.phase === "return") this.#fallSilent();

    const nowMs = this.#world.clock.nowMs();
    if (this.phase === "silence" || nowMs < this.#nextAcknowledgementMs) return false;
    this.#nextAcknowledgementMs = nowMs + tricklePeriodMs;
    this.#mayHaveCaughtUp ||= index >= this.#world.leading.appliedIndex - cachedCountMax;
    return true;
  }

  /** Checks that the snapshot which the leader begins to send is needed. */
  snapshotBegan(): void {
    const world = this.#world;
    const { name } = this.machine;

    if (this.phase === "return" && this.snapshotCount++ === 0) {
      const hasEntries = world.catchesUpFromWal && world.segmentStarts()[0]! <= this.#lastIndex;
      if (hasEntries) world.complain(`${name} gets a snapshot, although the leader's WAL has its entries`);
      return;
    }

    world.network.uploadMs.delete(this.machine.host);
    const hasFailed = this.#crashes || (this.#stalls && world.clock.nowMs() >= this.#givenUpMs - stepMs);
    const hasEnded = world.isDiskShort || hasFailed || this.#mayHaveCaughtUp;
    if (!hasEnded) world.complain(`${name} gets a snapshot, although its catch-up makes progress`);
  }

  /** Enters the next phase if that is due. */
  advance(): void {
    const world = this.#world;
    const { name } = this.machine;
    if (world.clock.nowMs() < this.#phaseEndMs) return;
    world.require(this.phase !== "return", `${name} gets neither entries nor a snapshot`);

    if (this.phase === "down") {
      this.machine.start();
      this.#enter("return", returnMsMax);
    } else if (this.phase === "silence" && this.#crashes) {
      this.machine.stop();
      this.#enter("crash", patienceMs);
    } else if (this.phase === "silence") {
      const isReported = world.leading.cluster.catchUpObstacle?.(this.id) !== undefined;
      if (!world.isDiskShort && isReported !== this.#stalls)
        world.complain(`the leader ${isReported ? "reports" : "does not report"} that ${name} has stalled`);
      this.#enter("trickle", world.pick([0, 45_000]));
    } else {
      this.machine.start();
      this.#enter("free", Number.POSITIVE_INFINITY);
    }
  }

  #fallSilent(): void {
    const world = this.#world;
    if (!world.catchesUpFromWal && this.snapshotCount === 0)
      world.complain(`${this.machine.name} gets no snapshot, although it is beyond --snapshot-catchup-entries`);

    // The installation of a snapshot may take as long as its transfer.
    const allowedMs = Math.max(patienceMs, this.snapshotCount > 0 ? this.#transferMs : 0);
    this.#givenUpMs = world.clock.nowMs() + allowedMs;
    const silenceMs = this.#stalls ? allowedMs + 25_000 : world.pick([0, allowedMs - 5_000]);
    this.#enter("silence", this.#crashes ? 0 : silenceMs);
  }

  #enter(phase: Phase, forMs: number): void {
    this.phase = phase;
    this.#phaseEndMs = this.#world.clock.nowMs() + forMs;
    this.#world.note(`${this.machine.name} enters the phase "${phase}"`, { forMs });
  }
}
