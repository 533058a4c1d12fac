import assert from "node:assert/strict";
import { test } from "node:test";
import type { DiskOperation } from "../../ports/testing/index.ts";
import {
  appended,
  createWal,
  entryOf,
  openWal,
  segmentNames,
  walDir,
  walFakes,
  walMetadata,
} from "./testing/wal-fixture.ts";
import { Wal } from "./wal.ts";
import { WalCorruptionError, WalFailedError } from "./wal-errors.ts";

const sparePattern = /\/[01]\.tmp$/;
const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const state = (commit: number, term = 1) => ({ term, vote: 7n, commit });
const indexesOf = (entries: readonly { index: number }[]) => entries.map(({ index }) => index);
const isDatasync = ({ kind }: DiskOperation) => kind === "datasync";

test("appended entries are read back", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { hardState: state(0), entries: [entryOf(1), entryOf(2)] });
  await appended(wal, { hardState: state(2), entries: [entryOf(3)] });
  await wal.close();
  const opened = await openWal(fakes);
  assert.deepEqual(opened.metadata, walMetadata);
  assert.deepEqual(opened.hardState, state(2));
  assert.deepEqual(opened.entries, [entryOf(1), entryOf(2), entryOf(3)]);
});

test("create() refuses a directory that has a log", async () => {
  const fakes = walFakes();
  await (await createWal(fakes)).close();
  await assert.rejects(createWal(fakes), { code: "EEXIST", message: /create/ });
  assert.equal(await Wal.exists(fakes.disk, walDir), true);
  assert.equal(await Wal.exists(fakes.disk, "member/other"), false);
});

test("create() discards the leftovers of an interrupted create()", async () => {
  const fakes = walFakes();
  fakes.disk.place(`${walDir}/0000000000000000-0000000000000000.wal.tmp`, Uint8Array.of(1, 2, 3));
  await (await createWal(fakes)).close();
  assert.deepEqual(indexesOf((await openWal(fakes)).entries), []);
});

test("open() refuses a log that is open already", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await assert.rejects(openWal(fakes), { code: "ELOCKED" });
  await wal.close();
  await (await openWal(fakes)).wal.close();
});

test("entries of a later term replace those of the same index, and drop all later ones", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1), entryOf(2), entryOf(3)] });
  await appended(wal, { entries: [entryOf(2, 2)] });
  await wal.close();
  assert.deepEqual((await openWal(fakes)).entries, [entryOf(1), entryOf(2, 2)]);
});

test("an entry that a later term truncated does not reappear when the log is opened at a snapshot just before that entry", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [1, 2, 3, 4, 5].map((index) => entryOf(index)) });
  await appended(wal, { entries: [entryOf(3, 2), entryOf(4, 2)], hardState: state(4, 2) });
  await wal.saveSnapshot({ index: 4, term: 2, confState });
  await wal.close();
  assert.deepEqual((await openWal(fakes, { snapshot: { index: 4, term: 2 } })).entries, []);
});

test("an entry appended after a leader's snapshot replaces the stale entry with the same index", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [1, 2, 3, 4].map((index) => entryOf(index)) });
  await wal.saveSnapshot({ index: 3, term: 2, confState });
  await appended(wal, { entries: [entryOf(4, 2)], hardState: state(3, 2) });
  await wal.close();
  assert.deepEqual((await openWal(fakes, { snapshot: { index: 3, term: 2 } })).entries, [entryOf(4, 2)]);
});

test("open() returns all entries of a log whose snapshot record comes after the entries, as etcdctl backup writes it", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(4, 2), entryOf(5, 2)], hardState: state(5, 2) });
  await wal.saveSnapshot({ index: 3, term: 2, confState });
  await wal.close();
  const { entries } = await openWal(fakes, { snapshot: { index: 3, term: 2 } });
  assert.deepEqual(entries, [entryOf(4, 2), entryOf(5, 2)]);
});

test("validSnapshots() leaves out a snapshot whose index was never committed", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1), entryOf(2)], hardState: state(1) });
  await wal.saveSnapshot({ index: 1, term: 1, confState });
  await wal.saveSnapshot({ index: 2, term: 1, confState });
  await wal.close();
  assert.deepEqual(indexesOf(await Wal.validSnapshots(fakes, { dir: walDir })), [0, 1]);
});

test("open() rejects a snapshot that the log does not record, or records with another term", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1), entryOf(2)], hardState: state(2) });
  await wal.saveSnapshot({ index: 2, term: 1, confState });
  await wal.close();
  await assert.rejects(openWal(fakes, { snapshot: { index: 1, term: 1 } }), WalCorruptionError);
  await assert.rejects(openWal(fakes, { snapshot: { index: 2, term: 9 } }), WalCorruptionError);
  await (await openWal(fakes, { snapshot: { index: 2, term: 1 } })).wal.close();
});

test("open() refuses a log that lacks committed entries, which happens if the disk loses syncs (etcd-io/etcd#14102)", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { hardState: state(2) });
  await wal.close();
  await assert.rejects(openWal(fakes), { name: "WalCorruptionError", expected: /committed index 2/ });
});

test("batches submitted during a sync are written together after it", async () => {
  const fakes = walFakes((clock) => ({ clock, delayMs: (operation) => (isDatasync(operation) ? 5 : 0) }));
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  const before = fakes.disk.trace().length;
  const ended: number[] = [];
  for (const index of [1, 2, 3]) {
    wal.append({ entries: [entryOf(index)], mustSync: true }, () => ended.push(index));
  }
  fakes.clock.advance(5);
  assert.equal(ended.join(), "1");
  fakes.clock.advance(5);
  assert.equal(ended.join(), "1,2,3");
  const lines = fakes.disk.trace().slice(before).trim().split("\n");
  assert.deepEqual(
    lines.filter((line) => line.includes(".wal")).map((line) => line.split(" ")[0]),
    ["write", "datasync", "write", "datasync"],
  );
});

test("a batch that needs no sync is acknowledged at once and written with the next one that does", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1)], hardState: state(0) });
  const before = fakes.disk.operationCount;
  await appended(wal, { hardState: state(1), mustSync: false });
  assert.equal(fakes.disk.operationCount, before);
  await appended(wal, { entries: [entryOf(2)] });
  assert.equal(fakes.disk.operationCount, before + 2);
  const { hardState } = await openWal({ ...fakes, disk: fakes.disk.cutPower({ survival: "none" }) });
  assert.deepEqual(hardState, state(1));
});

test("a batch with mustWrite is written without a sync, and survives a process kill", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1)], hardState: state(0) });
  const before = fakes.disk.operationCount;
  await appended(wal, { hardState: state(1), mustSync: false, mustWrite: true });
  assert.equal(fakes.disk.operationCount, before + 1);
  const { hardState } = await openWal({ ...fakes, disk: fakes.disk.killProcess() });
  assert.deepEqual(hardState, state(1));
});

test("reopening an intact segment zeroes no more space", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1, 1, 600_000)] });
  await wal.close();
  await (await openWal(fakes)).wal.close();
  const [first] = await segmentNames(fakes.disk);
  const { length } = fakes.disk.contents(`${walDir}/${first}`);
  assert.equal(length, 1024 * 1024);
});

test("close() writes pending records that needed no sync", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1)], hardState: state(0) });
  await appended(wal, { hardState: state(1), mustSync: false });
  await wal.close();
  assert.deepEqual((await openWal(fakes)).hardState, state(1));
});

for (const kind of ["write", "datasync"] as const) {
  test(`the WAL rejects all later appends and snapshots after a failed ${kind}`, async () => {
    let failing = false;
    const fault = (operation: DiskOperation) => (failing && operation.kind === kind ? "EIO" : undefined);
    const fakes = walFakes(() => ({ fault }));
    const wal = await createWal(fakes);
    await appended(wal, { entries: [entryOf(1)] });
    failing = true;
    await assert.rejects(appended(wal, { entries: [entryOf(2)] }), WalFailedError);
    failing = false;
    await assert.rejects(appended(wal, { entries: [entryOf(2)] }), WalFailedError);
    await assert.rejects(appended(wal, { hardState: state(1), mustSync: false }), WalFailedError);
    await assert.rejects(wal.saveSnapshot({ index: 1, term: 1, confState }), WalFailedError);
    const survivor = { ...fakes, disk: fakes.disk.cutPower() };
    assert.deepEqual((await openWal(survivor)).entries[0], entryOf(1));
  });
}

test("batches that wait behind a failing sync fail too", async () => {
  const fakes = walFakes((clock) => ({
    clock,
    delayMs: (operation) => (isDatasync(operation) ? 5 : 0),
    fault: (operation) => (isDatasync(operation) ? "EIO" : undefined),
  }));
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  const errors: string[] = [];
  for (const index of [1, 2, 3]) {
    wal.append({ entries: [entryOf(index)], mustSync: true }, (error) => errors.push(error?.name ?? "none"));
  }
  fakes.clock.advance(5);
  assert.deepEqual(errors, ["WalFailedError", "WalFailedError", "WalFailedError"]);
});

const large = (index: number) => entryOf(index, 1, 1000);

test("the log rotates to a new segment when one is full, and open() returns the entries of all segments", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  for (let index = 1; index <= 10; index++) await appended(wal, { entries: [large(index)], hardState: state(index) });
  await wal.close();
  assert.deepEqual(await segmentNames(fakes.disk), [
    "0000000000000000-0000000000000000.wal",
    "0000000000000001-0000000000000005.wal",
    "0000000000000002-0000000000000009.wal",
  ]);
  const { entries, hardState } = await openWal(fakes);
  assert.deepEqual(indexesOf(entries), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  assert.deepEqual(hardState, state(10));
});

test("without disk space for the next segment the log stays usable, and rotates once space is free", async () => {
  let full = true;
  const fault = ({ kind, path }: DiskOperation) =>
    full && kind === "preallocate" && sparePattern.test(path) ? "ENOSPC" : undefined;
  const fakes = walFakes(() => ({ fault }));
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  for (let index = 1; index <= 8; index++) await appended(wal, { entries: [large(index)] });
  assert.equal((await segmentNames(fakes.disk)).length, 1);
  full = false;
  for (let index = 9; index <= 10; index++) await appended(wal, { entries: [large(index)] });
  await wal.close();
  assert.equal((await segmentNames(fakes.disk)).length, 2);
  assert.equal((await openWal(fakes)).entries.length, 10);
});

test("open() refuses a log with a missing segment, and a log in which a segment does not continue the previous one's checksum", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  for (let index = 1; index <= 10; index++) await appended(wal, { entries: [large(index)] });
  await wal.close();
  const [first, second] = await segmentNames(fakes.disk);
  await fakes.disk.remove(`${walDir}/${second}`);
  await assert.rejects(openWal(fakes), { name: "WalCorruptionError", expected: "segment 1 in the sequence" });
  await fakes.disk.rename(`${walDir}/${first}`, `${walDir}/0000000000000001-0000000000000000.wal`);
  await assert.rejects(openWal(fakes), { name: "WalCorruptionError", expected: /checksum/ });
});

test("release() removes the segments before a snapshot, but keeps at least segmentsKept segments", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 4096, segmentsKept: 2 });
  for (let index = 1; index <= 14; index++) await appended(wal, { entries: [large(index)], hardState: state(index) });
  await wal.saveSnapshot({ index: 6, term: 1, confState });
  await wal.release(6);
  assert.equal((await segmentNames(fakes.disk))[0], "0000000000000001-0000000000000005.wal");
  await wal.saveSnapshot({ index: 14, term: 1, confState });
  await wal.release(14);
  assert.deepEqual(await segmentNames(fakes.disk), [
    "0000000000000002-0000000000000009.wal",
    "0000000000000003-000000000000000d.wal",
  ]);
  await wal.close();
  assert.deepEqual((await openWal(fakes, { snapshot: { index: 14, term: 1 } })).entries, []);
});

test("open() copies a segment with a torn last record to .broken and truncates it, and later appends are read back", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 8192 });
  await appended(wal, { entries: [large(1)] });
  await appended(wal, { entries: [large(2)] });
  const path = `${walDir}/0000000000000000-0000000000000000.wal`;
  const torn = fakes.disk.contents(path);
  const zeroed = 3 * 512;
  torn.fill(0, zeroed, zeroed + 512);
  const disk = fakes.disk.killProcess();
  disk.place(path, torn);
  const { wal: repaired, entries } = await openWal({ ...fakes, disk }, { segmentSizeBytes: 8192 });
  assert.deepEqual(entries, [large(1)]);
  assert.deepEqual(disk.contents(`${path}.broken`), torn);
  await appended(repaired, { entries: [entryOf(2, 2)] });
  await repaired.close();
  assert.deepEqual((await openWal({ ...fakes, disk })).entries, [large(1), entryOf(2, 2)]);
});

test("writes and syncs are counted in the etcd_disk_wal_* metrics", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1)] });
  await appended(wal, { entries: [entryOf(2)] });
  assert.equal(fakes.metrics.value("etcd_disk_wal_fsync_duration_seconds"), 2);
  assert.equal(fakes.metrics.value("etcd_disk_wal_write_duration_seconds"), 2);
  assert.equal(fakes.metrics.value("etcd_disk_wal_write_bytes_total"), 80);
});

test("a batch appended from an acknowledgement callback is not lost and causes no recursion", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  const ended: number[] = [];
  const appendNext = (index: number): void => {
    wal.append({ entries: [entryOf(index)], mustSync: true }, () => {
      ended.push(index);
      if (index < 5000) appendNext(index + 1);
    });
  };
  appendNext(1);
  await wal.close();
  assert.equal(ended.length, 5000);
});

test("open() rejects a last segment that lacks its initial records, because later writes would depend on earlier segments", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  for (let index = 1; index <= 10; index++) await appended(wal, { entries: [large(index)] });
  await wal.close();
  const last = `${walDir}/${(await segmentNames(fakes.disk)).at(-1)}`;
  await fakes.disk.remove(last);
  fakes.disk.place(last, new Uint8Array(4096));
  await assert.rejects(openWal(fakes), WalCorruptionError);
});

test("close() waits for the appends that are queued behind an fsync", async () => {
  const fakes = walFakes((clock) => ({ clock, delayMs: (operation) => (isDatasync(operation) ? 5 : 0) }));
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  wal.append({ entries: [], mustSync: true }, () => {});
  const acknowledged: number[] = [];
  for (const index of [1, 2])
    wal.append({ entries: [entryOf(index)], mustSync: index > 1 }, () => acknowledged.push(index));
  const closed = wal.close();
  assert.equal(acknowledged.length, 0);
  fakes.clock.advance(10);
  await closed;
  assert.deepEqual(acknowledged, [1, 2]);
  assert.deepEqual(indexesOf((await openWal(fakes)).entries), [1, 2]);
});

test("create() keeps the contents of an existing directory, such as a mount point", async () => {
  const fakes = walFakes();
  fakes.disk.place(`${walDir}/lost+found/inode`, Uint8Array.of(1));
  await (await createWal(fakes)).close();
  assert.deepEqual(await fakes.disk.readdir(walDir), ["0000000000000000-0000000000000000.wal", "lost+found"]);
});

test("a lack of file descriptors during segment rotation delays the rotation and does not fail the WAL", async () => {
  for (const kind of ["create", "syncdir"]) {
    for (const spared of [0, 1]) {
      let seen = 0;
      let isArmed = false;
      const fault = (operation: DiskOperation) =>
        isArmed && operation.kind === kind && ++seen > spared && seen <= spared + 2 ? "EMFILE" : undefined;
      const fakes = walFakes(() => ({ fault }));
      const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
      isArmed = true;
      for (let index = 1; index <= 12; index++) {
        const written = appended(wal, { entries: [large(index)] });
        for (let hop = 0; hop < 200; hop++) fakes.clock.advance(await 10);
        await written;
      }
      await wal.close();
      assert.ok(seen > spared + 2 && (await segmentNames(fakes.disk)).length > 1, `${kind} after ${spared}`);
      assert.equal((await openWal(fakes)).entries.length, 12);
    }
  }
});

test("open() reports corruption if it reads past a snapshot record whose term differs from that of the entry at its index", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  await appended(wal, { entries: [entryOf(1), entryOf(2), entryOf(3)], hardState: state(1) });
  await wal.saveSnapshot({ index: 2, term: 2, confState });
  await appended(wal, { hardState: { ...state(2), term: 2 } });
  await wal.close();
  await assert.rejects(openWal(fakes), { name: "WalCorruptionError", expected: /entry 2 of term 2/ });
});

test("a log whose segment fills up with the last write of close() holds no lock afterwards", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 1024 });
  await appended(wal, { entries: [large(1)], mustSync: false });
  await wal.close();
  for (let hop = 0; hop < 200; hop++) await undefined;
  assert.equal((await openWal(fakes)).entries.length, 1);
});
