import assert from "node:assert/strict";
import { test } from "node:test";
import { DurableWal } from "./testing/index.ts";
import { appended, createWal, entryOf, openWal, walDir, walFakes } from "./testing/wal-fixture.ts";

for (const hasMark of [true, false]) {
  test(`entries whose fsync failed are durable after a restart, ${hasMark ? "with" : "without"} a sync mark`, async () => {
    let isFailing = false;
    const fakes = walFakes(() => ({ fault: ({ kind }) => (isFailing && kind === "datasync" ? "EIO" : undefined) }));
    const wal = await createWal(fakes);
    if (hasMark) await appended(wal, { entries: [], hardState: { term: 1, vote: 0n, commit: 0 } });
    await fakes.disk.syncDirectory(walDir);

    isFailing = true;
    await assert.rejects(appended(wal, { entries: [entryOf(1)] }), /EIO/);
    isFailing = false;
    assert.equal(new DurableWal(fakes.disk, walDir).read().last.index, 0);

    const disk = fakes.disk.killProcess();
    assert.equal((await disk.stat(`${walDir}/synced.tmp`)) !== undefined, hasMark);
    const reopened = await openWal({ ...fakes, disk });
    await appended(reopened.wal, { entries: [entryOf(2)] });
    assert.equal(new DurableWal(disk, walDir).read().last.index, 2);

    const { entries } = await openWal({ ...fakes, disk: disk.cutPower({ survival: "none" }) });
    assert.deepEqual(entries, [entryOf(1), entryOf(2)]);
  });
}

test("entries whose fsync failed are durable after a restart, if the sync mark is still in the previous segment", async () => {
  let isFailing = false;
  const fakes = walFakes(() => ({ fault: ({ kind }) => (isFailing && kind === "datasync" ? "EIO" : undefined) }));
  const tuning = { segmentSizeBytes: 4_096 };
  const wal = await createWal(fakes, tuning);
  await appended(wal, { entries: [entryOf(1, 1, 5_000)] });
  // This batch writes nothing, and waits for the switch to the next segment.
  await appended(wal, { mustSync: false });

  isFailing = true;
  await assert.rejects(appended(wal, { entries: [entryOf(2)] }), /EIO/);
  isFailing = false;

  const disk = fakes.disk.killProcess();
  assert.equal((await openWal({ ...fakes, disk }, tuning)).entries.length, 2);
  assert.equal(new DurableWal(disk, walDir).read().last.index, 2);
});

test("entries in a segment whose name the previous process did not sync survive a power cut", async () => {
  let isRenamed = false;
  const fakes = walFakes(() => ({
    fault: ({ kind, path }) => {
      isRenamed ||= kind === "rename" && path.includes("/0.tmp");
      return isRenamed && kind === "syncdir" ? "EIO" : undefined;
    },
  }));
  const tuning = { segmentSizeBytes: 4_096 };
  const wal = await createWal(fakes, tuning);
  await appended(wal, { entries: [entryOf(1, 1, 5_000)] });
  await assert.rejects(appended(wal, { mustSync: false }), /EIO/);

  isRenamed = false;
  const disk = fakes.disk.killProcess();
  const reopened = await openWal({ ...fakes, disk }, tuning);
  await appended(reopened.wal, { entries: [entryOf(2)] });

  const { entries } = await openWal({ ...fakes, disk: disk.cutPower({ survival: "none" }) }, tuning);
  assert.equal(entries.length, 2);
});
