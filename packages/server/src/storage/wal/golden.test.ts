import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { SnapshotFiles } from "./snapshot-files.ts";
import { appended, createWal, entryOf, openWal, type WalFakes, walDir, walFakes } from "./testing/wal-fixture.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const tuning = { segmentSizeBytes: 4096, segmentsKept: 1 };
const large = (index: number) => entryOf(index, 1, 1000);

/**
 * Asserts that a trace of disk operations equals `testdata/NAME.trace`. With REWRITE_GOLDEN=1, it first rewrites that
 * file.
 */
function assertTrace(name: string, trace: string): void {
  const path = new URL(`../../../src/storage/wal/testdata/${name}.trace`, import.meta.url);
  if (process.env["REWRITE_GOLDEN"] === "1") writeFileSync(path, trace);
  assert.equal(trace, readFileSync(path, "utf8"));
}

/** Returns the trace of the disk operations that `act` causes. */
async function traceOf({ disk }: WalFakes, act: () => Promise<unknown>): Promise<string> {
  const before = disk.trace().length;
  await act();
  return disk.trace().slice(before);
}

test("create() builds the first segment under a temporary name, syncs it, renames it, and syncs the directory", async () => {
  const fakes = walFakes();
  assertTrace("create", await traceOf(fakes, () => createWal(fakes, tuning)));
});

test("appending a batch of entries takes one write and one sync", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, tuning);
  assertTrace("append", await traceOf(fakes, () => appended(wal, { entries: [entryOf(1), entryOf(2)] })));
});

test("rotation syncs the new segment's first records before renaming it, and syncs the directory before using it", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, tuning);
  const act = async () => {
    for (let index = 1; index <= 5; index++) await appended(wal, { entries: [large(index)] });
  };
  assertTrace("rotate", await traceOf(fakes, act));
});

test("a snapshot is saved to its file, then recorded in the WAL, and then old segments are removed", async () => {
  const fakes = walFakes();
  await fakes.disk.mkdir("member/snap");
  const wal = await createWal(fakes, tuning);
  const files = new SnapshotFiles(fakes, { dir: "member/snap" });
  for (let index = 1; index <= 9; index++)
    await appended(wal, { entries: [large(index)], hardState: { term: 1, vote: 1n, commit: index } });
  const act = async () => {
    await files.save({ data: Uint8Array.of(1), metadata: { confState, index: 9, term: 1 } });
    await wal.saveSnapshot({ index: 9, term: 1, confState });
    await wal.release(9);
    await files.prune(1);
  };
  assertTrace("snapshot-and-release", await traceOf(fakes, act));
});

test("opening an intact segment writes nothing, and syncs data that a crash may have left in the page cache", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, tuning);
  await appended(wal, { entries: [entryOf(1)] });
  await wal.close();
  const act = async () => {
    const opened = await openWal(fakes, tuning);
    await appended(opened.wal, { entries: [entryOf(2)] });
    await opened.wal.close();
  };
  assertTrace("open", await traceOf(fakes, act));
});

test("repair copies the torn segment before it truncates it", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, tuning);
  await appended(wal, { entries: [large(1)] });
  await appended(wal, { entries: [large(2)] });
  const path = `${walDir}/0000000000000000-0000000000000000.wal`;
  const torn = fakes.disk.contents(path).fill(0, 1536, 2048);
  const disk = fakes.disk.killProcess();
  disk.place(path, torn);
  const killed = { ...fakes, disk };
  assertTrace("repair", await traceOf(killed, () => openWal(killed, tuning)));
});

test("opening a WAL zeroes the bytes after the last record", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, tuning);
  await appended(wal, { entries: [entryOf(1)] });
  const path = `${walDir}/0000000000000000-0000000000000000.wal`;
  const disk = fakes.disk.killProcess();
  disk.place(path, fakes.disk.contents(path).fill(0xff, 768, 771));

  const opened = await openWal({ ...fakes, disk }, tuning);
  assert.equal(opened.entries.length, 1);
  assert.deepEqual([...new Set(disk.contents(path).subarray(512))], [0]);
});
