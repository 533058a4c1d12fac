/**
 * One lease in memory. The fields `id`, `storedTtl` and `remainingTtl` are replicated. The fields `expiryMs` and
 * `offered`, and the positions in the expiry and checkpoint queues, are volatile and meaningful only on the leader.
 */
import type { HeapItem } from "../../lib/placed-heap.ts";

/** An item in one of the leader's lease queues, which is examined at its due time. */
export interface DueItem extends HeapItem {
  /** The time at which the lease is next examined, in milliseconds on the leader's lease clock. */
  dueMs: number;
}

/**
 * The state of a lease. Leases are queued by the time of their next expiry check, which for a live lease is never later
 * than `expiryMs`.
 */
export interface Lease extends DueItem {
  readonly id: bigint;
  /** The time to live in seconds, as the log states it. */
  readonly storedTtl: number;
  /** The time to live that this member enforces: `storedTtl`, raised to the member's minimum. */
  readonly ttl: number;
  /** The remaining TTL in seconds at the last lease checkpoint, or 0 if there is no checkpoint. */
  remainingTtl: number;
  /**
   * The time at which the lease expires, in milliseconds on the leader's lease clock; `Infinity` on every other member.
   */
  expiryMs: number;
  /** Whether the lease was reported as expired, for revocation. It must not be renewed after that. */
  offered: boolean;
  /** The lease's item in the leader's checkpoint queue, if its TTL is long enough to need checkpoints. */
  checkpoint: CheckpointItem | undefined;
}

/** A lease's place in the queue of checkpoints. */
export interface CheckpointItem extends DueItem {
  readonly lease: Lease;
}

/** Creates a lease as it was granted or loaded, before a leader has set its expiry time. */
export function createLease(
  id: bigint,
  { ttl, remainingTtl }: { ttl: number; remainingTtl: number },
  minTtl = 0,
): Lease {
  return {
    dueMs: 0,
    heapPlace: -1,
    id,
    storedTtl: ttl,
    ttl: Math.max(ttl, minTtl),
    remainingTtl,
    expiryMs: Number.POSITIVE_INFINITY,
    offered: false,
    checkpoint: undefined,
  };
}

/**
 * Returns the time in milliseconds from which a lease's countdown starts: the remaining TTL of its last checkpoint, or
 * else its full TTL.
 */
export function fullMs(lease: Lease): number {
  return (lease.remainingTtl > 0 ? lease.remainingTtl : lease.ttl) * 1000;
}
