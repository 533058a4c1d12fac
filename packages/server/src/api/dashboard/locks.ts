/**
 * Finds locks and elections by the form of their keys. In all etcd clients, a holder or waiter has a key made of the
 * lock's name, a slash and its lease ID in hexadecimal. The oldest key holds the lock.
 *
 * Clients wait for every older key under the lock's prefix, whatever its form, so an unrelated key, such as application
 * data, can block a lock.
 */

import { prefixEnd } from "@etcd-ts/proto";
import type { FullMember } from "../../features/index.ts";
import { keyBytes, keyString } from "../../lib/key-string.ts";

/**
 * Maximum number of leased keys that are examined to find locks. If a cluster has more leased keys, the dashboard shows
 * only some of its locks.
 */
const keysMax = 50_000;

/**
 * Maximum number of keys examined when searching for keys that block a lock without being lock keys: per lock, and in
 * total.
 */
const searchedPerLockMax = 5_000;
const searchedMax = 20_000;

/** Maximum number of locks that the dashboard shows. */
export const locksMax = 200;

/** A key in the queue of a lock. */
export interface QueuedKey {
  readonly key: Uint8Array;
  readonly lease: bigint;
  readonly createRevision: number;
  readonly isForeign?: true;
}

/** A lock's name and its queue of keys. The first key in the queue holds the lock. */
export interface Lock {
  readonly name: Uint8Array;
  readonly queue: readonly QueuedKey[];
}

/** Returns the currently held locks, those with the most waiters first. */
export function locksOf(member: FullMember): Lock[] {
  let budget = searchedMax;

  return queuesOf(member).map((lock) => {
    const start = keyBytes(`${keyString(lock.name)}/`);
    const count = member.store.countKeys({ start, end: prefixEnd(start) });
    if (count === lock.queue.length) return lock;

    const searchedCount = Math.min(count, searchedPerLockMax, budget);
    budget -= searchedCount;
    return withForeignHolder(member, { lock, start, searchedCount });
  });
}

/**
 * Searches the first `searchedCount` keys under the lock's prefix. If the oldest is older than every key in the queue,
 * returns the lock with that key (application data, for example) as its holder. Otherwise returns the lock unchanged.
 */
function withForeignHolder(
  { lessor, store }: FullMember,
  { lock, start, searchedCount }: { lock: Lock; start: Uint8Array; searchedCount: number },
): Lock {
  const interval = { start, end: prefixEnd(start) };
  let holder = lock.queue[0]!;

  for (let index = 0; index < searchedCount; index++) {
    const key = store.keyAt(interval, index);
    if (key === undefined) break;

    const createRevision = store.newest(key)?.createRevision;
    if (createRevision === undefined || createRevision >= holder.createRevision) continue;
    holder = { key, lease: lessor.leaseOf(key) ?? 0n, createRevision, isForeign: true };
  }

  return holder.isForeign === true ? { ...lock, queue: [holder, ...lock.queue] } : lock;
}

function queuesOf({ lessor, store }: FullMember): Lock[] {
  const queues = new Map<string, QueuedKey[]>();
  let looked = 0;
  for (const [text, lease] of lessor.attached()) {
    if (++looked > keysMax) break;
    const end = `/${BigInt.asUintN(64, lease).toString(16)}`;
    if (!text.endsWith(end)) continue;
    const key = keyBytes(text);
    const createRevision = store.newest(key)?.createRevision;
    if (createRevision === undefined) continue;
    const name = text.slice(0, -end.length);
    const queue = queues.get(name);
    if (queue === undefined) queues.set(name, [{ key, lease, createRevision }]);
    else queue.push({ key, lease, createRevision });
  }
  return [...queues]
    .sort(([left, one], [right, other]) => other.length - one.length || (left < right ? -1 : 1))
    .map(([name, queue]) => ({
      name: keyBytes(name),
      queue: queue.sort((one, other) => one.createRevision - other.createRevision),
    }));
}
