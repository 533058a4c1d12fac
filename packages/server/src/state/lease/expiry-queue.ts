/**
 * The leader's queues of leases that have expired or need a checkpoint. They are volatile, and start empty with every
 * new leader.
 *
 * A renewal does not reorder a queue: the lease is rescheduled when its old due time comes. So a renewal costs a few
 * assignments for any number of leases, and a live lease is moved at most twice per TTL. Work per call is bounded.
 */
import { PlacedHeap } from "../../lib/placed-heap.ts";
import { type CheckpointItem, type DueItem, fullMs, type Lease } from "./lease.ts";

/** A lease checkpoint to propose: a lease ID and its remaining TTL. A TTL of 0 clears the lease's last checkpoint. */
export interface DueCheckpoint {
  readonly id: bigint;
  /** The remaining TTL, in seconds. */
  readonly remainingTtl: number;
}

/** The delay after which an expired lease is reported again, if its revocation has still not been applied. */
const offerAgainMs = 3000;
/**
 * Maximum number of leases examined in one call. It limits the call's duration, not how many are eventually revoked.
 */
const visitsMax = 20_000;

/** Expiry and checkpoint queues of one leader. */
export class ExpiryQueue {
  readonly #expiries = new PlacedHeap<Lease>(isDueBefore);
  readonly #checkpoints = new PlacedHeap<CheckpointItem>(isDueBefore);
  /** Leases that were renewed, and whose checkpoint must be cleared on the other members. */
  readonly #withdrawals = new Set<bigint>();
  readonly #checkpointIntervalMs: number;

  /** Creates empty queues. A `checkpointIntervalMs` of 0 disables lease checkpoints. */
  constructor(checkpointIntervalMs: number) {
    this.#checkpointIntervalMs = checkpointIntervalMs;
  }

  /** Starts tracking the expiry of a lease. Its `expiryMs` must be set. */
  add(lease: Lease, nowMs: number): void {
    schedule(this.#expiries, lease, lease.expiryMs);
    if (this.#checkpointIntervalMs === 0 || lease.ttl * 1000 <= this.#checkpointIntervalMs) return;
    lease.checkpoint = { dueMs: 0, heapPlace: -1, lease };
    schedule(this.#checkpoints, lease.checkpoint, nowMs + this.#checkpointIntervalMs);
  }

  /** Stops tracking the expiry of a lease. */
  remove(lease: Lease): void {
    this.#expiries.remove(lease);
    if (lease.checkpoint !== undefined) this.#checkpoints.remove(lease.checkpoint);
    lease.checkpoint = undefined;
    this.#withdrawals.delete(lease.id);
  }

  /** Resets an unexpired lease to its full TTL. */
  renew(lease: Lease, nowMs: number): void {
    lease.expiryMs = nowMs + lease.ttl * 1000;
    if (lease.remainingTtl > 0) this.#withdrawals.add(lease.id);
  }

  /**
   * Returns the IDs of expired leases, earliest first. A lease that is not revoked is returned again after
   * `offerAgainMs`.
   */
  expired(nowMs: number, limit: number): bigint[] {
    const ids: bigint[] = [];
    for (let visits = 0; ids.length < limit && visits < visitsMax; visits++) {
      const lease = this.#expiries.first();
      if (lease === undefined || lease.dueMs > nowMs) break;

      if (lease.expiryMs > nowMs) {
        schedule(this.#expiries, lease, lease.expiryMs);
        continue;
      }

      lease.offered = true;
      ids.push(lease.id);
      schedule(this.#expiries, lease, nowMs + offerAgainMs);
    }
    return ids;
  }

  /**
   * Returns the checkpoints to write to the log: first those that clear the checkpoint of a renewed lease, then those
   * of leases whose remaining TTL has dropped since their last checkpoint.
   */
  dueCheckpoints(nowMs: number, limit: number): DueCheckpoint[] {
    const due: DueCheckpoint[] = [];
    for (const id of this.#withdrawals) {
      if (due.length >= limit) break;
      this.#withdrawals.delete(id);
      due.push({ id, remainingTtl: 0 });
    }

    for (let visits = 0; due.length < limit && visits < visitsMax; visits++) {
      const item = this.#checkpoints.first();
      if (item === undefined || item.dueMs > nowMs) break;
      schedule(this.#checkpoints, item, nowMs + this.#checkpointIntervalMs);
      const remainingMs = item.lease.expiryMs - nowMs;
      if (remainingMs <= 0 || remainingMs >= fullMs(item.lease)) continue;
      due.push({ id: item.lease.id, remainingTtl: Math.ceil(remainingMs / 1000) });
    }

    return due;
  }

  /** Removes every lease from the queue, because the member is no longer the leader. */
  clear(): void {
    this.#expiries.clear();
    this.#checkpoints.clear();
    this.#withdrawals.clear();
  }
}

function isDueBefore(a: DueItem, b: DueItem): boolean {
  return a.dueMs < b.dueMs;
}

function schedule<T extends DueItem>(queue: PlacedHeap<T>, item: T, dueMs: number): void {
  item.dueMs = dueMs;
  queue.update(item);
}
