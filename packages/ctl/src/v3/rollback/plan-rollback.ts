/** Compares the keys of a prefix at two revisions, and lists the changes that lead from the present back to the past. */
import type { KeyValue } from "@etcd-ts/proto";

/** The change to one key. `current` or `target` is undefined where the key does not exist. */
export interface KeyChange {
  readonly key: Uint8Array;
  readonly current: KeyValue | undefined;
  /** The key as it is to be written. Its lease is 0 if it is restored without its expired lease. */
  readonly target: KeyValue | undefined;
}

/** The changes to make, and those that are left out. All are in key order. */
export interface RollbackPlan {
  readonly changes: KeyChange[];
  /** Left out because the key's lease no longer exists. */
  readonly expired: KeyChange[];
  /** Left out because the key is or was attached to a live lease. Its owner relies on it, as the holder of a lock does. */
  readonly leased: KeyChange[];
  /** A key that has not changed since the target revision, and yet differs from it: the two states have different histories. */
  contradiction: Uint8Array | undefined;
}

/** The two states to compare, each in key order, and the treatment of leases. */
export interface RollbackSides {
  readonly current: AsyncIterator<KeyValue, undefined>;
  readonly target: AsyncIterator<KeyValue, undefined>;
  readonly toRevision: number;
  leaseExists(id: bigint): Promise<boolean>;
  /** Whether a key whose lease no longer exists is restored without a lease. */
  readonly restoresExpired: boolean;
  /** Whether keys of live leases are changed too. */
  readonly includesLeased: boolean;
}

/** Reads both states to their end and returns the plan. Only keys that differ stay in memory. */
export async function planRollback(sides: RollbackSides): Promise<RollbackPlan> {
  const plan: RollbackPlan = { changes: [], expired: [], leased: [], contradiction: undefined };
  const leases = new Map<bigint, boolean>([[0n, true]]);
  for await (const { key, current, target } of pairsOf(sides)) {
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

/** Returns the lease that a change would take a key from, or attach it to; 0 if there is none. */
export function liveLeaseOf({ current, target }: KeyChange): bigint {
  return current?.lease || (target?.lease ?? 0n);
}

/** Merges the two states by key. */
async function* pairsOf(sides: RollbackSides): AsyncGenerator<KeyChange> {
  let target = (await sides.target.next()).value;
  let current = (await sides.current.next()).value;
  while (current !== undefined || target !== undefined) {
    const order = current === undefined ? 1 : target === undefined ? -1 : compareBytes(current.key, target.key);
    const { key } = order <= 0 ? current! : target!;
    yield { key, current: order <= 0 ? current : undefined, target: order >= 0 ? target : undefined };
    if (order <= 0) current = (await sides.current.next()).value;
    if (order >= 0) target = (await sides.target.next()).value;
  }
}

function isSame(left: KeyValue | undefined, right: KeyValue | undefined): boolean {
  if (left === undefined || right === undefined) return left === right;
  return left.lease === right.lease && compareBytes(left.value, right.value) === 0;
}

/** Copies the bytes, because a decoded key-value keeps its whole page in memory. */
function copyOf(kv: KeyValue): KeyValue {
  return { ...kv, key: Uint8Array.from(kv.key), value: Uint8Array.from(kv.value) };
}

/** Orders keys as the server does. */
export function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const length = Math.min(left.length, right.length);
  for (let i = 0; i < length; i++) if (left[i] !== right[i]) return left[i]! - right[i]!;
  return left.length - right.length;
}
