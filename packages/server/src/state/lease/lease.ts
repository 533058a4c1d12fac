/**
 * One lease in memory. The fields `id`, `ttl` and `remainingTtl` are replicated. The fields `expiryMs` and `offered`,
 * and the positions in the expiry and checkpoint queues, are volatile and meaningful only on the leader.
 */
import type { HeapItem } from "../../lib/placed-heap.ts";

/** An item that the leader examines when it is due. */
export interface DueItem extends HeapItem {
  /** When the lease is next examined, in the leader's monotonic milliseconds. */
  dueMs: number;
}

/** A lease, queued by the time of its next expiry check. Until the lease expires, that time is never after its expiry. */
export interface Lease extends DueItem {
  readonly id: bigint;
  /** Granted time to live in seconds. */
  readonly ttl: number;
  /** Seconds left at the last checkpoint, 0 without one. */
  remainingTtl: number;
  /** When the lease expires, in the leader's monotonic milliseconds; `Infinity` on every other member. */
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
export function createLease(id: bigint, { ttl, remainingTtl }: { ttl: number; remainingTtl: number }): Lease {
  return {
    dueMs: 0,
    heapPlace: -1,
    id,
    ttl,
    remainingTtl,
    expiryMs: Number.POSITIVE_INFINITY,
    offered: false,
    checkpoint: undefined,
  };
}

/** Returns a lease's initial remaining time: that of its last checkpoint, or else its full TTL. */
export function fullMs(lease: Lease): number {
  return (lease.remainingTtl > 0 ? lease.remainingTtl : lease.ttl) * 1000;
}
