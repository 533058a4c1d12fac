/**
 * Keeps an automatic defragmentation from raising the NOSPACE alarm. Compaction waits for a defragmentation, so history
 * accumulates meanwhile. While a compaction is delayed or catching up, the store's growth since the defragmentation
 * began does not count against the quota.
 *
 * Bounds: the exempt growth is at most the size of the quota, and the exemption ends at most `catchUpMsMax` after the
 * defragmentation.
 */
import type { Clock } from "../../ports/index.ts";
import type { QuotaUsage } from "../requests/quota-usage.ts";

const catchUpMsMax = 60_000;

/** The quota, its usage, and the state of compaction. */
export interface CompactionGraceParts {
  readonly clock: Pick<Clock, "nowMs">;
  readonly quotaBytes: number | undefined;
  readonly usage: QuotaUsage;
  isCompacting(): boolean;
}

/** Exempts from the quota the growth of the store while a defragmentation delays compaction. */
export class CompactionGrace {
  readonly #parts: CompactionGraceParts;

  constructor(parts: CompactionGraceParts) {
    this.#parts = parts;
  }

  /** Runs a defragmentation, and exempts the growth that it causes from the quota. */
  async during(defragment: () => Promise<void>): Promise<void> {
    const { clock, usage, isCompacting, quotaBytes = 0 } = this.#parts;
    usage.discount = undefined;
    const startBytes = usage.bytes;
    let endedMs: number | undefined;

    usage.discount = (bytes) => {
      const isLate = endedMs !== undefined && clock.nowMs() - endedMs >= catchUpMsMax;
      if (isCompacting() && !isLate) return Math.min(bytes, Math.max(startBytes, bytes - quotaBytes));
      if (endedMs !== undefined) usage.discount = undefined;
      return bytes;
    };

    try {
      await defragment();
    } finally {
      endedMs = clock.nowMs();
    }
  }
}
