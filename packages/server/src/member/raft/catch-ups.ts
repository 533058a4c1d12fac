/**
 * Tracks the peers that catch up from a snapshot, so that the leader keeps the entries that follow it. Installing a
 * large snapshot takes tens of seconds. If the log were compacted as soon as the transfer ended, a peer of a busy
 * cluster would need one snapshot after another.
 *
 * Bound: after its transfer, a peer gets as much time as the transfer took, and at least `graceMsMin`.
 * Under a memory limit, `log-trimmer.ts` also bounds the size of the entries that are kept.
 */
import type { Clock } from "../../ports/index.ts";

/**
 * Minimum time that a peer gets to catch up after a snapshot transfer. It matches etcd's `releaseDelayAfterSnapshot`.
 */
const graceMsMin = 30_000;

/** Dependencies of `CatchUps`: a clock and the state of each peer. */
export interface CatchUpsParts {
  readonly clock: Clock;
  isSendingTo(id: bigint): boolean;
  /** Returns whether this member leads, and the peer lacks more entries than a compaction of the log would keep. */
  isFarBehind(id: bigint): boolean;
}

/**
 * Tracks the peers that are receiving a snapshot or catching up after one, for which the in-memory log keeps more
 * entries.
 */
export class CatchUps {
  readonly #parts: CatchUpsParts;
  readonly #transfers = new Map<bigint, { readonly beganMs: number; endedMs: number }>();

  constructor(parts: CatchUpsParts) {
    this.#parts = parts;
  }

  /** Whether any peer is catching up, as of the last tick. */
  get needsLog(): boolean {
    return this.#transfers.size > 0;
  }

  /** Records that a snapshot is about to be sent to a peer. */
  began(id: bigint): void {
    const nowMs = this.#parts.clock.nowMs();
    this.#transfers.set(id, { beganMs: nowMs, endedMs: nowMs });
  }

  /** Forgets the peers that have caught up or run out of time. Call it on every tick. */
  tick(): void {
    const { clock, isSendingTo, isFarBehind } = this.#parts;
    for (const [id, transfer] of this.#transfers) {
      const graceMs = Math.max(graceMsMin, transfer.endedMs - transfer.beganMs);
      if (isSendingTo(id)) transfer.endedMs = clock.nowMs();
      else if (!isFarBehind(id) || clock.nowMs() - transfer.endedMs > graceMs) this.#transfers.delete(id);
    }
  }
}
