/** Classifies the calls of the v3 API for admission. A method that is not listed is administrative. */
import { services, TxnRequest } from "@etcd-ts/proto";
import type { RequestKind } from "../../member/index.ts";
import { isReadOnly } from "../../mvcc/index.ts";

const { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance, Quota, Watch } = services;

const kinds: ReadonlyMap<string, RequestKind> = new Map(
  Object.entries({
    write: [
      ...[KV.Put, KV.DeleteRange, KV.Txn, Lease.LeaseGrant, Lease.LeaseRevoke],
      ...[Lock.Lock, Lock.Unlock, Election.Campaign, Election.Proclaim, Election.Resign],
    ],
    read: [KV.Range, KV.RangeStream, Lease.LeaseTimeToLive, Lease.LeaseLeases, Election.Leader, Quota.Usage],
    watch: [Watch.Watch, Election.Observe],
    keepAlive: [Lease.LeaseKeepAlive],
    login: [Auth.Authenticate],
    health: Object.values(Health),
    status: [Cluster.MemberList, Maintenance.Status, services.Replica.Status],
  }).flatMap(([kind, methods]) => methods.map(({ path }): [string, RequestKind] => [path, kind as RequestKind])),
);

/** Returns the kind of a method. For Txn, which also depends on the request, see `kindOfTxn`. */
export function kindOf(path: string): RequestKind {
  return kinds.get(path) ?? "admin";
}

const [compareTag, successTag, putTag, deleteTag] = [0x0a, 0x12, 0x12, 0x1a];

/** Returns `read` for an encoded transaction that changes nothing, and otherwise `write`. */
export function kindOfTxn(message: Uint8Array): RequestKind {
  if (startsWithWrite(message)) return "write";
  try {
    return isReadOnly(TxnRequest.decode(message)) ? "read" : "write";
  } catch {
    // The handler reports the decoding error.
    return "write";
  }
}

/** Recognizes the usual write without decoding it: comparisons, then a success branch that starts with a put or a delete. */
function startsWithWrite(message: Uint8Array): boolean {
  for (let at = 0; at < message.length; ) {
    const tag = message[at++];
    let length = 0;
    for (let scale = 1, more = true; more && at < message.length; scale *= 128) {
      more = message[at]! >= 0x80;
      length += (message[at++]! & 0x7f) * scale;
    }
    if (tag !== compareTag) return tag === successTag && length > 0 && [putTag, deleteTag].includes(message[at]!);
    at += length;
  }
  return false;
}
