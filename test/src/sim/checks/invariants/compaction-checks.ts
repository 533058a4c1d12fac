/**
 * Checks a store's records during and after each compaction. Clients cannot see a compaction that was never resumed,
 * and a record that was deleted too early or wrongly only after a restart, or once it has left every cache.
 */
import { KeyValue } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import { buckets, decodeRevisionKey, isFailure } from "@etcd-ts/server/testing";
import type { Complain } from "../bugs.ts";

interface StoredChange {
  readonly key: string;
  readonly main: number;
  readonly sub: number;
  readonly tombstone: boolean;
}

/** Checks the store now, after each commit of a compaction, and after the first commit that follows it. */
export function checkCompactions(member: Member, complain: Complain): void {
  const { store, events, options } = member;
  let checkedRevision = 0;
  let before = { compactRevision: 0, changes: [] as readonly StoredChange[] };

  // A compaction deletes nothing in the turn that applies its entry.
  events.entriesApplied.subscribe(() => {
    const { compactRevision } = store;
    if (compactRevision !== before.compactRevision) before = { compactRevision, changes: changesIn(member) };
  });

  const check = () => {
    const { compactRevision, isCompacting, isWriteSuspended, keyCount } = store;
    if (compactRevision === checkedRevision || isWriteSuspended || member.stopping) return;
    if (!isCompacting) checkedRevision = compactRevision;

    const changes = changesIn(member);
    const earlier = before.compactRevision === compactRevision ? before.changes : [];
    const fault =
      miscount(changes, keyCount) ??
      lostChange(changes, keptOf(earlier, compactRevision)) ??
      (isCompacting ? undefined : leftover(changes, compactRevision));
    if (fault !== undefined) complain(`${options.name} has compacted at ${compactRevision}, but ${fault}`);
  };
  check();
  events.backendCommitted.subscribe(check);
}

/**
 * Checks that no compaction ends under a hash that began before it, and that a resumed one keeps no hash. Either would
 * change a hash only in a rare race.
 */
export function checkHashes(member: Member, resumedRevisions: ReadonlySet<unknown>, complain: Complain): void {
  const { store, options, events } = member;
  events.backendCommitted.subscribe(() => {
    const kept = store.compactionHashes.find(({ hashRevision }) => resumedRevisions.has(hashRevision));
    if (kept !== undefined) complain(`${options.name} keeps a hash of its resumed compaction at ${kept.hashRevision}`);
  });

  const hashKv = store.hashKv.bind(store);
  store.hashKv = async (revision, isWanted) => {
    const result = await hashKv(revision, isWanted);

    // The hash of a compaction is kept, and names the compaction before.
    const mayBeKept = revision > 0 && revision <= store.compactRevision;
    if (isFailure(result) || mayBeKept || store.isCompacting) return result;

    if (store.compactRevision > Math.max(0, result.compactRevision))
      complain(`${options.name} has compacted at ${store.compactRevision} under a running hash`);
    return result;
  };
}

function changesIn({ state }: Member): StoredChange[] {
  const changes: StoredChange[] = [];
  state.backend.scan(buckets.key, (revisionKey, record) => {
    const key = Buffer.from(KeyValue.decode(record).key).toString("latin1");
    changes.push({ key, ...decodeRevisionKey(revisionKey) });
  });
  return changes;
}

/** Returns the changes that a read or a watch at `revision` or later can need. */
function keptOf(changes: readonly StoredChange[], revision: number): StoredChange[] {
  const visible = new Map(changes.filter(({ main }) => main <= revision).map((change) => [change.key, change]));
  return changes.filter((change) => {
    if (change.main > revision) return true;
    return visible.get(change.key) === change && (!change.tombstone || change.main === revision);
  });
}

/** A restart rebuilds the keys from the records, so these must describe the live keys at every commit. */
function miscount(changes: readonly StoredChange[], keyCount: number): string | undefined {
  const newest = new Map(changes.map((change) => [change.key, change]));
  const count = [...newest.values()].filter(({ tombstone }) => !tombstone).length;
  return count === keyCount ? undefined : `has records for ${count} of ${keyCount} keys`;
}

function lostChange(changes: readonly StoredChange[], needed: readonly StoredChange[]): string | undefined {
  const stored = new Set(changes.map(({ main, sub }) => `${main}.${sub}`));
  const lost = needed.find(({ main, sub }) => !stored.has(`${main}.${sub}`));
  return lost && `has deleted revision ${lost.main} of the key "${lost.key}"`;
}

function leftover(changes: readonly StoredChange[], revision: number): string | undefined {
  const kept = new Set(keptOf(changes, revision));
  const extra = changes.find((change) => !kept.has(change));
  return extra && `keeps history of the key "${extra.key}"`;
}
