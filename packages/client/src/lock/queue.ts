/**
 * The queue behind locks and elections, the same that etcd's own tools use: everybody who wants a turn puts a key `NAME/LEASE` and waits
 * until no key of an earlier revision is left. A turn ends with its lease, so a holder that dies makes room.
 *
 * Waiters and holders watch their own key. When it is deleted they lose their lease, whose signal is the signal of the turn.
 */
import { borrowBytes, checkCount, copyBytes, optionsCheck } from "../arguments/index.ts";
import { type Condition, type KeyTarget, type KeyValues, op } from "../kv/index.ts";
import type { Lease, LeaseKeeper } from "../lease/index.ts";
import { Backoff, type Caller, type CallOptions, checkCallOptions, EtcdError } from "../rpc/index.ts";
import type { Watcher, WatchOptions } from "../watch/index.ts";
import { errorOf, Patience } from "./patience.ts";
import { retryUnavailable } from "./retry-unavailable.ts";

const ttlSecondsDefault = 10;
/** How long a failed wait delays its error so that its key is gone by then. */
const cleanupMs = 1_000;
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const checkTurnOptions = optionsCheck(
  { ttlSeconds: checkCount },
  { ttl: "use ttlSeconds", lease: "every lock and campaign gets a lease of its own" },
);

/** Parts of a client that queues are made of. */
export interface QueueParts {
  readonly caller: Caller;
  readonly values: KeyValues;
  readonly leases: LeaseKeeper;
  watch(target: KeyTarget, options: WatchOptions): Watcher;
}

/** How to wait for a turn; `timeoutMs` and `signal` end the wait. */
export interface TurnOptions extends CallOptions {
  /** How long others wait for a holder that has died; 10 s. */
  readonly ttlSeconds?: number;
}

/** A turn that has come. It lasts until its lease ends. */
export interface Turn {
  readonly lease: Lease;
  readonly key: string;
  /** Revision in which the key was put: larger than that of every turn before. */
  readonly revision: number;
}

/** Queues up and resolves when it is our turn; `undefined` when somebody else has it and `waits` is false. */
export async function takeTurn(
  parts: QueueParts,
  request: { readonly name: string; readonly value: string; readonly waits: boolean; readonly options: TurnOptions },
): Promise<Turn | undefined> {
  const { waits, options } = request;
  const name = checkName(request.name);
  const value = copyBytes(request.value, "value");
  const { ttlSeconds = ttlSecondsDefault } = checkTurnOptions(options);
  const patience = new Patience(parts.caller.ports.clock, checkCallOptions(options));
  let lease: Lease | undefined;
  try {
    lease = await parts.leases.grant(ttlSeconds, patience.callOptions);
    patience.endWith(lease.signal, () => errorOf("mutexSessionExpired"));
    const place = await enter(parts, { lease, name, value, patience });
    if (!place.isFirst && !waits) {
      await lease.revoke();
      return undefined;
    }
    const turn = { lease, key: place.key, revision: place.revision };
    void watchOwnKey(parts, turn);
    if (!place.isFirst) await waitForEarlier(parts, { name, turn, patience });
    if (!lease.isHeld) throw errorOf("mutexSessionExpired");
    patience.check();
    return turn;
  } catch (error) {
    // Revoking aborts the lease's signal, which must not replace the reason for this failure.
    patience.end();
    if (lease !== undefined) await leave(parts, lease);
    patience.check();
    throw error;
  } finally {
    patience.end();
  }
}

/** Checks the name of a lock or an election. Integers and UTF-8 bytes are accepted as their text. */
export function checkName(name: unknown): string {
  if (typeof name === "bigint" || Number.isSafeInteger(name)) return String(name);
  return utf8.decode(borrowBytes(name, "name"));
}

/** Returns what is true as long as the turn lasts, for transactions that must not happen later. */
export function guardOf({ key, revision }: Turn): Condition {
  return { key, createRevision: revision };
}

interface Place {
  readonly key: string;
  readonly revision: number;
  readonly isFirst: boolean;
}

/** Puts our key. The key is ours alone, so this may be done again when nobody knows whether it was done. */
async function enter(
  { values, caller }: QueueParts,
  { lease, name, value, patience }: { lease: Lease; name: string; value: Uint8Array; patience: Patience },
): Promise<Place> {
  const key = `${name}/${lease.id.toString(16)}`;
  const first = op.getAll({ prefix: `${name}/` }, { sortBy: "createRevision", limit: 1 });
  const transaction = values
    .if({ key, exists: false })
    .do(op.put(key, value, { lease }), first)
    .else(op.get(key), first);
  const done = await retryUnavailable(caller, {
    run: () => transaction.commit(patience.callOptions),
    signal: patience.signal,
  });
  const revision = done.succeeded ? done.revision : done.results[0]?.createRevision;
  if (revision === undefined) throw errorOf("mutexSessionExpired");
  return { key, revision, isFirst: done.results[1].entries[0]?.createRevision === revision };
}

/** Resolves when no earlier key is left, in a revision in which our own key still exists. */
async function waitForEarlier(
  { values, watch, caller }: QueueParts,
  { name, turn, patience }: { name: string; turn: Turn; patience: Patience },
): Promise<void> {
  const earlier = {
    sortBy: "createRevision",
    descending: true,
    limit: 1,
    maxCreateRevision: turn.revision - 1,
  } as const;
  const read = values.if(guardOf(turn)).do(op.getAll({ prefix: `${name}/` }, earlier));
  for (;;) {
    const done = await retryUnavailable(caller, {
      run: () => read.commit(patience.callOptions),
      signal: patience.signal,
    });
    if (!done.succeeded) throw errorOf("mutexSessionExpired");
    const last = done.results[0].entries[0];
    if (last === undefined) return;
    const watcher = watch(last.keyBytes, { startRevision: done.revision + 1, only: "delete", signal: patience.signal });
    try {
      await watcher.next();
    } catch (error) {
      // What happened since was compacted: look again.
      if (!(error instanceof EtcdError && error.code === "compacted")) throw error;
    } finally {
      watcher.cancel();
    }
    patience.check();
  }
}

/** Ends a turn when its key is deleted, by `Unlock`, `etcdctl del` or a revocation. Runs until the lease is lost, and never rejects. */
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
      // The watch was compacted or refused: read the key, and watch again from there.
      seenRevision = undefined;
    }
  }
  if (signal.aborted) return;
  lease.lose(errorOf("mutexSessionExpired"));
  await lease.revoke().catch(() => {});
}

/** Removes our key, which would make others wait. If no member can be reached, it expires with the lease. */
function leave({ caller }: QueueParts, lease: Lease): Promise<void> {
  return new Promise((resolve) => {
    const timer = caller.ports.clock.setTimer(cleanupMs, resolve);
    const done = (): void => {
      timer.cancel();
      resolve();
    };
    lease.revoke().then(done, done);
  });
}
