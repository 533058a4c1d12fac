/**
 * Predicts how many free pages the store will use again before the next compaction, so that a defragmentation would
 * return them in vain. The prediction is the growth that at least two of the recent intervals between compactions have
 * had, beyond the change of the current keys. So neither a single burst of writes counts, nor data that is loaded and
 * deleted again.
 */
import type { Clock } from "../../ports/index.ts";

const intervalsMax = 6;
/** The factor by which partly filled pages and tombstones may enlarge the records of keys that come and go. */
const pageOverhead = 2;
/** The longest wait for the next compaction. Periodic compaction runs at least hourly. */
const waitMsMax = 2 * 3_600_000;

interface Interval {
  readonly compactRevision: number;
  readonly startMs: number;
  lowestBytes: number;
  growthBytes: number;
  /** The extremes of the size of the current keys. */
  leastCurrentBytes: number;
  mostCurrentBytes: number;
}

/** The bytes that a store uses, and an estimate of those of its current keys. */
interface Use {
  readonly usedBytes: number;
  readonly currentBytes: number;
}

/** Tracks how much the store grows between compactions. */
export class PageReuse {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #past: { readonly growthBytes: number; readonly durationMs: number }[] = [];
  #current: Interval | undefined;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  /** Records the sizes of the store. Call it after writes, and regularly without them. */
  observe({ usedBytes, currentBytes }: Use, compactRevision: number): void {
    const last = this.#current;
    if (last?.compactRevision === compactRevision) {
      last.lowestBytes = Math.min(last.lowestBytes, usedBytes);
      last.growthBytes = Math.max(last.growthBytes, usedBytes - last.lowestBytes);
      last.leastCurrentBytes = Math.min(last.leastCurrentBytes, currentBytes);
      last.mostCurrentBytes = Math.max(last.mostCurrentBytes, currentBytes);
      return;
    }

    const startMs = this.#clock.nowMs();
    if (last !== undefined) {
      const changeBytes = pageOverhead * (last.mostCurrentBytes - last.leastCurrentBytes);
      this.#past.push({ growthBytes: Math.max(0, last.growthBytes - changeBytes), durationMs: startMs - last.startMs });
      if (this.#past.length > intervalsMax) this.#past.shift();
    }

    const sizes = { lowestBytes: usedBytes, leastCurrentBytes: currentBytes, mostCurrentBytes: currentBytes };
    this.#current = { compactRevision, startMs, growthBytes: 0, ...sizes };
  }

  /** The growth to expect in one interval; 0 once the next compaction is long overdue. */
  get expectedBytes(): number {
    if (this.#current === undefined || this.#past.length < 2) return 0;

    const waitMs = Math.min(waitMsMax, 2 * Math.max(...this.#past.map(({ durationMs }) => durationMs)));
    if (this.#clock.nowMs() > this.#current.startMs + waitMs) return 0;
    return this.#past.map(({ growthBytes }) => growthBytes).sort((a, b) => b - a)[1]!;
  }
}
