/**
 * Checks a store's records whenever no compaction is left to do. Clients cannot see a compaction that was never
 * resumed, and a record that was deleted too many only once it has left every cache.
 */
import { KeyValue } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import { buckets, decodeRevisionKey } from "@etcd-ts/server/testing";
import type { Complain } from "../bugs.ts";

/** Checks the store now, and after the first commit that follows each compaction. */
export function checkCompactions(member: Member, complain: Complain): void {
  let checkedRevision = 0;

  const check = () => {
    const { compactRevision, isCompacting, isWriteSuspended } = member.store;
    if (compactRevision === checkedRevision || isCompacting || isWriteSuspended || member.stopping) return;

    checkedRevision = compactRevision;
    const fault = faultIn(member);
    if (fault !== undefined) complain(`${member.options.name} has compacted at ${compactRevision}, but ${fault}`);
  };

  check();
  member.events.backendCommitted.subscribe(check);
}

function faultIn({ store, state }: Member): string | undefined {
  const { compactRevision, keyCount } = store;
  const oldKeys = new Set<string>();
  const liveKeys = new Set<string>();
  let fault: string | undefined;

  state.backend.scan(buckets.key, (revisionKey, record) => {
    const { main, tombstone } = decodeRevisionKey(revisionKey);
    const key = Buffer.from(KeyValue.decode(record).key).toString("latin1");
    if (tombstone) liveKeys.delete(key);
    else liveKeys.add(key);
    if (main > compactRevision) return;

    if (oldKeys.has(key) || (tombstone && main < compactRevision)) fault ??= `keeps history of the key "${key}"`;
    oldKeys.add(key);
  });

  return fault ?? (liveKeys.size === keyCount ? undefined : `has records for ${liveKeys.size} of ${keyCount} keys`);
}
