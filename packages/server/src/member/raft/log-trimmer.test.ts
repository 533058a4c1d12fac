import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { EntryType, emptyConfState, MemoryStorage } from "@etcd-ts/raft";
import { SnapshotExchange } from "../snapshot/snapshot-exchange.ts";
import { BareCluster } from "../testing/index.ts";
import { emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { LogTrimmer } from "./log-trimmer.ts";

const mebibyte = 1024 * 1024;
const data = new Uint8Array(mebibyte);

/** Returns a Raft log with a LogTrimmer. Each entry is 1 MiB, so the number of entries equals the log's size in MiB. */
function fixture() {
  const raftLog = new MemoryStorage();
  const member = { isSnapshotting: false };
  const trimmer = new LogTrimmer({ raftLog, isSnapshotting: () => member.isSnapshotting });
  /** Appends and applies `count` entries, trims the log, and returns the number of entries that remain. */
  const apply = (count: number): number => {
    for (let i = 0; i < count; i++) {
      const index = raftLog.lastIndex() + 1;
      raftLog.append([{ type: EntryType.normal, term: 1, index, data }]);
      assert.equal(trimmer.applied(index), mebibyte);
      trimmer.trim();
    }
    trimmer.trim();
    return raftLog.lastIndex() + 1 - raftLog.firstIndex();
  };
  return { raftLog, member, apply };
}

test("the log keeps 8 MiB of large applied entries, and a snapshot covers the trimmed entries", () => {
  const { raftLog, apply } = fixture();
  assert.equal(apply(100), 8);
  const snapshot = raftLog.snapshot();
  assert.ok(typeof snapshot !== "string" && snapshot.metadata.index >= raftLog.firstIndex() - 1);
  assert.equal(snapshot.data.length, 0);
});

test("the log keeps about 1 MiB of small applied entries", () => {
  const raftLog = new MemoryStorage();
  const trimmer = new LogTrimmer({ raftLog, isSnapshotting: () => false });
  for (let index = 1; index <= 4_000; index++) {
    raftLog.append([{ type: EntryType.normal, term: 1, index, data: new Uint8Array(2_048) }]);
    trimmer.applied(index);
    trimmer.trim();
  }

  const keptCount = raftLog.lastIndex() + 1 - raftLog.firstIndex();
  assert.ok(keptCount > 450 && keptCount < 750, `${keptCount} entries`);
});

test("the log is not trimmed while a snapshot is in progress", () => {
  const { member, apply } = fixture();
  member.isSnapshotting = true;
  assert.equal(apply(50), 50);
  member.isSnapshotting = false;
  assert.equal(apply(0), 8);
});

test("trimming resumes after a snapshot from the leader has replaced the log", () => {
  const { raftLog, apply } = fixture();
  apply(20);
  raftLog.applySnapshot({ data: new Uint8Array(0), metadata: { index: 1000, term: 1, confState: emptyConfState() } });
  assert.deepEqual([apply(0), apply(5), apply(20)], [0, 5, 8]);
});

test("a member that is behind the trimmed log of a new leader catches up without a snapshot", async () => {
  const cluster = await BareCluster.start(3);
  await cluster.until(() => cluster.leader !== undefined);
  const leader = cluster.leader!;
  const [behind, successor] = cluster.hosts.filter((host) => host !== leader);
  await cluster.kill(behind!);
  const put = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1), value: data }));
  for (let i = 0; i < 11; i++) {
    await cluster.finish(new Promise<void>((resolve) => leader.member!.propose("put", put, () => resolve())));
  }
  await cluster.until(() => successor!.member!.store.currentRevision === 12);
  await cluster.kill(leader);
  const sends = mock.method(SnapshotExchange.prototype, "send");
  await cluster.run(behind!);
  await cluster.until(() => behind!.member?.store.currentRevision === 12);
  assert.equal(sends.mock.callCount(), 0);
});

test("small applied entries are copied, so that they do not retain the large buffer in which they arrived", () => {
  const raftLog = new MemoryStorage();
  const trimmer = new LogTrimmer({ raftLog, isSnapshotting: () => false });

  for (let index = 1; index <= 256; index++) {
    raftLog.append([{ type: EntryType.normal, term: 1, index, data: data.subarray(0, 100) }]);
    trimmer.applied(index);
  }

  const entries = raftLog.entries(1, 257, Number.POSITIVE_INFINITY);
  assert.ok(typeof entries !== "string" && entries.every((entry) => entry.data.buffer !== data.buffer));
});

test("entries count once, and not at all if a snapshot has replaced them", () => {
  const raftLog = raftLogOf([{ ...emptyEntry, data }]);
  const trimmer = new LogTrimmer({ raftLog, isSnapshotting: () => false });

  assert.deepEqual(
    [5, 10, 11, 11].map((index) => trimmer.applied(index)),
    [0, 0, mebibyte, 0],
  );
});
