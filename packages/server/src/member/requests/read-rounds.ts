/**
 * Asks the consensus core for read indexes: one round for all reads of a turn, or of several, asked again while it stays unanswered,
 * because a read index may get lost with its leader.
 *
 * A round costs messages and wake-ups, whatever the number of its reads. So those that come right behind a question wait for its answer
 * before they ask; later ones do not, because members may be far apart.
 */
import { etcdError } from "@etcd-ts/proto";
import type { ReadState } from "@etcd-ts/raft";
import type { Clock } from "../../ports/index.ts";
import type { Lifetime } from "../lifetime.ts";
import type { MemberCounters } from "../member-metrics.ts";
import type { RaftDriver } from "./raft-driver.ts";
import { type ReadDone, ReadQueue } from "./read-queue.ts";

/** How long an unanswered round waits before it is asked again, as in etcd. */
const retryMs = 500;
/** Reads that come so soon after a question wait for its answer. */
const holdMsMax = 2;
/** Contexts (the nonce, then the round) are written and read here: a view of each would make V8 give its few bytes memory of their own. */
const scratch = new Uint8Array(16);
const scratchView = new DataView(scratch.buffer);

/** Collaborators of the read rounds: a clock, and the driver of the consensus core that confirms them. */
export interface ReadRoundsParts {
  readonly clock: Pick<Clock, "nowMs">;
  readonly driver: Pick<RaftDriver, "run" | "atEndOfTurn">;
  readonly lifetime: Pick<Lifetime, "isOver">;
  /** Counts rounds that got no answer in time, and those that were given up because the leader changed. */
  readonly counters: Pick<MemberCounters, "slowReadIndexes" | "readIndexesFailed">;
  /** Stands in every context, so that an answer to another member, or to this one before a restart, is not taken for ours. */
  readonly nonce: bigint;
}

/** Calls readers back once a quorum has confirmed how new their view must be, and the state is that new. */
export class ReadRounds {
  readonly #parts: ReadRoundsParts;
  readonly #queue: ReadQueue;
  #scheduled = false;
  #lastAskMs = 0;
  /** When the first of the reads came that have no round yet. */
  #collectingMs = 0;

  constructor(parts: ReadRoundsParts, options: { timeoutMs: number; countMax: number }) {
    this.#parts = parts;
    this.#queue = new ReadQueue(options);
  }

  /** Calls back when the state is at least as new as everything that was answered before this call. */
  add(done: ReadDone): void {
    if (this.#parts.lifetime.isOver) return done(etcdError("stopped"));
    if (this.#queue.full) return done(etcdError("requestTooManyRequests"));
    if (!this.#queue.collecting) this.#collectingMs = this.#parts.clock.nowMs();
    this.#queue.add(done);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#parts.driver.atEndOfTurn(() => {
      this.#scheduled = false;
      this.#begin();
    });
  }

  /** Begins a round with the reads that wait for one, unless the answer to the last one may come any moment. */
  #begin(): void {
    if (!this.#queue.collecting) return;
    const nowMs = this.#parts.clock.nowMs();
    if (this.#queue.unconfirmed !== undefined && nowMs - this.#lastAskMs < holdMsMax) return;
    this.#ask(this.#queue.startRound(this.#collectingMs), nowMs);
  }

  /** Takes the read indexes that the consensus core has confirmed. */
  confirm(states: readonly ReadState[]): void {
    for (const { context, index } of states) {
      if (context.length !== scratch.length) continue;
      scratch.set(context);
      if (scratchView.getBigUint64(0) === this.#parts.nonce) this.#queue.confirm(scratchView.getFloat64(8), index);
    }
    this.#begin();
  }

  /** Calls back the reads that waited for this applied index. */
  release(appliedIndex: number): void {
    this.#queue.release(appliedIndex);
  }

  /** Asks the core again when an answer is overdue, and fails reads that waited too long; to be called with every tick. */
  tick(): void {
    const nowMs = this.#parts.clock.nowMs();
    this.#parts.counters.slowReadIndexes.inc(this.#queue.expire(nowMs, () => etcdError("timeout")));
    this.#begin();
    const round = this.#queue.unconfirmed;
    if (round !== undefined && nowMs - this.#lastAskMs >= retryMs) this.#ask(round, nowMs);
  }

  /** Fails reads that the leader before was asked for, because it answers no more; to be called when there is a new one. */
  leaderChanged(): void {
    this.#parts.counters.readIndexesFailed.inc(this.#queue.failUnconfirmed(() => etcdError("leaderChanged")));
    this.#begin();
  }

  failAll(error: () => Error): void {
    this.#queue.failAll(error);
  }

  #ask(round: number, nowMs: number): void {
    this.#lastAskMs = nowMs;
    scratchView.setBigUint64(0, this.#parts.nonce);
    scratchView.setFloat64(8, round);
    const context = new Uint8Array(scratch);
    this.#parts.driver.run((node) => node.readIndex(context));
  }
}
