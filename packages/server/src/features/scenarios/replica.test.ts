/**
 * Tests a three-member replica that follows the continuous backup of a primary, on fakes.
 * Set `REPLICA_SEEDS=50` to run the fault injection test with more seeds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  Request,
  wrapInternalRequest,
} from "@etcd-ts/proto";
import { EntryType } from "@etcd-ts/raft";
import { text } from "../../member/testing/index.ts";
import { buckets, ObjectStoreError } from "../../ports/index.ts";
import { SeededRandom } from "../../ports/testing/index.ts";
import type { RequestField } from "../../state/apply/index.ts";
import { nobody } from "../../state/auth/index.ts";
import { checkpointName, Timeline, writeCheckpoint } from "../backup/archive/index.ts";
import { readTimelineRecord } from "../backup/index.ts";
import { MemoryObjectStore } from "../backup/testing/index.ts";
import type { FullMember } from "../index.ts";
import { proposeRaise } from "../recovery/index.ts";
import { replicaExtension } from "../replica/index.ts";
import { FakeCluster } from "../testing/index.ts";

/** A primary and a replica cluster, which share a backup archive and whose fake clocks advance together. */
class Sites {
  readonly objects = new Map<string, Uint8Array>();
  readonly primary = new FakeCluster();
  readonly replica = new FakeCluster({ snapshotCount: 40, snapshotCatchupEntries: 5 });
  isCutOff = false;

  async startPrimary({ snapshotIntervalMs = 5_000 } = {}): Promise<FullMember> {
    const schedule = { intervalMs: 200, snapshotIntervalMs, retentionMs: 1e9 };
    this.primary.morePorts = () => ({ backup: { ...schedule, store: new MemoryObjectStore(this.objects) } });
    await this.primary.found(1);
    return this.primary.hosts[0]!.member!;
  }

  async startReplica(timeline?: string): Promise<void> {
    const open = async () => {
      const store = new MemoryObjectStore(this.objects);
      store.intercept = async (_, act) =>
        this.isCutOff ? Promise.reject(new ObjectStoreError("unavailable", "cut off")) : act();
      return store;
    };
    this.replica.morePorts = () => ({ replicaSource: { open, timeline } });
    await this.replica.found(3);
  }

  get replicas(): FullMember[] {
    return this.replica.hosts.flatMap(({ member }) => member ?? []);
  }

  async until(condition: () => boolean): Promise<void> {
    for (let round = 0; round < 3_000 && !condition(); round++) await this.pass(20);
    assert.ok(condition(), JSON.stringify(this.replicas.map(({ replica }) => replica.status())));
  }

  async pass(byMs: number): Promise<void> {
    for (let left = byMs; left > 0; left -= 20)
      for (const cluster of [this.primary, this.replica]) await cluster.pass(20);
  }

  async finish<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settled = promise.finally(() => {
      isSettled = true;
    });
    settled.catch(() => {});
    await this.until(() => isSettled);
    return settled;
  }

  /** Proposes a request on `member`, and resolves to the error message, or to "ok" on success. */
  propose(member: FullMember, [field, raw]: readonly [RequestField, Uint8Array]): Promise<string> {
    return this.finish(
      new Promise((resolve) => member.propose(field, raw, (error) => resolve(error?.message ?? "ok"))),
    );
  }

  proposeV2(member: FullMember, request: Partial<Request>): Promise<string> {
    return this.finish(
      new Promise((resolve) =>
        member.proposeV2(Request.create(request), (_, result) => resolve(result?.failure?.cause ?? "ok")),
      ),
    );
  }

  /** Waits until every replica member has the primary's revision and v2 index, and compares their data. */
  async agree(primary: FullMember): Promise<void> {
    const positionOf = ({ store, v2, lessor }: FullMember) =>
      [store.currentRevision, store.compactRevision, v2.index, lessor.size].join();
    await this.until(() => this.replicas.every((member) => positionOf(member) === positionOf(primary)));
    const hashOf = async ({ store, v2 }: FullMember) => [await this.finish(store.hashKv(0)), v2.peek("/1/k")?.value];
    for (const member of this.replicas) assert.deepEqual(await hashOf(member), await hashOf(primary));
    assert.deepEqual(
      this.replica.hosts.flatMap(({ ends }) => ends),
      [],
    );
  }
}

const put = (key: string, { size = 1, lease = 0n } = {}) =>
  ["put", PutRequest.encode(PutRequest.create({ key: text(key), value: new Uint8Array(size), lease }))] as const;
const remove = (key: string) =>
  ["deleteRange", DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: text(key) }))] as const;
const grant = (id: bigint, ttl: number) => ["leaseGrant", LeaseGrantRequest.encode({ id, ttl })] as const;
const compact = (revision: number) => ["compaction", CompactionRequest.encode({ revision, physical: false })] as const;
const noSpace = (action: AlarmAction) =>
  ["alarm", AlarmRequest.encode({ action, memberId: 1n, alarm: AlarmType.NOSPACE })] as const;

test("a replica applies entries with the same results as the primary despite its own members and alarms, and rejects writes", async () => {
  const sites = new Sites();
  const primary = await sites.startPrimary();
  await sites.startReplica();
  await sites.propose(sites.replicas[0]!, noSpace(AlarmAction.ACTIVATE));
  for (const request of [
    put("a"),
    noSpace(AlarmAction.ACTIVATE),
    put("rejected"),
    noSpace(AlarmAction.DEACTIVATE),
    put("b"),
  ])
    await sites.propose(primary, request);
  await sites.finish(primary.cluster.changes.add({ peerUrls: ["http://learner:2380"], isLearner: true }));
  await sites.proposeV2(primary, { method: "PUT", path: "/1/k", val: "1" });
  assert.equal(
    await sites.proposeV2(primary, { method: "PUT", path: "/1/k", val: "2", prevIndex: primary.v2.index }),
    "ok",
  );
  await sites.agree(primary);
  assert.equal(primary.store.currentRevision, 3);
  for (const member of sites.replicas) assert.equal(member.membership.members.length, 3);
  assert.match(await sites.propose(sites.replicas[1]!, remove("a")), /read-only replica/);
  assert.match(await sites.proposeV2(sites.replicas[1]!, { method: "DELETE", path: "/1/k" }), /read-only replica/);
  await sites.agree(primary);
});

test("a replica's leases expire only after its promotion, which needs --force if the archive is unreachable", async () => {
  const sites = new Sites();
  const primary = await sites.startPrimary();
  await sites.startReplica();
  for (const request of [grant(7n, 8), put("leased", { lease: 7n })]) await sites.propose(primary, request);
  await sites.agree(primary);
  sites.isCutOff = true;
  await sites.pass(12_000);
  const [member] = sites.replicas as [FullMember];
  assert.deepEqual([primary.store.keyCount, member.store.keyCount], [0, 1]);
  assert.ok(member.replica.status().lagMs > 11_000);
  await assert.rejects(
    sites.finish(member.replica.promote(nobody, { force: false, bumpRevision: 0 })),
    /cut off.*--force/,
  );
  await sites.finish(member.replica.promote(nobody, { force: true, bumpRevision: 0 }));
  sites.isCutOff = false;
  await sites.pass(5_000);
  assert.equal(member.store.keyCount, 1, "the holder has time to reconnect, and the primary is no longer followed");
  await sites.until(() => member.store.keyCount === 0);
  assert.equal(readTimelineRecord(member.v2).parent?.timeline, readTimelineRecord(primary.v2).timeline);
  assert.equal(await sites.propose(member, put("own")), "ok");
});

test("promoting a replica first applies the archived entries that the replica has not read yet", async () => {
  const sites = new Sites();
  const primary = await sites.startPrimary();
  await sites.startReplica();
  await sites.agree(primary);
  primary.propose(...put("last"), () => {});
  await sites.primary.until(() => primary.backupStatus()?.newestRestorable?.revision === 2);
  await sites.finish(sites.replicas[0]!.replica.promote(nobody, { force: false, bumpRevision: 0 }));
  assert.equal(sites.replicas[0]!.store.currentRevision, 2);
});

test("a forced promotion raises the revision above the archive's, and the v2 index with it", async () => {
  const sites = new Sites();
  const primary = await sites.startPrimary();
  await sites.startReplica();
  await sites.proposeV2(primary, { method: "PUT", path: "/1/k", val: "1" });
  await sites.agree(primary);

  // Only the primary's time passes, so the replica misses this raise.
  await sites.primary.finish(proposeRaise(primary, 7e9));
  await sites.primary.until(() => primary.backupStatus()?.newestRestorable?.revision === 7e9);
  const [member] = sites.replicas as [FullMember];
  await sites.finish(member.replica.promote(nobody, { force: true, raise: true }));

  await sites.pass(1_000);
  for (const { store, v2 } of sites.replicas) {
    assert.deepEqual([store.compactRevision, store.currentRevision], [9e9, 9e9]);
    assert.ok(v2.index >= 9e9);
  }
});

test("a promotion with bumpRevision raises the revision exactly once on every member, even if it is repeated or a member restarts", async () => {
  const sites = new Sites();
  const primary = await sites.startPrimary();
  await sites.startReplica();
  await sites.propose(primary, put("archived"));
  await sites.agree(primary);
  const [member] = sites.replicas as [FullMember];
  const promote = (bumpRevision: number) => sites.finish(member.replica.promote(nobody, { force: true, bumpRevision }));
  for (const invalid of [-1, 2 ** 53 - 1]) await assert.rejects(promote(invalid), /negative or too large/);
  await promote(1_000);
  const { appliedIndex } = member;
  await promote(1_000);
  assert.equal(member.appliedIndex, appliedIndex, "a second promotion proposes nothing");
  await sites.pass(1_000);
  const host = sites.replica.hosts.findLast((one) => one !== sites.replica.leader)!;
  await sites.replica.kill(host);
  await sites.replica.run(host);
  await sites.propose(sites.replicas[0]!, put("own"));
  await sites.until(() => sites.replicas.every(({ store }) => store.keyCount === 2));
  for (const { store } of sites.replicas)
    assert.deepEqual([store.compactRevision, store.currentRevision], [1_002, 1_003]);
});

for (let seed = 1; seed <= Number(process.env["REPLICA_SEEDS"] ?? 2); seed++) {
  test(`the replica converges through crashes, outages and pruned segments (seed ${seed})`, async () => {
    const sites = new Sites();
    const random = new SeededRandom(seed);
    const primary = await sites.startPrimary();
    const write = async () => {
      const key = `k${random.below(30)}`;
      const requests = [
        put(key, { size: random.below(20_000) }),
        put(key),
        remove(key),
        compact(primary.store.currentRevision),
      ];
      await sites.propose(primary, requests[random.below(20) === 0 ? 3 : random.below(3)]!);
      if (random.below(4) === 0) await sites.proposeV2(primary, { method: "PUT", path: "/1/k", val: key });
    };
    await sites.startReplica();
    for (let round = 0; round < 6; round++) {
      // The replica misses segments, and must load a checkpoint while one of its members crashes.
      sites.isCutOff = round % 2 === 0;
      for (let i = 0; i < 15; i++) await write();
      if (sites.isCutOff) {
        await sites.pass(6_000);
        for (const name of [...sites.objects.keys()]) if (name.endsWith(".segment")) sites.objects.delete(name);
        sites.isCutOff = false;
      }
      await sites.pass(2_800 + random.below(1_600));
      const host = (random.below(2) === 0 ? sites.replica.leader : undefined) ?? sites.replica.hosts[random.below(3)]!;
      await sites.replica.kill(host);
      for (let i = random.below(15); i > 0; i--) await write();
      await sites.replica.run(host);
    }
    await sites.agree(primary);
    for (const member of sites.replicas) {
      const view = await sites.finish(member.stateReader.view());
      const parts = view.slice(buckets.meta, { start: text("replica/part/"), end: text("replica/part0"), limit: 1 });
      view.close();
      assert.deepEqual(parts, []);
    }
  });
}

test("a replica whose revision is ahead of its primary's reports the difference, and keeps running", async () => {
  const sites = new Sites();
  const primary = await sites.startPrimary();
  await sites.startReplica();
  await sites.propose(primary, put("a"));
  await sites.agree(primary);
  for (const { store, watchHub } of sites.replicas) {
    store.bumpRevision(100);
    watchHub.restored();
  }
  await sites.propose(primary, put("b"));
  await sites.pass(2_000);
  await sites.propose(primary, put("c"));
  await sites.pass(10_000);
  assert.deepEqual(
    sites.replica.hosts.flatMap(({ ends }) => ends),
    [],
  );
  for (const { replica } of sites.replicas) assert.match(replica.status().problem, /state differs/);
});

/** Starts both clusters, and lets the replica apply `count` puts that the other side of a split has uploaded. */
async function followOtherSide(count: number) {
  const sites = new Sites();
  const primary = await sites.startPrimary({ snapshotIntervalMs: 1e9 });
  await sites.startReplica();
  await sites.propose(primary, put("shared"));
  await sites.agree(primary);

  const timeline = new Timeline(new MemoryObjectStore(sites.objects), readTimelineRecord(primary.v2).timeline!);
  const tail = (await timeline.lastSegment(0))!;
  const { term } = (await timeline.read(tail)).entries.at(-1)!;
  // A later time lists the primary's segments first. The primary then stays on the timeline, and repairs it with a
  // checkpoint.
  const timeMs = tail.timeMs + 4_000;
  for (let at = 1; at <= count; at++) {
    const [field, raw] = put(`other${at}`);
    const data = wrapInternalRequest({ headerId: BigInt(at), field, raw });
    const stamp = { index: tail.index + at, revision: tail.revision + at, timeMs, isLate: false };
    const entry = { index: stamp.index, term: term + 1, type: EntryType.normal, data };
    await timeline.append({ previous: undefined, entries: [entry], stamps: [stamp] }, stamp.revision);
  }
  await sites.until(() => sites.replicas.every(({ store }) => store.currentRevision === tail.revision + count));

  const [member] = sites.replicas as [FullMember];
  const record = () => member.state.extensions.stateOf(replicaExtension).record!;
  const promote = () => sites.finish(member.replica.promote(nobody, { force: false, bumpRevision: 0 }));
  return { sites, primary, record, promote };
}

for (const count of [1, 3]) {
  test(`a replica with the other side's entries reports that, and loads the primary's next checkpoint once (${count})`, async () => {
    const { sites, primary, record, promote } = await followOtherSide(count);
    for (let at = 0; at < count; at++) await sites.propose(primary, put(`own${at}`));

    await sites.until(() => /different histories/.test(record().problem));
    await assert.rejects(promote(), /different histories/);

    await sites.until(() => record().source?.position?.index === primary.appliedIndex && record().problem === "");
    await sites.pass(1_000);
    await sites.agree(primary);

    const { source } = record();
    await sites.pass(15_000);
    assert.equal(record().source, source, "an install replaces the record's source");
    assert.equal(record().problem, "");

    await sites.propose(primary, put("later"));
    await sites.agree(primary);
  });
}

test("a replica with the other side's entries does not load a checkpoint that would lower its revision", async () => {
  const { sites, primary, record } = await followOtherSide(1);
  await sites.propose(primary, remove("absent"));
  await sites.until(() => primary.backupStatus()?.lastSnapshot?.index === primary.appliedIndex);
  await sites.pass(5_000);

  assert.match(record().problem, /different histories/);
  assert.equal(record().position?.revision, primary.store.currentRevision + 1);
});

test("a replica that has followed the other side past the primary's index stops when the primary leaves the timeline", async () => {
  const { sites, primary, record, promote } = await followOtherSide(3);
  await sites.propose(primary, put("own"));

  await sites.until(() => readTimelineRecord(primary.v2).timeline !== record().source?.timeline);
  await sites.pass(5_000);
  await assert.rejects(promote(), /two copies of the cluster/);
});

test("a replica that has followed the other side is promoted only with --force, even if the primary stops first", async () => {
  const { sites, primary, record, promote } = await followOtherSide(3);
  await sites.propose(primary, put("own"));
  await sites.pass(400);
  await sites.primary.kill(sites.primary.hosts[0]!);

  await assert.rejects(promote(), /different histories.*--force/);
  await sites.pass(40_000);
  assert.match(record().problem, /different histories/);
});

test("a promotion soon after a settled split needs --force, because the side that kept the timeline may be a clone", async () => {
  const { sites, primary, record, promote } = await followOtherSide(1);
  await sites.propose(primary, put("own"));
  await sites.until(() => record().source?.position?.index === primary.appliedIndex && record().problem === "");
  await sites.pass(1_000);

  await assert.rejects(promote(), /was split after index.*--force/);
  await sites.finish(sites.replicas[0]!.replica.promote(nobody, { force: true, bumpRevision: 0 }));
});

test("a replica that cannot find its timeline advises --replica-timeline", async () => {
  const sites = new Sites();
  await sites.startPrimary();
  await sites.startReplica("missing");
  await sites.until(() => sites.replicas[0]!.replica.status().problem.includes("Choose one with --replica-timeline:"));
});

test("a new replica does not load the other side's checkpoint", async () => {
  const sites = new Sites();
  const primary = await sites.startPrimary({ snapshotIntervalMs: 1e9 });
  await sites.propose(primary, put("own"));
  await sites.until(() => primary.backupStatus()?.newestRestorable?.index === primary.appliedIndex);
  const { newestRestorable, timeline: path } = primary.backupStatus()!;
  await sites.primary.kill(sites.primary.hosts[0]!);

  const timeline = new Timeline(new MemoryObjectStore(sites.objects), path);
  const [empty] = await timeline.checkpoints();
  const details = { ...(await timeline.manifest(empty!)), fingerprint: "99" };
  const name = checkpointName(path, newestRestorable!);
  await writeCheckpoint(timeline.store, { ...details, name, content: timeline.content(empty!) });

  await sites.startReplica();
  await sites.until(() => sites.replicas.every(({ store }) => store.keyCount === 1));
});
