/**
 * Detects that this member has committed entries and applies none, for example because its disk hangs. Such a member
 * still hears from the leader, so nothing else would notify its watchers that they are stale (etcd-io/etcd#13527).
 *
 * It counts ticks, not time: a pause of the process, after which the member catches up at once, does not count as a
 * stall.
 */
import type { Logger } from "../../ports/index.ts";

/** Reports a member whose applied index stays behind its commit index without advancing. */
export class ApplyMonitor {
  readonly #log: Logger;
  readonly #ticksMax: number;
  readonly #listeners: (() => void)[] = [];
  #appliedIndex = 0;
  #stalledTicks = 0;

  /** A stall is reported after `ticksMax` ticks without progress. */
  constructor(log: Logger, ticksMax: number) {
    this.#log = log;
    this.#ticksMax = ticksMax;
  }

  /** Whether the member is stalled. A stall ends at the first tick after an entry was applied. */
  get isStalled(): boolean {
    return this.#stalledTicks >= this.#ticksMax;
  }

  /** Registers a listener for the start of each stall. */
  onStalled(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Checks for progress. Call it on every tick, with the number of entries that are committed but not applied. */
  tick(appliedIndex: number, applyLag: number): void {
    if (applyLag <= 0 || appliedIndex !== this.#appliedIndex) {
      if (this.isStalled) this.#log.info("member applies entries again", { "applied-index": appliedIndex });
      this.#appliedIndex = appliedIndex;
      this.#stalledTicks = 0;
    } else if (++this.#stalledTicks === this.#ticksMax) {
      this.#log.warn("member cannot apply committed entries; ending its watches. Check its disk", {
        "applied-index": appliedIndex,
        "unapplied-entries": applyLag,
      });
      for (const listener of this.#listeners) listener();
    }
  }
}
