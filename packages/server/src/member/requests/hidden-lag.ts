/**
 * Measures how far a member with a hung disk is behind the cluster. Its own commit index does not show that: the leader
 * stops sending entries to a follower that acknowledges none, and its heartbeats then announce no later commit. A read
 * index does show it, and needs no disk. If the disks of a majority hang, nothing commits, and no member is behind.
 */
import type { ReadRounds } from "./read-rounds.ts";

/** Requests read indexes while a WAL write is in progress and no entry is applied. */
export class HiddenLag {
  readonly #reads: Pick<ReadRounds, "add" | "confirmedIndex">;
  readonly #intervalTicks: number;
  #appliedIndex = 0;
  #waitedTicks = 0;

  constructor(reads: Pick<ReadRounds, "add" | "confirmedIndex">, intervalTicks: number) {
    this.#reads = reads;
    this.#intervalTicks = intervalTicks;
  }

  /** Returns the number of committed entries that the member is known to lack for its disk. Call it on every tick. */
  tick(appliedIndex: number, isWritingLog: boolean): number {
    if (!isWritingLog || appliedIndex !== this.#appliedIndex) {
      this.#appliedIndex = appliedIndex;
      this.#waitedTicks = 0;
      return 0;
    }

    if (++this.#waitedTicks % this.#intervalTicks === 0) this.#reads.add(() => {});
    return Math.max(0, this.#reads.confirmedIndex - appliedIndex);
  }
}
