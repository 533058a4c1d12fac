/** Describes a member's replicated state as lines of text, and compares a copy with its source by the copy table. */
import assert from "node:assert/strict";
import { AlarmType, type CopyWay, KeyValue, leasepb, leftOutBy, RangeRequest, type StateKind } from "@etcd-ts/proto";
import { type Bucket, buckets, type Member } from "@etcd-ts/server";
import { isFailure } from "@etcd-ts/server/testing";

/** The facts about each kind of state. A kind that a member does not have has none. */
export type Facts = Readonly<Record<StateKind, readonly string[]>>;

const readers: Record<StateKind, (member: Member) => readonly unknown[]> = {
  // Leased keys count under `leases` and `revisions`: an import skips them, and a mirror makes them permanent.
  keys: (member) =>
    keysAt(member).flatMap(({ key, value }) => (textOf(key).startsWith("leased/") ? [] : { key, value })),
  revisions: (member) => [{ current: member.store.currentRevision, keys: keysAt(member) }],
  history(member) {
    const first = Math.max(member.store.compactRevision, 2);
    const revisions = Array.from({ length: member.store.currentRevision - first }, (_, at) => first + at);
    return revisions.map((revision) => ({ revision, keys: keysAt(member, revision) }));
  },
  leases: (member) =>
    recordsOf(member, buckets.lease).map(({ value }) => {
      const { id, ttl } = leasepb.Lease.decode(value);
      return { id, ttl, keys: member.lessor.keys(id).sort(Buffer.compare) };
    }),
  auth: ({ auth: { store } }) => [
    { isEnabled: store.isEnabled, revision: store.revision },
    ...store.userNames().map((name) => store.user(name)),
    ...store.roleNames().map((name) => store.role(name)),
  ],
  v2Keys: (member) => nodesBelow(member, "/1"),
  v2Auth: (member) => nodesBelow(member, "/2"),
  quotas: (member) => recordsOf(member, buckets.meta).filter(({ key }) => textOf(key).startsWith("quota/")),
  alarms: ({ alarms }) => alarms.get(AlarmType.NONE),
  members: ({ membership }) => membership.members.map(({ id, peerUrls, isLearner }) => ({ id, peerUrls, isLearner })),
  witness: ({ membership }) => (membership.witness ? [membership.witness.id] : []),
  autopilot: ({ extensions: { autopilot } }) => (autopilot.value ? [autopilot.value] : []),
  promotion: ({ extensions: { replica } }) => (replica.record?.isPromoted ? [replica.record] : []),
};

/** Reads every kind of state from a member. */
export function factsOf(member: Member): Facts {
  const entries = Object.entries(readers).map(([kind, read]) => [kind, read(member).map(lineOf)]);
  return Object.fromEntries(entries) as Facts;
}

/** Returns the facts about leases that `etcdctl export` can see: those with keys, and the TTLs that the API reports. */
export function exportedLeasesOf({ lessor }: Member): string[] {
  return lessor.leases().flatMap((id) => {
    const keys = lessor.keys(id).sort(Buffer.compare);
    return keys.length === 0 ? [] : lineOf({ id, ttl: lessor.timeToLive(id)?.grantedTtl, keys });
  });
}

/** Asserts that a copy equals its source in the kinds that `way` keeps, and shares no fact with it in the others. */
export function assertCopied(way: CopyWay, copy: Facts, source: Facts): void {
  const differences = (Object.keys(readers) as StateKind[]).flatMap((kind) => {
    const shared = new Set(copy[kind].filter((fact) => source[kind].includes(fact)));
    if (leftOutBy(way).includes(kind)) return [...shared].map((fact) => `${kind}, not left out: ${fact}`);

    const onlyIn = (name: string, facts: Facts) =>
      facts[kind].filter((fact) => !shared.has(fact)).map((fact) => `${kind}, only in the ${name}: ${fact}`);
    return [...onlyIn("source", source), ...onlyIn("copy", copy)];
  });
  assert.ok(differences.length === 0, differences.join("\n"));
}

function keysAt({ store }: Member, revision = 0): KeyValue[] {
  const result = store.range(RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision }));
  assert.ok(!isFailure(result), `revision ${revision} cannot be read`);
  return result.kvs.map((record) => KeyValue.decode(record));
}

function recordsOf({ state }: Member, bucket: Bucket) {
  return state.backend.slice(bucket, { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY });
}

function nodesBelow(member: Member, path: string): unknown[] {
  return (member.v2.peek(path)?.nodes ?? []).flatMap(({ key, value, expiration, createdIndex, modifiedIndex }) => [
    { key, value, expiration, createdIndex, modifiedIndex },
    ...nodesBelow(member, key),
  ]);
}

function lineOf(fact: unknown): string {
  return JSON.stringify(fact, function (this: Record<string, unknown>, name, value) {
    // `value` is the result of `toJSON`, which only some byte arrays have.
    const original = this[name];
    if (original instanceof Uint8Array) return textOf(original);
    return typeof value === "bigint" ? String(value) : value;
  });
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}
