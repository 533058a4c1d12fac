import assert from "node:assert/strict";
import { test } from "node:test";
import { BareCluster, trackedPut } from "../testing/index.ts";
import { emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { UnsyncedEntries } from "./unsynced-entries.ts";

const entryAt = (index: number, term = 1) => [{ ...emptyEntry, index, term }];

/** Returns a tracker that has synced entry 11 of term 1, and has room for three empty entries. */
function fixture() {
  const raftLog = raftLogOf([]);
  const permitted: number[] = [];
  const unsynced = new UnsyncedEntries({
    raftLog,
    node: { applyUnstable: ({ index }) => void permitted.push(index) },
    unsyncedLimits: { bytesMax: 600, ticksMax: 2 },
  });

  unsynced.writeBegan(entryAt(11));
  unsynced.writeEnded(undefined);
  return { raftLog, permitted, unsynced };
}

test("entries run ahead only while the WAL's backlog is small and young", () => {
  const { unsynced, permitted } = fixture();
  for (let index = 12; index <= 15; index++) unsynced.writeBegan(entryAt(index));
  assert.deepEqual(permitted.splice(0), [12, 13, 14]);

  unsynced.tick();
  unsynced.writeEnded(undefined);
  unsynced.tick();
  unsynced.writeEnded(undefined);
  unsynced.writeBegan(entryAt(16));
  assert.deepEqual(permitted, [15]);
});

test("entries of a new term run ahead only once one of them is durable", () => {
  const { unsynced, permitted } = fixture();
  for (const index of [12, 13]) unsynced.writeBegan(entryAt(index, 2));
  assert.equal(permitted.length, 0);

  unsynced.writeEnded(undefined);
  assert.deepEqual(permitted, [13]);
});

test("a wait covers only the entries that were applied before it, and fails with the WAL", async () => {
  const { unsynced, raftLog } = fixture();
  for (const index of [12, 13, 14]) unsynced.writeBegan(entryAt(index));
  assert.equal(unsynced.whenAppliedDurable(), undefined);

  const [first, second] = [12, 13].map((index) => {
    unsynced.applying(entryAt(index));
    return unsynced.whenAppliedDurable();
  });
  unsynced.writeEnded(undefined);
  await first;
  assert.equal(raftLog.lastIndex(), 13);

  unsynced.writeEnded(new Error("EIO"));
  await assert.rejects(second!, /EIO/);
  await assert.rejects(unsynced.whenAppliedDurable()!, /EIO/);
});

for (const end of ["a power failure", "a graceful shutdown"]) {
  test(`a member responds ahead of its disk, stores nothing ahead of its WAL, and restarts after ${end}`, async () => {
    const cluster = await BareCluster.start(3);
    const host = cluster.hosts.find((one) => one !== cluster.leader)!;
    const member = host.member!;
    host.fsyncMs = 5_000;

    const put = trackedPut(member);
    for (let ms = 0; ms < 2_500; ms += 50) await cluster.pass(50);
    const stored = member.stateReader.committed();
    stored.close();
    assert.equal(put.outcome, "ok");
    assert.ok(stored.index < member.appliedIndex);

    host.fsyncMs = 0;
    if (end === "a graceful shutdown") await cluster.finish(member.stop());
    cluster.cutPower(host, "none");
    const restarted = await cluster.run(host);
    await cluster.until(() => restarted.store.currentRevision === 2);
    assert.deepEqual(host.ends, []);
  });
}
