/**
 * The leases of one member.
 *
 * Grant, revoke, attach, detach and checkpoint are applied from log entries and do not depend on time. Their changes
 * are staged in the store together with everything else that the entry changes. Expiry times are volatile, and only the
 * leader tracks them. The lessor only reports expired leases, and their revocation goes through the log.
 *
 * Invariants: a lease never expires before its TTL is over, even across restarts and leader changes; an expired lease
 * is never renewed (etcd-io/etcd#14758, #20615), so no client holds a renewal for a lease whose revocation is in
 * progress.
 */
import { assert } from "../../lib/assert.ts";
import { keyBytes, keyString } from "../../lib/key-string.ts";
import {
  type Backend,
  buckets,
  type Clock,
  type Counter,
  type Histogram,
  type Logger,
  type Metrics,
} from "../../ports/index.ts";
import { type DueCheckpoint, ExpiryQueue } from "./expiry-queue.ts";
import { HeldKeys, type KeysOfLease } from "./held-keys.ts";
import { createLease, fullMs, type Lease } from "./lease.ts";
import { LeaseClock } from "./lease-clock.ts";
import { encodeLeaseRecord, leaseKey } from "./lease-record.ts";
import { loadLeases } from "./load-leases.ts";
import { leaseTtlMax } from "./min-ttl.ts";

/** The outcome of a grant. `ttl` is the granted TTL, raised to the minimum if necessary. */
export type GrantOutcome =
  | { readonly outcome: "granted"; readonly ttl: number }
  | { readonly outcome: "leaseExists" | "leaseTtlTooLarge" | "leaseNotFound" };

/**
 * The outcome of a lease renewal. If `withdrawCheckpoint` is true, a checkpoint with a shorter remaining TTL is applied
 * or may still commit. The caller must then respond to the client only after a checkpoint of 0 has been applied, or the
 * lease could expire early after a leader change.
 */
export type KeepAliveOutcome =
  | { readonly outcome: "renewed"; readonly ttl: number; readonly withdrawCheckpoint: boolean }
  | { readonly outcome: "leaseNotFound" | "notLeader" };

/** The remaining and the granted TTL of a lease in seconds, and its keys. */
export interface LeaseTimeToLive {
  /** The remaining TTL in seconds, rounded down. */
  readonly ttl: number;
  readonly grantedTtl: number;
  /** Attached keys, sorted; empty unless requested. */
  readonly keys: Uint8Array[];
}

/** Settings of a `Lessor`. The optional ones have defaults. */
export interface LessorOptions {
  /** Minimum TTL in seconds; see `minLeaseTtl`. */
  readonly minTtl: number;
  /** Time between checkpoints of a lease; 0 turns them off. Default 5 minutes. */
  readonly checkpointIntervalMs?: number | undefined;
  /** Maximum number of leases that expire per second after a leader change. Default 750. */
  readonly expiriesPerSecond?: number;
}

/** Dependencies and settings of a `Lessor`. */
export interface LessorParts {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly options: LessorOptions;
}

const defaultCheckpointIntervalMs = 5 * 60_000;
/** The default of `expiriesPerSecond`: three quarters of the leader's revocation rate limit. */
const defaultExpiriesPerSecond = 750;
const revokesPerCall = 500;
const checkpointsPerCall = 500;

/** The leases of one member: their replicated state and, on the leader, their expiry times. */
export class Lessor {
  /** The clock against which TTLs are measured. Callers of `expired` and `dueCheckpoints` must take `nowMs` from it. */
  readonly clock: LeaseClock;
  readonly #backend: Backend;
  readonly #options: LessorOptions;
  readonly #metrics: LeaseMetrics;
  readonly #leases = new Map<bigint, Lease>();
  /** The IDs of the leases whose remaining TTL is recorded in a checkpoint. */
  readonly #checkpointed = new Set<bigint>();
  /**
   * The last checkpoint that this member proposed for each lease, until a later checkpoint of 0 is known to be applied.
   */
  readonly #proposed = new Map<bigint, DueCheckpoint>();
  #held = new HeldKeys();
  /** The expiry and checkpoint queues. Empty unless this member is the leader. */
  readonly #queue: ExpiryQueue;
  #leading = false;

  private constructor(parts: LessorParts) {
    this.#backend = parts.backend;
    this.clock = new LeaseClock(parts.clock);
    this.#options = parts.options;
    this.#metrics = declareLeaseMetrics(parts.metrics);
    this.#queue = new ExpiryQueue(parts.options.checkpointIntervalMs ?? defaultCheckpointIntervalMs);
  }

  /**
   * Loads the leases from the backend. The attachments of keys to leases are not stored, so the caller must then call
   * `attach` for every live key with a lease. Throws `LeaseCorruptError` for a record that cannot be read.
   */
  static open(parts: LessorParts): Lessor {
    const lessor = new Lessor(parts);
    lessor.#load();
    parts.log.info("restored leases", { "lease-count": lessor.#leases.size });
    return lessor;
  }

  /**
   * Reloads all leases after a snapshot has replaced the store. The caller must then `attach` the leased keys again, as
   * after `open`.
   */
  reload(): void {
    this.demote();
    this.#leases.clear();
    this.#checkpointed.clear();
    this.#proposed.clear();
    this.#held = new HeldKeys();
    this.#load();
  }

  #load(): void {
    for (const { id, ttl, remainingTtl } of loadLeases(this.#backend)) {
      this.#leases.set(id, createLease(id, { ttl, remainingTtl }, this.minTtl));
      if (remainingTtl > 0) this.#checkpointed.add(id);
    }
  }

  /** This member's minimum TTL in seconds. It never affects what is stored, so raise a TTL before proposing it. */
  get minTtl(): number {
    return this.#options.minTtl;
  }

  /** Number of leases that exist now. */
  get size(): number {
    return this.#leases.size;
  }

  /** Returns whether a lease with this ID exists. */
  exists(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** Creates a lease. `id` must have been chosen before the entry was proposed; an ID of 0 is rejected. */
  grant(id: bigint, ttl: number): GrantOutcome {
    if (id === 0n) return { outcome: "leaseNotFound" };
    if (ttl > leaseTtlMax) return { outcome: "leaseTtlTooLarge" };
    if (this.#leases.has(id)) return { outcome: "leaseExists" };
    assert(BigInt.asIntN(64, id) === id, "a lease id is a signed 64-bit integer");

    const lease = createLease(id, { ttl, remainingTtl: 0 }, this.minTtl);
    this.#leases.set(id, lease);
    this.#store(lease);
    this.#metrics.granted.inc();
    this.#metrics.ttl.observe(lease.ttl);

    if (this.#leading) {
      const nowMs = this.clock.nowMs();
      lease.expiryMs = nowMs + fullMs(lease);
      this.#queue.add(lease, nowMs);
    }

    return { outcome: "granted", ttl: lease.ttl };
  }

  /**
   * Ends a lease and returns the keys that were attached to it, sorted; `undefined` when there is no such lease. The
   * caller deletes the keys, all in one revision.
   */
  revoke(id: bigint): Uint8Array[] | undefined {
    const keys = this.end(id)?.sort();
    for (const key of keys ?? []) this.#held.detach(key);
    return keys?.map(keyBytes);
  }

  /**
   * Like `revoke`, but returns the keys as unsorted `keyString`s and leaves them attached. Deleting each key detaches
   * it.
   */
  end(id: bigint): string[] | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;

    this.#leases.delete(id);
    this.#checkpointed.delete(id);
    this.#proposed.delete(id);
    this.#queue.remove(lease);
    this.#backend.delete(buckets.lease, leaseKey(id));
    this.#metrics.revoked.inc();
    if (lease.offered) this.#metrics.expired.inc();
    return this.#held.release(id);
  }

  /** Attaches a key to a lease, and detaches it from its previous lease. Returns false if lease `id` does not exist. */
  attach(id: bigint, key: Uint8Array): boolean {
    if (!this.#leases.has(id)) return false;
    this.#held.attach(id, keyString(key));
    return true;
  }

  /** Detaches a key from its lease, if it has one. Called when the key is deleted, or put without a lease. */
  detach(key: Uint8Array): void {
    this.#held.detach(keyString(key));
  }

  /** Returns the lease that a key is attached to. */
  leaseOf(key: Uint8Array): bigint | undefined {
    return this.#held.leaseOf(keyString(key));
  }

  /**
   * Returns every attached key with its lease, as `keyString`s and in no order. Do not change leases while iterating.
   */
  attached(): Iterable<readonly [key: string, id: bigint]> {
    return this.#held.pairs();
  }

  /** Returns the sorted keys that are attached to a lease, or an empty array if the lease is unknown. */
  keys(id: bigint): Uint8Array[] {
    return this.#held.sorted(id).map(keyBytes);
  }

  /** Like `keys`, but takes constant time: the keys are unsorted `keyString`s, and valid until the next write. */
  held(id: bigint): KeysOfLease | undefined {
    return this.#held.of(id);
  }

  /** Returns the IDs of all leases. On the leader they are sorted by expiry, earliest first. */
  leases(): bigint[] {
    const all = [...this.#leases.values()];
    if (this.#leading) all.sort((a, b) => a.expiryMs - b.expiryMs);
    return all.map((lease) => lease.id);
  }

  /**
   * Records a lease's remaining TTL for the next leader; 0 restores the full TTL. Returns false for an unknown lease.
   */
  checkpoint(id: bigint, remainingTtl: number): boolean {
    const lease = this.#leases.get(id);
    if (lease === undefined) return false;
    lease.remainingTtl = Math.max(Math.min(remainingTtl, lease.storedTtl), 0);
    if (lease.remainingTtl > 0) this.#checkpointed.add(id);
    else this.#checkpointed.delete(id);
    this.#store(lease);
    return true;
  }

  /** Returns a lease's remaining TTL; `undefined` if it is unknown or, on the leader, expired. */
  timeToLive(id: bigint, options: { keys?: boolean } = {}): LeaseTimeToLive | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    const leftMs = this.#leading ? lease.expiryMs - this.clock.nowMs() : fullMs(lease);
    if (leftMs <= 0) return undefined;
    return { ttl: Math.floor(leftMs / 1000), grantedTtl: lease.ttl, keys: options.keys === true ? this.keys(id) : [] };
  }

  /**
   * Starts every lease's countdown, when this member becomes leader. A lease gets its last checkpointed TTL or else its
   * full TTL, plus `extendMs` for the time in which it could not be renewed. A repeated call restarts the countdowns.
   * Every entry of an earlier term must be applied first, because it may withdraw a checkpoint.
   */
  promote(extendMs: number): void {
    const nowMs = this.clock.nowMs();
    this.demote();
    this.#leading = true;
    for (const lease of this.#leases.values()) lease.expiryMs = nowMs + extendMs + fullMs(lease);
    spreadExpiries(this.#leases.values(), this.#options.expiriesPerSecond ?? defaultExpiriesPerSecond);
    for (const lease of this.#leases.values()) this.#queue.add(lease, nowMs);
  }

  /**
   * On the leader, shortens the countdown of a lease that has not been granted or renewed for `elapsedMs`, but leaves
   * its holder `graceMs` to renew it. Returns whether its TTL has passed.
   */
  backdate(id: bigint, { elapsedMs, graceMs }: { readonly elapsedMs: number; readonly graceMs: number }): boolean {
    const lease = this.#leases.get(id);
    if (lease === undefined || !this.#leading) return false;

    const nowMs = this.clock.nowMs();
    const leftMs = lease.ttl * 1000 - elapsedMs;
    lease.expiryMs = Math.min(lease.expiryMs, nowMs + Math.max(leftMs, graceMs));
    this.#queue.remove(lease);
    this.#queue.add(lease, nowMs);
    return leftMs <= 0;
  }

  /** On the leader, postpones the expiry of a lease, so that it outlasts a leap of an embedded member's clock. */
  postpone(id: bigint, byMs: number): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.expiryMs += byMs;
  }

  /** Stops tracking expiry, because leadership is lost or in doubt. */
  demote(): void {
    this.#leading = false;
    this.#queue.clear();
    for (const lease of this.#leases.values()) {
      lease.expiryMs = Number.POSITIVE_INFINITY;
      lease.offered = false;
      lease.checkpoint = undefined;
    }
  }

  /**
   * On the leader, returns whether a lease exists and is never checkpointed. The renewal of such a lease cannot be
   * affected by a checkpoint that is not applied yet.
   */
  isShort(id: bigint): boolean {
    const lease = this.#leases.get(id);
    return lease !== undefined && lease.checkpoint === undefined && lease.remainingTtl === 0;
  }

  /** Renews a lease for its full TTL. */
  keepAlive(id: bigint): KeepAliveOutcome {
    if (!this.#leading) return { outcome: "notLeader" };
    const lease = this.#leases.get(id);
    const nowMs = this.clock.nowMs();
    if (lease === undefined || lease.offered || lease.expiryMs <= nowMs) return { outcome: "leaseNotFound" };
    this.#queue.renew(lease, nowMs);
    this.#metrics.renewed.inc();
    return { outcome: "renewed", ttl: lease.ttl, withdrawCheckpoint: lease.remainingTtl > 0 || this.#proposed.has(id) };
  }

  /** Records that this member proposes a checkpoint. A renewal must withdraw it even before it is applied. */
  noteProposed(checkpoint: DueCheckpoint): void {
    if (checkpoint.remainingTtl > 0) this.#proposed.set(checkpoint.id, checkpoint);
  }

  /**
   * Returns the function to call when a checkpoint of 0 that is proposed now has been applied. It withdraws only the
   * checkpoints that were proposed before it.
   */
  beginWithdrawal(id: bigint): () => void {
    const last = this.#proposed.get(id);
    return () => {
      if (this.#proposed.get(id) === last) this.#proposed.delete(id);
    };
  }

  /**
   * Returns the IDs of leases that the leader must revoke through the log. A lease that is not revoked is returned
   * again after a delay.
   */
  expired(nowMs: number, limit: number = revokesPerCall): bigint[] {
    return this.#leading ? this.#queue.expired(nowMs, limit) : [];
  }

  /**
   * Returns the lease checkpoints that are due, which the leader must propose. Returns an empty array on any other
   * member.
   */
  dueCheckpoints(nowMs: number, limit: number = checkpointsPerCall): DueCheckpoint[] {
    return this.#leading ? this.#queue.dueCheckpoints(nowMs, limit) : [];
  }

  /**
   * Returns up to `limit` checkpoints with a remaining TTL of 0, one for each lease that has a checkpoint. Applying
   * them clears those leases' checkpoints.
   */
  withdrawals(limit: number): DueCheckpoint[] {
    const due: DueCheckpoint[] = [];
    for (const id of this.#checkpointed) if (due.push({ id, remainingTtl: 0 }) === limit) break;
    return due;
  }

  #store({ id, storedTtl, remainingTtl }: Lease): void {
    this.#backend.put(buckets.lease, leaseKey(id), encodeLeaseRecord({ id, ttl: storedTtl, remainingTtl }));
  }
}

/** Time series of one member's leases. */
interface LeaseMetrics {
  readonly granted: Counter;
  readonly revoked: Counter;
  readonly renewed: Counter;
  readonly expired: Counter;
  readonly ttl: Histogram;
}

/** Histogram buckets for lease TTLs, from one second to about three months. */
const ttlBuckets = Array.from({ length: 24 }, (_, i) => 2 ** i);

/** Declares the lease metrics of one member. */
function declareLeaseMetrics(metrics: Metrics): LeaseMetrics {
  const counter = (name: string, help: string): Counter => metrics.counter({ name, help });
  return {
    granted: counter("etcd_debugging_lease_granted_total", "The total number of granted leases."),
    revoked: counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases."),
    renewed: counter("etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader."),
    expired: counter("etcd_debugging_server_lease_expired_total", "The total number of expired leases."),
    ttl: metrics.histogram({
      name: "etcd_debugging_lease_ttl_total",
      help: "Bucketed histogram of lease TTLs.",
      buckets: ttlBuckets,
    }),
  };
}

/**
 * Postpones expiries so that at most `perSecond` leases expire in each whole second. A leader change restarts every
 * countdown, so leases with the same TTL would expire together, and their revocations would crowd out other requests.
 * Postponing is safe, because a TTL is only a minimum lifetime.
 */
function spreadExpiries(leases: Iterable<Lease>, perSecond: number): void {
  const bySecond = groupBySecond(leases);
  const seconds = [...bySecond.keys()].sort((a, b) => a - b);

  const waiting: Lease[] = [];
  let taken = 0;
  let next = 0;
  for (let second = seconds[0] ?? 0; next < seconds.length || taken < waiting.length; second++) {
    if (taken === waiting.length) second = seconds[next]!;
    if (second === seconds[next]) for (const lease of bySecond.get(seconds[next++]!)!) waiting.push(lease);
    const until = Math.min(waiting.length, taken + perSecond);
    for (; taken < until; taken++) waiting[taken]!.expiryMs = Math.max(waiting[taken]!.expiryMs, second * 1000);
  }
}

function groupBySecond(leases: Iterable<Lease>): Map<number, Lease[]> {
  const bySecond = new Map<number, Lease[]>();
  for (const lease of leases) {
    const second = Math.floor(lease.expiryMs / 1000);
    const group = bySecond.get(second);
    if (group === undefined) bySecond.set(second, [lease]);
    else group.push(lease);
  }
  return bySecond;
}
