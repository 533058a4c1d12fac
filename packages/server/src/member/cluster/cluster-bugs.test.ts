/** Regression tests for known cluster bugs of etcd, on members that run on fakes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AlarmRequest,
  AlarmType,
  CompactionRequest,
  LeaseGrantRequest,
  PutRequest,
  WatchResponse,
} from "@etcd-ts/proto";
import type { RequestField } from "../../state/apply/index.ts";
import type { Member } from "../member.ts";
import { BareCluster, type BareClusterHost } from "../testing/bare-cluster.ts";
import { text } from "../testing/bare-host.ts";

/** Proposes a request. Resolves with the error message, or with an empty string on success. */
function propose(member: Member, field: Parameters<Member["propose"]>[0], raw: Uint8Array): Promise<string> {
  return new Promise((resolve) => member.propose(field, raw, (error) => resolve(error?.message ?? "")));
}

const putOf = (key: string, lease = 0n) =>
  PutRequest.encode(PutRequest.create({ key: text(key), value: text(key), lease }));

async function write(cluster: BareCluster, member: Member, keys: readonly string[]): Promise<void> {
  for (const key of keys) assert.equal(await cluster.finish(propose(member, "put", putOf(key))), "");
}

const numbered = (from: number, count: number) => Array.from({ length: count }, (_, i) => `key ${from + i}`);

function others(cluster: BareCluster, host: BareClusterHost): BareClusterHost[] {
  return cluster.hosts.filter((other) => other !== host);
}

async function started(count: number, options = {}): Promise<{ cluster: BareCluster; leader: BareClusterHost }> {
  const cluster = await BareCluster.start(count, options);
  await cluster.until(() => cluster.leader !== undefined);
  return { cluster, leader: cluster.leader! };
}

/** Watches all keys, and returns the array that collects the revisions of the events. */
function watchAll({ watchHub }: Member): number[] {
  const revisions: number[] = [];
  const stream = watchHub.openStream({
    send: (message) => {
      for (const { kv } of WatchResponse.decode(message).events) revisions.push(kv!.modRevision);
      return true;
    },
  });
  stream.create({
    key: Uint8Array.of(0),
    rangeEnd: Uint8Array.of(0),
    startRevision: 0,
    watchId: 0,
    progressNotify: false,
    filters: [],
    prevKv: false,
    fragment: false,
  });
  return revisions;
}

test("a watch never goes back in revisions when its member catches up from a snapshot (etcd-io/etcd#15271)", async () => {
  const { cluster, leader } = await started(3, { snapshotCount: 10, snapshotCatchupEntries: 2 });
  const late = others(cluster, leader)[0]!;
  const first = late.member!.store.currentRevision + 1;
  const seen = watchAll(late.member!);
  await write(cluster, leader.member!, numbered(0, 5));
  await cluster.until(() => seen.length === 5);
  const rest = cluster.hosts.filter((one) => one !== late).map(({ member }) => member!.memberId);
  for (let round = 1; round <= 3; round++) {
    cluster.network.partition([[late.member!.memberId], rest]);
    await write(cluster, leader.member!, numbered(round * 100, 40));
    cluster.network.heal();
    await cluster.until(() => late.member!.store.currentRevision === leader.member!.store.currentRevision);
  }
  await cluster.until(() => seen.length >= 125);
  await cluster.pass(1_000);
  assert.deepEqual(
    seen,
    Array.from({ length: 125 }, (_, i) => first + i),
  );
});

test("a member that catches up while the leader takes more snapshots does not crash, and gets the same data (etcd-io/etcd#18055)", async () => {
  const { cluster, leader } = await started(3, { snapshotCount: 10, snapshotCatchupEntries: 1 });
  const late = others(cluster, leader)[0]!;
  await cluster.kill(late);
  await write(cluster, leader.member!, numbered(0, 40));
  await cluster.run(late);
  // The leader takes snapshots and compacts its log repeatedly while the first snapshot is in transit.
  let written = 40;
  for (let round = 0; round < 10; round++) {
    await write(cluster, leader.member!, numbered(written, 12));
    written += 12;
  }
  await cluster.until(() => late.member!.store.currentRevision === leader.member!.store.currentRevision);
  assert.deepEqual(late.ends, []);
  assert.equal(await cluster.finish(late.member!.store.hash()), await cluster.finish(leader.member!.store.hash()));
});

/**
 * Requests a linearizable read. Resolves with the revision at which the read may be served, or with the error message.
 */
function read(member: Member): Promise<number | string> {
  return new Promise((resolve) =>
    member.linearizableRead((error) => resolve(error?.message ?? member.store.currentRevision)),
  );
}

/**
 * Pauses and partitions the leader, waits until another member is elected, and returns the new leader and its follower.
 */
async function stopAndReplace(cluster: BareCluster, leader: BareClusterHost) {
  const rest = others(cluster, leader);
  leader.clock.pause();
  cluster.network.partition([[leader.member!.memberId], rest.map(({ member }) => member!.memberId)]);
  await cluster.until(() => rest.some(({ member }) => member!.isLeader));
  const successor = rest.find(({ member }) => member!.isLeader)!;
  return { successor, follower: rest.find((one) => one !== successor)! };
}

test("a leader that was paused and replaced serves no stale read (etcd-io/etcd#20418)", async () => {
  const { cluster, leader } = await started(3);
  await write(cluster, leader.member!, ["before"]);
  const { successor } = await stopAndReplace(cluster, leader);
  await write(cluster, successor.member!, ["after"]);
  const least = successor.member!.store.currentRevision;
  assert.ok(leader.member!.isLeader, "it has noticed nothing yet");
  const response = read(leader.member!);
  leader.clock.resume();
  await cluster.pass(10);
  cluster.network.heal();
  const told = await cluster.finish(response);
  assert.ok(typeof told === "string" || told >= least, `told revision ${told}, written was ${least}`);
});

test("no member serves a stale read while a replaced leader resumes and rejoins (etcd-io/etcd#21378)", async () => {
  const { cluster, leader } = await started(3);
  const { successor, follower } = await stopAndReplace(cluster, leader);
  const responses: (readonly [number, Promise<number | string>])[] = [];
  for (let round = 0; round < 5; round++) {
    await write(cluster, successor.member!, [`key ${round}`]);
    for (const { member } of [leader, follower, successor])
      responses.push([successor.member!.store.currentRevision, read(member!)]);
    if (round === 1) leader.clock.resume();
    await cluster.pass(1);
    if (round === 2) cluster.network.heal();
  }
  for (const [least, response] of responses) {
    const told = await cluster.finish(response);
    assert.ok(typeof told === "string" || told >= least, `told revision ${told}, written was ${least}`);
  }
});

test("a learner whose peer URLs change stays a learner on every member (etcd-io/etcd#21694, #21736)", async () => {
  const { cluster, leader } = await started(3, { snapshotCount: 10, snapshotCatchupEntries: 2 });
  await cluster.pass(6_000);
  const { changes } = leader.member!.cluster;
  const host = cluster.add("m4");
  const added = await cluster.finish(changes.add({ peerUrls: [host.url], isLearner: true }));
  assert.ok(!(added instanceof Error), String(added));
  const { id } = added.member;
  const updated = await cluster.finish(changes.update(id, [host.url, "http://m4-too:2380"]));
  assert.ok(!(updated instanceof Error), String(updated));
  await write(cluster, leader.member!, numbered(0, 30));
  const again = others(cluster, leader)[0]!;
  await cluster.kill(again);
  await cluster.run(again);
  await cluster.until(() => again.member!.store.currentRevision === leader.member!.store.currentRevision);
  for (const { member } of cluster.hosts.slice(0, 3)) {
    const known = member!.membership.member(id);
    assert.deepEqual([known?.isLearner, known?.peerUrls.length], [true, 2]);
  }
  const promoted = await cluster.finish(changes.promote(id));
  assert.match(String(promoted), /in sync with leader/, "it is a learner still, so only not ready");
});

/**
 * Restarts a member after a graceful shutdown (`inOrder`), or else after a power loss, which makes it replay part of
 * its log.
 */
async function restart(cluster: BareCluster, host: BareClusterHost, inOrder: boolean): Promise<void> {
  const { member } = host;
  await cluster.until(() => member!.appliedIndex === cluster.leader!.member!.appliedIndex);
  if (inOrder) await cluster.finish(member!.stop());
  cluster.cutPower(host, "none");
  await cluster.run(host);
}

test("members agree on requests rejected at apply time, even after a WAL replay or a snapshot (etcd-io/etcd#14571)", async () => {
  const { cluster, leader } = await started(3, { snapshotCount: 25, snapshotCatchupEntries: 5 });
  const { member } = leader;
  const [first, second] = others(cluster, leader);
  await cluster.kill(second!);
  const alarm = (action: 1 | 2) =>
    AlarmRequest.encode(AlarmRequest.create({ action, memberId: member!.memberId, alarm: AlarmType.NOSPACE }));
  const steps: readonly (readonly [RequestField, Uint8Array, RegExp])[] = [
    ["put", putOf("a"), /^$/],
    ["put", putOf("a", 99n), /requested lease not found/],
    ["leaseGrant", LeaseGrantRequest.encode(LeaseGrantRequest.create({ id: 7n, ttl: 60 })), /^$/],
    ["leaseGrant", LeaseGrantRequest.encode(LeaseGrantRequest.create({ id: 7n, ttl: 60 })), /lease already exists/],
    ["compaction", CompactionRequest.encode(CompactionRequest.create({ revision: 1_000 })), /future revision/],
    ["alarm", alarm(1), /^$/],
    ["put", putOf("b"), /database space exceeded/],
    ["alarm", alarm(2), /^$/],
    ["put", putOf("b", 7n), /^$/],
  ];
  for (let round = 0; round < 6; round++) {
    for (const [field, raw, refusal] of steps) {
      const told = await cluster.finish(propose(member!, field, raw));
      if (field !== "leaseGrant" || round === 0) assert.match(told, refusal);
      // After the restart, the member must load the alarm state from its store.
      if (field === "alarm") await restart(cluster, first!, round % 2 === 0);
    }
  }
  await cluster.run(second!);
  const same = ({ member: one }: BareClusterHost) => one!.store.currentRevision === member!.store.currentRevision;
  await cluster.until(() => cluster.hosts.every(same));
  const hashes = await Promise.all(cluster.hosts.map((host) => cluster.finish(host.member!.store.hash())));
  assert.equal(new Set(hashes).size, 1, String(hashes));
});
