// Tests whole members whose history fills the quota or the memory, with and without early compaction.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
} from "@etcd-ts/proto";
import type { RecordedMetrics } from "../../ports/testing/index.ts";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareCluster } from "../testing/index.ts";

const quotaBackendBytes = 1_000_000;
const early = { earlyCompaction: true, autoDisarmNospace: true };
const bytes = (text: string) => new TextEncoder().encode(text);

/** Starts members whose compactions pause for an hour after each record, unless they are hurried. */
async function fixture(count: number, options: Partial<MemberOptions> = {}) {
  const slow = { compactionBatchLimit: 1, compactionSleepMs: 3_600_000 };
  const cluster = await BareCluster.start(count, { quotaBackendBytes, ...slow, ...options });
  const leader = cluster.leader!.member!;
  const propose = async (field: "put" | "deleteRange" | "compaction" | "alarm", request: Uint8Array) =>
    (await cluster.finish(new Promise((resolve) => leader.propose(field, request, resolve)))) === undefined;

  /** Resolves with whether every member admits the put, and it succeeds. */
  const put = async (key: string, size = 10_000) =>
    cluster.hosts.every(({ member }) => member!.admits(size)) &&
    propose("put", PutRequest.encode(PutRequest.create({ key: bytes(key), value: new Uint8Array(size) })));

  /** Puts up to `putsMax` values, and resolves with the number before the first refusal. */
  const write = async (putsMax: number, keyOf = (i: number) => `k${i % 3}`) => {
    for (let i = 0; i < putsMax; i++) if (!(await put(keyOf(i)))) return i;
    return putsMax;
  };

  const disarm = AlarmRequest.encode({
    action: AlarmAction.DEACTIVATE,
    memberId: leader.memberId,
    alarm: AlarmType.NOSPACE,
  });
  return {
    cluster,
    leader,
    put,
    write,
    remove: (key: string) =>
      propose("deleteRange", DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: bytes(key) }))),
    compact: (revision = leader.store.currentRevision) =>
      propose("compaction", CompactionRequest.encode({ revision, physical: false })),
    disarm: () => propose("alarm", disarm),
    isArmed: () => leader.alarms.isActive(AlarmType.NOSPACE),
    pass: async (seconds: number) => {
      for (let i = 0; i < 10 * seconds; i++) await cluster.pass(100);
    },
  };
}

function compactionsBy({ ports }: Member, resource = "store"): number {
  return (ports.metrics as RecordedMetrics).value("etcd_server_early_compactions_total", { resource }) ?? 0;
}

test("the leader alone compacts, no write fails, and more than half of the quota stays filled with history", async () => {
  const { cluster, leader, write } = await fixture(3, early);
  await write(70);
  assert.equal(leader.store.compactRevision, 0);

  assert.equal(await write(200), 200);
  assert.ok(leader.store.currentRevision - leader.store.compactRevision > 50);
  for (const { member } of cluster.hosts) assert.equal(compactionsBy(member!) > 0, member === leader);
  assert.ok(compactionsBy(leader) < 20);
});

test("a follower with a smaller quota compacts, even if the leader lacks the flag", async () => {
  const { cluster, write } = await fixture(3, { compactionSleepMs: 1 });
  const host = cluster.hosts.find((one) => one !== cluster.leader)!;
  await cluster.kill(host);
  host.options = { ...early, quotaBackendBytes: quotaBackendBytes / 2 };
  const follower = await cluster.run(host);
  await cluster.finish(follower.published());

  assert.equal(await write(150), 150);
  assert.ok(compactionsBy(follower) > 0 && !follower.isLeader);
});

test("writes may exceed the quota while an early compaction waits to be committed", async (t) => {
  const { leader, write } = await fixture(1, early);
  const propose = t.mock.method(leader.requests, "proposeAsRoot", () => {});

  assert.deepEqual([await write(110), propose.mock.callCount()], [110, 1]);
});

test("current keys that fill the quota cause no compaction, and deleting some clears the alarm", async () => {
  const { cluster, leader, write, remove, pass, isArmed } = await fixture(1, early);
  assert.ok((await write(200, String)) < 100);
  await pass(5);
  assert.deepEqual([isArmed(), leader.store.compactRevision], [true, 0]);

  for (let i = 0; i < 15; i++) await remove(String(i));
  await cluster.until(() => !isArmed());
  assert.equal(await write(100, () => "50"), 100);
});

test("the retention counts as missed until it no longer covers the compacted revisions", async () => {
  const { leader, write, pass } = await fixture(1, {
    ...early,
    autoCompaction: { mode: "periodic", retentionMs: 10_000 },
  });
  await write(90);
  assert.equal(leader.space.retentionLimitedBy, "--quota-backend-bytes");
  await pass(12);
  assert.equal(leader.space.retentionLimitedBy, undefined);
});

test("short-lived keys stay below the memory threshold, and other memory use causes no loop of compactions", async () => {
  const { leader, put, remove, pass } = await fixture(1, {
    ...early,
    quotaBackendBytes: undefined,
    compactionSleepMs: 1,
  });
  let otherBytes = 400_000;
  const usedBytes = () => otherBytes + leader.store.sizes.historyMemoryBytes;
  const fitEvery10Ms = () => {
    leader.space.fitHistory({ usedBytes: usedBytes(), limitBytes: 1_000_000 });
    leader.ports.clock.setTimer(10, fitEvery10Ms);
  };
  fitEvery10Ms();

  for (let i = 0; i < 200; i++) {
    const key = String(i).padEnd(2_000);
    await put(key, 0);
    await remove(key);
    assert.ok(usedBytes() < 720_000);
  }
  await pass(2);
  assert.ok(leader.store.sizes.historyMemoryBytes > 150_000);

  const before = compactionsBy(leader, "memory");
  otherBytes = 900_000;
  await pass(10);
  assert.equal(compactionsBy(leader, "memory"), before + 1);
});

test("without the flag, history stays, and the compaction of a full store does not pause", async () => {
  const { cluster, leader, write, compact, pass, isArmed } = await fixture(1);
  await write(200);
  await pass(3);
  assert.deepEqual([isArmed(), leader.store.compactRevision], [true, 0]);

  await compact();
  await cluster.until(() => !leader.store.isCompacting);
});

test("a compaction pauses as configured until the store is full", async () => {
  const { leader, write, compact, pass } = await fixture(1);
  await write(60);
  await compact();
  await pass(3);
  assert.equal(leader.store.isCompacting, true);

  assert.deepEqual([await write(80), leader.store.isCompacting], [80, false]);
});

test("while a compaction has yet to free space, writes may exceed the quota by a quarter, and only then", async () => {
  const { cluster, leader, write, compact, disarm, pass, isArmed } = await fixture(1);
  await write(200);
  await cluster.until(isArmed);

  const unpin = leader.store.pin(1);
  await compact(6);
  assert.equal(leader.admits(10_000), false);
  await disarm();
  assert.deepEqual([await write(20), isArmed()], [20, false]);
  assert.equal(leader.local.backendQuota.admits(100_000), false);

  unpin();
  await pass(1);
  assert.equal(await write(1), 0);
});

test("pages that each interval reuses stay in the file, unless the disk is short or the file is near the quota", async (t) => {
  for (const [freeBytes, quota, isExpected] of [
    [1e9, 10_000_000, false],
    [2e8, 10_000_000, true],
    [1e9, 1_200_000, true],
  ] as const) {
    const { cluster, leader, put, compact, pass } = await fixture(1, {
      autoDefrag: true,
      quotaBackendBytes: quota,
      compactionSleepMs: 1,
    });
    const { backend } = leader.state;
    const defragment = t.mock.method(backend, "defragment", async () => {});
    Object.defineProperty(backend, "sizeBytes", { value: 1_000_000 });
    Object.assign(cluster.leader!.disk, { freeBytes: async () => freeBytes });

    for (let interval = 0; interval < 4; interval++) {
      defragment.mock.resetCalls();
      for (let i = 0; i < 9; i++) await put("k", 100_000);
      await compact();
      await pass(12);
    }
    assert.equal(defragment.mock.callCount() > 0, isExpected);
  }
});
