/**
 * Tests that a cluster detects a corrupt member, names it in a CORRUPT alarm, and blocks writes until the alarm is
 * disarmed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmAction, AlarmRequest, AlarmType, CompactionRequest, KeyValue, PutRequest } from "@etcd-ts/proto";
import { buckets, type Logger } from "../../ports/index.ts";
import type { Member } from "../member.ts";
import { BareCluster, type BareClusterHost } from "../testing/bare-cluster.ts";
import { text } from "../testing/bare-host.ts";

/** Proposes a request through a member, and waits until that member has applied it. */
function propose(
  cluster: BareCluster,
  member: Member,
  [field, raw]: ["put" | "compaction" | "alarm", Uint8Array],
): Promise<void> {
  return cluster.finish(
    new Promise((resolve, reject) => {
      member.propose(field, raw, (error) => (error === undefined ? resolve() : reject(error)));
    }),
  );
}

const put = (key: string): ["put", Uint8Array] => [
  "put",
  PutRequest.encode(PutRequest.create({ key: text(key), value: text(key) })),
];
const compact = (revision: number): ["compaction", Uint8Array] => [
  "compaction",
  CompactionRequest.encode({ revision, physical: false }),
];

/** Stops a host, changes the value of its first key on the disk, and starts it again. */
async function damage(cluster: BareCluster, host: BareClusterHost): Promise<void> {
  await cluster.pass(10_000);
  await cluster.kill(host);
  const records = host.store.bucket(buckets.key);
  let first: [Uint8Array, Uint8Array] | undefined;
  records.scan({ start: new Uint8Array(0) }, (key, value) => {
    first = [key, value];
    return false;
  });
  const [key, value] = first!;
  records.set(key, KeyValue.encode({ ...KeyValue.decode(value), value: text("damaged") }));
  await cluster.run(host);
}

async function startWith(keys: number, hosts: number, options: Parameters<typeof BareCluster.start>[1]) {
  const cluster = await BareCluster.start(hosts, options);
  await cluster.until(() => cluster.leader !== undefined);
  for (let n = 0; n < keys; n++) await propose(cluster, cluster.leader!.member!, put(`k${n}`));
  return cluster;
}

const raised = ({ member }: BareClusterHost) => member!.alarms.get(AlarmType.NONE);
const follower = (cluster: BareCluster) => cluster.hosts.find((host) => host !== cluster.leader)!;

test("with --corrupt-check-time, a corrupt follower causes an alarm that blocks writes, across restarts, until it is disarmed", async () => {
  const cluster = await startWith(10, 3, { corruptCheckMs: 1_000 });
  const bad = follower(cluster);
  const { memberId } = bad.member!;
  await cluster.pass(5_000);
  assert.deepEqual(cluster.hosts.flatMap(raised), [], "nothing differs yet");
  await damage(cluster, bad);
  await cluster.until(() => cluster.hosts.every((host) => raised(host).length > 0));
  for (const host of cluster.hosts) assert.deepEqual(raised(host), [{ memberId, alarm: AlarmType.CORRUPT }]);
  const good = cluster.leader!;
  await assert.rejects(propose(cluster, good.member!, put("a")), { message: "etcdserver: corrupt cluster" });

  await cluster.kill(good);
  await cluster.run(good);
  await cluster.until(() => cluster.leader !== undefined);
  assert.equal(raised(good).length, 1);
  await assert.rejects(propose(cluster, good.member!, put("a")), { message: "etcdserver: corrupt cluster" });
  const disarm = AlarmRequest.create({ action: AlarmAction.DEACTIVATE, memberId, alarm: AlarmType.CORRUPT });
  await propose(cluster, good.member!, ["alarm", AlarmRequest.encode(disarm)]);
  await propose(cluster, good.member!, put("a"));
});

test("with --corrupt-check-time, a leader whose hash differs from all others raises the CORRUPT alarm for itself", async () => {
  const cluster = await startWith(10, 3, { corruptCheckMs: 30_000 });
  const bad = follower(cluster);
  const { memberId } = bad.member!;
  await damage(cluster, bad);
  await cluster.until(() => cluster.leader !== undefined);
  const refusal = await cluster.finish(cluster.leader!.member!.cluster.leadership.moveTo(memberId));
  assert.equal(refusal, undefined);
  await cluster.until(() => cluster.hosts.every((host) => raised(host).length > 0));
  assert.equal(cluster.leader, bad);
  assert.deepEqual(raised(bad), [{ memberId, alarm: AlarmType.CORRUPT }]);
});

test("if the two members of a cluster have different data, the CORRUPT alarm has member ID 0, because there is no majority", async () => {
  const cluster = await startWith(10, 2, { corruptCheckMs: 1_000 });
  await damage(cluster, follower(cluster));
  await cluster.until(() => cluster.hosts.every((host) => raised(host).length > 0));
  assert.deepEqual(raised(cluster.hosts[0]!), [{ memberId: 0n, alarm: AlarmType.CORRUPT }]);
});

test("CompactHashCheck detects corruption at the next compaction, and raises no false alarm", async () => {
  const cluster = await startWith(10, 3, { compactHashCheckMs: 1_000 });
  const bad = follower(cluster);
  const { memberId } = bad.member!;
  await propose(cluster, cluster.leader!.member!, compact(3));
  await cluster.pass(5_000);
  assert.deepEqual(cluster.hosts.flatMap(raised), []);
  await damage(cluster, bad);
  await cluster.until(() => cluster.leader !== undefined);
  await propose(cluster, cluster.leader!.member!, compact(8));
  await cluster.until(() => raised(cluster.leader!).length > 0);
  assert.deepEqual(raised(cluster.leader!), [{ memberId, alarm: AlarmType.CORRUPT }]);
});

test("the initial corruption check logs that a healthy member passed, and fails the start of a corrupt member", async () => {
  const messages: string[] = [];
  const note = (message: string) => void messages.push(message);
  const log: Logger = { debug: note, info: note, warn: note, error: note };
  const cluster = await startWith(10, 3, { initialCorruptCheck: true });
  const host = follower(cluster);
  const id = host.member!.memberId.toString(16);
  cluster.log = log;
  await cluster.kill(host);
  await cluster.run(host);
  assert.ok(messages.includes("starting initial corruption check"));
  assert.ok(messages.includes("initial corruption checking passed; no corruption"));
  await assert.rejects(damage(cluster, host), { message: `${id} found data inconsistency with peers` });
  assert.ok(messages.includes("found different hash values from remote peer"));
});
