/**
 * The wait queue for locks and elections, compatible with etcd's own clients: each waiter puts a key `NAME/LEASE` and
 * waits until no key with an earlier create revision is left, or for a semaphore fewer than `maxHolders`. It then has
 * its "turn": it holds the lock or leads the election.
 * The key is attached to a lease, so a crashed holder is removed when the lease expires.
 *
 * Waiters and holders watch their own key. If it is deleted, the lease is marked as lost, which aborts the turn's
 * signal.
 */
import { decodeStrictText } from "@etcd-ts/proto";
import { borrowBytes, checkBoolean, checkCount, checkTtl, copyBytes, optionsCheck } from "../arguments/index.ts";
import {
  type Bytes,
  type Condition,
  type Entry,
  type KeySpace,
  type KeyTarget,
  type KeyValues,
  type Operation,
  op,
  type Page,
  pinned,
} from "../kv/index.ts";
import type { Lease, LeaseKeeper } from "../lease/index.ts";
import {
  Backoff,
  type Caller,
  type CallOptions,
  callUsage,
  checkCallOptions,
  Deadline,
  errorOf,
  needsReload,
  retryUnavailable,
  throwAtCaller,
} from "../rpc/index.ts";
import type { Watcher, WatchOptions } from "../watch/index.ts";
import { describeForeign, isForeign, refusePermanent } from "./foreign-keys.ts";

const ttlSecondsDefault = 10;
/** Maximum time that a failed lock or campaign attempt waits for its key to be deleted before it rejects. */
const cleanupMs = 1_000;
const checkTurnOptions = optionsCheck(
  { ttlSeconds: checkCount, maxHolders: checkTtl, excludesEtcd3: checkBoolean },
  { ttl: "use ttlSeconds", lease: "every lock and campaign gets a lease of its own" },
);

/** The client components that a wait queue uses. */
export interface QueueParts {
  readonly caller: Caller;
  readonly values: KeyValues;
  readonly keys: KeySpace;
  readonly leases: LeaseKeeper;
  watch(target: KeyTarget, options: WatchOptions): Watcher;
}

/** Options for acquiring a lock or campaigning. `timeoutMs` and `signal` cancel the wait. */
export interface TurnOptions extends CallOptions {
  /** TTL of the lease: about how long a crashed holder blocks others. Default: 10 s. */
  readonly ttlSeconds?: number;
}

/** Options for acquiring a lock. */
export interface LockOptions extends TurnOptions {
  /**
   * The number of callers that may hold the lock at once, which makes it a semaphore. All callers must pass the same
   * number. Default: 1.
   */
  readonly maxHolders?: number;
  /**
   * Whether to also hold the key that npm's `etcd3` uses for a lock of this name, so that the two locks exclude each
   * other.
   */
  readonly excludesEtcd3?: boolean;
}

/** Ownership of a lock, or leadership of an election. It is valid until its lease ends. */
export interface Turn {
  readonly lease: Lease;
  readonly key: string;
  /** The namespace that `key` is relative to. */
  readonly keys: KeySpace;
  /** Create revision of the key. It is greater than that of every earlier holder of the lock or leadership. */
  readonly revision: number;
}

/**
 * Joins the wait queue of a lock or election, and resolves when this client is first in it. If `waits` is false,
 * resolves to undefined instead of waiting.
 */
export async function takeTurn(
  parts: QueueParts,
  request: { readonly name: string; readonly value: Bytes; readonly waits: boolean; readonly options: LockOptions },
): Promise<Turn | undefined> {
  const { waits, options } = request;
  const name = checkName(request.name);
  const value = copyBytes(request.value, "value");
  const { ttlSeconds = ttlSecondsDefault, maxHolders = 1, excludesEtcd3 = false } = checkTurnOptions(options);
  if (excludesEtcd3 && maxHolders > 1) throw new TypeError("excludesEtcd3 cannot be combined with maxHolders");
  parts.caller.warnings.checkUnused(options, callUsage("a lock or campaign", checkTurnOptions.names));

  const deadline = new Deadline(parts.caller.ports.clock, checkCallOptions(options));
  let lease: Lease | undefined;
  try {
    // Only a caller that has set a timeout waits for the end of an outage that has already begun.
    const run = () => parts.leases.grantSession(ttlSeconds, "waiting", deadline.callOptions);
    lease = await (deadline.hasTimeout ? retryUnavailable(parts.caller, { run, signal: deadline.signal }) : run());
    const { signal } = lease;
    deadline.endWith(signal, () => errorOf("mutexSessionExpired", signal.reason));

    // The cluster is reachable, so make sure that no key which this client has given up is ahead in the queue.
    await parts.leases.sessions.revokeAbandoned(deadline.callOptions);

    const place = await enter(parts, { lease, name, value, maxHolders, deadline });
    if (!place.hasTurn && !waits) {
      await parts.leases.dispose(lease);
      return undefined;
    }

    const turn = { lease, key: place.key, keys: parts.keys, revision: place.revision };
    void watchOwnKey(parts, turn);
    if (!place.hasTurn) await waitForEarlier(parts, { name, turn, maxHolders, deadline });

    if (excludesEtcd3 && !(await takeEtcd3Lock(parts, { name, lease, waits, deadline }))) {
      await parts.leases.dispose(lease);
      return undefined;
    }

    if (!lease.isHeld) throw errorOf("mutexSessionExpired");
    deadline.check();
    parts.leases.sessions.set(lease, "holding");
    return turn;
  } catch (error) {
    // End the deadline first: revoking the lease aborts the lease's signal, and that abort must not replace the reason
    // for this failure.
    deadline.end();
    if (lease !== undefined) await leave(parts, lease);
    return throwAtCaller(deadline.signal.aborted ? deadline.signal.reason : error);
  } finally {
    deadline.end();
  }
}

/**
 * Validates the name of a lock or an election, and returns it as a string. Integers and UTF-8 bytes are converted to
 * text.
 */
export function checkName(name: unknown, argument = "name"): string {
  if (typeof name === "bigint" || Number.isSafeInteger(name)) return String(name);
  return decodeStrictText(borrowBytes(name, argument));
}

/**
 * Returns a transaction condition that is true only while the key of this Turn exists with its original create
 * revision.
 */
export function guardOf({ key, keys, revision }: Turn): Condition {
  return pinned({ key, createRevision: revision }, keys);
}

interface Place {
  readonly key: string;
  readonly revision: number;
  readonly hasTurn: boolean;
}

/** A caller's wait in a queue. */
interface Wait {
  readonly name: string;
  readonly maxHolders: number;
  readonly deadline: Deadline;
}

/**
 * Creates the waiter's key. The key is unique to the lease, so the request is safe to retry after an unknown outcome.
 */
async function enter(
  parts: QueueParts,
  { lease, name, value, maxHolders, deadline }: Wait & { lease: Lease; value: Uint8Array },
): Promise<Place> {
  const { values, caller } = parts;
  const key = `${name}/${lease.id.toString(16)}`;
  const first = readHolders(name, maxHolders);
  const transaction = values
    .if({ key, exists: false })
    .do(op.put(key, value, { lease }), first)
    .else(op.get(key), first);
  const done = await retryUnavailable(caller, {
    run: () => transaction.commit(deadline.callOptions),
    signal: deadline.signal,
  });
  const revision = done.succeeded ? done.revision : done.results[0]?.createRevision;
  if (revision === undefined) throw errorOf("mutexSessionExpired");

  const holders = done.results[1].entries;
  const hasTurn = holders.some(({ createRevision }) => createRevision === revision);
  if (holders[0]?.createRevision !== revision) checkHolder(parts, { name, holder: holders[0], deadline });
  return { key, revision, hasTurn };
}

function readHolders(name: string, limit: number): Operation<Page> {
  return op.getAll({ prefix: `${name}/` }, { sortBy: "createRevision", limit });
}

/** Throws if the first key of the queue has no lease, and warns if it has a lease but belongs to no waiter. */
function checkHolder(
  { caller: { warnings }, keys }: QueueParts,
  { name, holder, deadline }: { name: string; holder: Entry | undefined; deadline: Deadline },
): void {
  // The name of `etcdctl`'s lock is its client's namespace, which a message must show.
  const prefix = name === "" ? decodeStrictText(keys.prefix) : "";
  refusePermanent(prefix + name, holder && { key: prefix + holder.key, lease: holder.lease });
  if (name === "") return;

  deadline.obstacle = holder !== undefined && isForeign(name, holder) ? describeForeign(name, holder) : undefined;
  if (deadline.obstacle === undefined) return;

  if (deadline.callOptions.timeoutMs !== undefined) warnings.notice(deadline.obstacle);
  else warnings.warn(deadline.obstacle);
}

/**
 * Resolves once a single read shows both that fewer than `maxHolders` earlier keys are left in the queue and that this
 * waiter's key still exists. One of the nearest `maxHolders` must go before that, so no other deletion wakes it.
 */
async function waitForEarlier(
  parts: QueueParts,
  { name, turn, maxHolders, deadline }: Wait & { turn: Turn },
): Promise<void> {
  const { values, caller } = parts;
  const earlier = {
    sortBy: "createRevision",
    descending: true,
    limit: maxHolders,
    maxCreateRevision: turn.revision - 1,
  } as const;

  const read = values.if(guardOf(turn)).do(op.getAll({ prefix: `${name}/` }, earlier), readHolders(name, 1));
  for (;;) {
    const done = await retryUnavailable(caller, {
      run: () => read.commit(deadline.callOptions),
      signal: deadline.signal,
    });
    if (!done.succeeded) throw errorOf("mutexSessionExpired");
    const nearest = done.results[0].entries;
    if (nearest.length < maxHolders) return;

    const holder = done.results[1].entries[0]!;
    checkHolder(parts, { name, holder, deadline });

    // If a preceding key does not belong to a waiter, wait for the holder's key instead. The holder may still delete
    // that foreign key, so it is checked only once it is first in the queue.
    const awaited = nearest.map((entry) => (isForeign(name, entry) && maxHolders === 1 ? holder : entry));
    const target = maxHolders === 1 ? awaited[0]!.keyBytes : { prefix: `${name}/` };
    await waitForDelete(parts, { target, keys: awaited.map(({ key }) => key), after: done.revision, deadline });
  }
}

/**
 * Takes a lock as npm's `etcd3` does: by creating the key `name` on a lease. Resolves to false if another client holds
 * it and `waits` is false.
 */
async function takeEtcd3Lock(
  parts: QueueParts,
  { name, lease, waits, deadline }: { name: string; lease: Lease; waits: boolean; deadline: Deadline },
): Promise<boolean> {
  const take = parts.values
    .if({ key: name, exists: false })
    .do(op.put(name, "", { lease }))
    .else(op.get(name));
  for (;;) {
    const done = await retryUnavailable(parts.caller, {
      run: () => take.commit(deadline.callOptions),
      signal: deadline.signal,
    });
    // An attempt whose response was lost may have created the key.
    if (done.succeeded || done.results[0]?.lease === lease.id) {
      const revision = done.succeeded ? done.revision : done.results[0]!.createRevision;
      void watchOwnKey(parts, { lease, key: name, keys: parts.keys, revision });
      return true;
    }

    refusePermanent(name, done.results[0]);
    if (!waits) return false;
    await waitForDelete(parts, { target: name, keys: [name], after: done.revision, deadline });
  }
}

/**
 * Resolves when one of `keys`, which lie in `target`, is deleted after revision `after`, or when the watch cannot
 * resume. The caller must then read again.
 */
async function waitForDelete(
  { watch }: QueueParts,
  { target, keys, after, deadline }: { target: KeyTarget; keys: readonly string[]; after: number; deadline: Deadline },
): Promise<void> {
  const watcher = watch(target, { startRevision: after + 1, only: "delete", signal: deadline.signal });
  try {
    for await (const { key } of watcher) if (keys.includes(key)) break;
  } catch (error) {
    if (!needsReload(error)) throw error;
  } finally {
    watcher.cancel();
  }
  deadline.check();
}

/**
 * Marks the lease of a lock or leadership as lost when its key is deleted, by `Unlock`, `etcdctl del` or a revocation.
 * Runs until the lease is lost, and never rejects.
 */
async function watchOwnKey({ values, watch, caller }: QueueParts, { lease, key, revision }: Turn): Promise<void> {
  const { signal } = lease;
  const backoff = new Backoff(caller.ports.random, { minMs: 100, maxMs: 2_000 });
  let seenRevision: number | undefined = revision;
  while (!signal.aborted) {
    try {
      if (seenRevision === undefined) {
        await caller.pause(backoff.next(), signal);
        const page = await values.getAll({ from: key, to: `${key}\0` }, { keysOnly: true, signal });
        if (page.entries[0]?.createRevision !== revision) break;
        seenRevision = page.revision;
      }

      await using watcher = watch(key, { startRevision: seenRevision + 1, only: "delete", signal });
      await watcher.next();
      break;
    } catch {
      // The watch was compacted or refused, or the cluster was restored. Read the key again, and restart the watch from
      // the revision of that read.
      seenRevision = undefined;
    }
  }

  if (signal.aborted) return;
  lease.lose(errorOf("mutexSessionExpired"));
  await lease.revoke().catch(() => {});
}

/**
 * Revokes the lease so that the key does not block other waiters. If no member is reachable, that continues in the
 * background.
 */
function leave({ caller }: QueueParts, lease: Lease): Promise<void> {
  return new Promise((resolve) => {
    const timer = caller.ports.clock.setTimer(cleanupMs, resolve);
    const done = (): void => {
      timer.cancel();
      resolve();
    };
    lease.end().then(done, done);
  });
}
