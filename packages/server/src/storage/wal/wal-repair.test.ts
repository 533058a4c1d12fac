// Tests what opening a WAL does to the space after its last record, and what it reports about a lost or torn end.
import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedLog } from "../../ports/testing/index.ts";
import { readSyncMark } from "./sync-mark.ts";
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

/** The size of a new segment's file, which is a quarter of the segment size. */
const fileBytes = 8190;
const tuning = { segmentSizeBytes: 4 * fileBytes };

/** Returns a closed WAL with two synced entries, of which the second lies between the offsets `start` and `end`. */
async function written() {
  const fakes = { ...walFakes(), log: new RecordedLog() };
  const ends: number[] = [];
  for (const index of [1, 2]) {
    const wal = index === 1 ? await createWal(fakes, tuning) : (await openWal(fakes, tuning)).wal;
    await appended(wal, { entries: [entryOf(index, 1, 1200)] });
    await wal.close();
    ends.push((await readSyncMark(fakes.disk, { dir: walDir, metadata: walMetadata }))!.offset);
  }

  const path = `${walDir}/${(await segmentNames(fakes.disk))[0]}`;
  const zero = (from: number) => fakes.disk.place(path, fakes.disk.contents(path).slice().fill(0, from));
  return { fakes, path, zero, start: ends[0]!, end: ends[1]! };
}

test("a stray byte anywhere in the space after the last record is zeroed", async () => {
  for (const position of [4096, 4100, 4104, 4108, 8189]) {
    const { fakes, path, end } = await written();
    fakes.disk.flip(path, { position, mask: 1 });
    await openWal(fakes, tuning);

    const rest = fakes.disk.contents(path).slice(end);
    assert.deepEqual([rest.length, rest.includes(1)], [8192 - end, false], `${position}`);
  }
});

test("a WAL that ends before its sync mark is refused with what is missing", async () => {
  const { fakes, path, zero, start, end } = await written();
  const loss = { file: path, offset: start, expected: `synced records up to offset ${end}` };

  zero(2048);
  await assert.rejects(openWal(fakes, tuning), { ...loss, found: "a damaged or truncated record" });
  zero(start);
  await assert.rejects(openWal(fakes, tuning), { ...loss, found: "no more records" });
});

test("a lost end that is accepted, or a torn record that was never synced, is logged and kept in a copy", async () => {
  for (const isLost of [true, false]) {
    const { fakes, path, zero, start } = await written();
    zero(isLost ? start : 2048);
    if (!isLost) await fakes.disk.remove(`${walDir}/synced.tmp`);
    const damaged = fakes.disk.contents(path).slice();

    assert.equal((await openWal(fakes, { ...tuning, acceptsLostEnd: isLost })).entries.length, 1);
    const text = isLost
      ? "the end of the WAL is lost; continuing without it"
      : "repaired a torn record at the end of the WAL";
    assert.deepEqual(fakes.log.take(), [[`warn: ${text}`, { path, offset: start }]]);
    assert.deepEqual(fakes.disk.cutPower({ survival: "none" }).contents(`${path}.broken`), damaged);
  }
});

test("a WAL is repaired even if there is no room for the copy", async () => {
  const { fakes, path, zero } = await written();
  zero(2048);
  const disk = fakes.disk.killProcess({
    fault: (one) => (one.kind === "write" && one.path.endsWith(".broken") ? "ENOSPC" : undefined),
  });
  await openWal({ ...fakes, disk }, { ...tuning, acceptsLostEnd: true });

  assert.equal(fakes.log.take(/failed to keep a copy/)[0]?.[1]?.["path"], `${path}.broken`);
  assert.equal(await disk.stat(`${path}.broken`), undefined);
});

test("a WAL whose last segment is missing is refused", async () => {
  const { fakes } = await written();
  const { wal } = await openWal(fakes, tuning);
  await appended(wal, { entries: [entryOf(3, 1, tuning.segmentSizeBytes)] });
  await appended(wal, { entries: [entryOf(4)] });
  await wal.close();

  const file = `${walDir}/${(await segmentNames(fakes.disk))[1]}`;
  await fakes.disk.remove(file);
  const loss = { file, expected: "a segment with synced records", found: "no such file" };
  await assert.rejects(openWal(fakes, tuning), loss);
});

test("no copy is kept of a segment that is intact, or only short", async () => {
  const { fakes, path, zero, start } = await written();
  await (await openWal(fakes, { ...tuning, acceptsLostEnd: true })).wal.close();
  zero(start);
  await openWal(fakes, { ...tuning, acceptsShortWal: true });

  assert.equal(await fakes.disk.stat(`${path}.broken`), undefined);
});

test("opening a WAL rewrites only what follows its sync mark, and leaves intact free space alone", async () => {
  const { fakes } = await written();
  const before = fakes.disk.trace().length;
  await openWal(fakes, tuning);

  assert.doesNotMatch(fakes.disk.trace().slice(before), /^(write|truncate|preallocate) /m);
});

test("a loss that has been accepted once is not reported again", async () => {
  const { fakes, zero, start } = await written();
  zero(start);
  await (await openWal(fakes, { ...tuning, acceptsShortWal: true })).wal.close();

  assert.equal((await openWal(fakes, tuning)).entries.length, 1);
});

test("a WAL that ends early, but has data further on, is damaged and not only short", async () => {
  const { fakes, path, zero, start } = await written();
  zero(start);
  fakes.disk.flip(path, { position: 8189, mask: 1 });

  await assert.rejects(openWal(fakes, { ...tuning, acceptsShortWal: true }), { name: "WalCorruptionError" });
});

test("a segment that is cut between two records is only short", async () => {
  const { fakes, path, start } = await written();
  fakes.disk.place(path, fakes.disk.contents(path).slice(0, start));

  await assert.rejects(openWal(fakes, tuning), { name: "ShortWalError" });
});

test("a copy of a growing segment, which ends with a page within a record, is only short", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  const withZeros = { ...entryOf(2), data: new Uint8Array(5000).fill(1, 2000) };
  for (const entry of [entryOf(1), withZeros]) await appended(wal, { entries: [entry] });
  await wal.close();
  const path = `${walDir}/${(await segmentNames(fakes.disk))[0]}`;
  const whole = fakes.disk.contents(path);

  fakes.disk.place(path, whole.slice(0, 4096));
  await assert.rejects(openWal(fakes), { name: "ShortWalError" });
  fakes.disk.place(path, whole.slice(0, 4104));
  await assert.rejects(openWal(fakes), { name: "WalCorruptionError" });
});

test("a bug while the damaged segment is copied is not taken for a disk fault", async (t) => {
  const { fakes, zero } = await written();
  zero(2048);
  const open = fakes.disk.open.bind(fakes.disk);
  t.mock.method(fakes.disk, "open", (...[path, mode]: Parameters<typeof open>) =>
    path.endsWith(".broken") ? Promise.reject(new TypeError("bug")) : open(path, mode),
  );

  await assert.rejects(openWal(fakes, { ...tuning, acceptsLostEnd: true }), TypeError);
});

test("without a sync mark, opening a WAL rewrites exactly its records", async () => {
  const { fakes, path, end } = await written();
  await fakes.disk.remove(`${walDir}/synced.tmp`);
  const before = fakes.disk.trace().length;
  await openWal(fakes, tuning);

  const trace = fakes.disk.trace().slice(before);
  assert.deepEqual(trace.match(/^write .*/gm), [`write ${path} 0+${end}`]);
});

test("a segment that exceeds a lowered segment size is followed by a new one, and a cut in it is then corruption", async () => {
  const { fakes, path } = await written();
  const { wal } = await openWal(fakes, { segmentSizeBytes: 1024 });
  for (const index of [3, 4]) await appended(wal, { entries: [entryOf(index)] });
  await wal.close();
  assert.equal((await segmentNames(fakes.disk)).length, 2);

  fakes.disk.place(path, fakes.disk.contents(path).slice(0, -16));
  await assert.rejects(openWal(fakes, tuning), { name: "WalCorruptionError", file: path });
});
