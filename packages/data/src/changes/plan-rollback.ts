/** Compares the keys of a prefix at two revisions, and lists the changes that restore the earlier state. */
import { compareBytes, type KeyRecord, type SortedRecords } from "../keys/index.ts";
import { type KeyChange, pairKeys } from "./pair-keys.ts";

/** The changes that a rollback makes, and the changes that it skips. Each list is in key order. */
export interface RollbackPlan {
  readonly changes: KeyChange[];
  /** The changes that are skipped because the key's lease no longer exists. */
  readonly expired: KeyChange[];
  /**
   * The changes that are skipped because the key is or was attached to a live lease. A client, such as a lock holder,
   * may rely on such a key.
   */
  readonly leased: KeyChange[];
  /**
   * A key that differs although it has not changed since the target revision, which proves that the histories differ.
   */
  contradiction: Uint8Array | undefined;
}

/** The two states to compare, each in key order, and the options that decide how keys with leases are handled. */
export interface RollbackSides {
  readonly current: SortedRecords;
  readonly target: SortedRecords;
  readonly toRevision: number;
  leaseExists(id: bigint): Promise<boolean>;
  /** Whether a key whose lease no longer exists is restored without a lease. */
  readonly restoresExpired: boolean;
  /** Whether the rollback also changes keys that are attached to live leases. */
  readonly includesLeased: boolean;
}

/** Reads both states to their end and returns the plan. Only keys that differ stay in memory. */
export async function planRollback(sides: RollbackSides): Promise<RollbackPlan> {
  const plan: RollbackPlan = { changes: [], expired: [], leased: [], contradiction: undefined };
  const leases = new Map<bigint, boolean>([[0n, true]]);
  for await (const { key, current, target } of pairKeys(sides.current, sides.target)) {
    const isUnchanged = current !== undefined && current.modRevision <= sides.toRevision;
    if (isUnchanged && (current.modRevision !== target?.modRevision || !isSame(current, target)))
      plan.contradiction ??= Uint8Array.from(key);
    if (isSame(current, target)) continue;

    const lease = target?.lease ?? 0n;
    if (!leases.has(lease)) leases.set(lease, await sides.leaseExists(lease));
    const isExpired = leases.get(lease) === false;
    const wanted = target && isExpired && sides.restoresExpired ? { ...target, lease: 0n } : target;
    if (isSame(current, wanted)) continue;

    const change = { key: Uint8Array.from(key), current: current && copyOf(current), target: wanted && copyOf(wanted) };
    if (isExpired && !sides.restoresExpired) plan.expired.push(change);
    else if (liveLeaseOf(change) !== 0n && !sides.includesLeased) plan.leased.push(change);
    else plan.changes.push(change);
  }

  return plan;
}

/**
 * Returns the ID of the key's current lease, or else of the lease that the change would attach it to; 0 if there is
 * neither.
 */
export function liveLeaseOf({ current, target }: KeyChange): bigint {
  return current?.lease || (target?.lease ?? 0n);
}

function isSame(left: KeyRecord | undefined, right: KeyRecord | undefined): boolean {
  if (left === undefined || right === undefined) return left === right;
  return left.lease === right.lease && compareBytes(left.value, right.value) === 0;
}

/**
 * Returns a record with copies of the key and value, because the decoded ones keep their whole Range response in
 * memory.
 */
function copyOf(kv: KeyRecord): KeyRecord {
  return { ...kv, key: Uint8Array.from(kv.key), value: Uint8Array.from(kv.value) };
}
