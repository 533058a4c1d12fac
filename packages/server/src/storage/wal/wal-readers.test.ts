// Tests the ways to read a WAL without opening it for writing.
import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyConfState } from "@etcd-ts/raft";
import type { FakeDisk } from "../../ports/testing/index.ts";
import { readCommittedEntries } from "./committed-entries.ts";
import { parseSegmentName, segmentsFrom } from "./segment-name.ts";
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

const committed = (commit: number, term = 1) => ({ term, vote: 1n, commit });
const snapshotAt = (index: number, term = 1) => ({ index, term, confState: emptyConfState() });

/** Returns a WAL of several segments, with the entries 1 to 6, of which 5 are committed. */
async function filled() {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 1024 });
  for (let index = 1; index <= 6; index++)
    await appended(wal, { entries: [entryOf(index, 1, 400)], hardState: committed(index - 1) });

  const read = async (firstIndex: number, lastIndex: number) => {
    const found: string[] = [];
    const consume = async (entries: readonly { index: number; term: number }[]) => {
      assert.ok(entries.length > 0);
      found.push(...entries.map(({ index, term }) => `${index}/${term}`));
    };
    await readCommittedEntries(fakes.disk, walDir, { firstIndex, lastIndex, consume });
    return found.join(" ");
  };
  return { fakes, disk: fakes.disk, wal, read };
}

test("the committed entries of a range are read across segments, and the uncommitted ones are not", async () => {
  const { read } = await filled();
  assert.deepEqual([await read(2, 4), await read(4, 9), await read(6, 9)], ["2/1 3/1 4/1", "4/1 5/1", ""]);
});

test("an entry that a new leader has overwritten is never read as committed", async () => {
  const { wal, read } = await filled();
  await appended(wal, { entries: [entryOf(7)] });
  await appended(wal, { entries: [entryOf(6, 2)], hardState: committed(5, 2) });
  await appended(wal, { entries: [entryOf(7, 2)], hardState: committed(7, 2) });

  assert.deepEqual([await read(5, 9), await read(7, 9)], ["5/1 6/2 7/2", "7/2"]);
});

test("a local snapshot commits the entries that it covers, and a snapshot from the leader ends the reading", async () => {
  for (const [term, expected] of [
    [1, "5/1 6/1"],
    [2, "5/1"],
  ] as const) {
    const { wal, read } = await filled();
    await wal.saveSnapshot(snapshotAt(3));
    await wal.saveSnapshot(snapshotAt(6, term));
    if (term === 2) await appended(wal, { hardState: committed(6, 2) });

    assert.equal(await read(5, 9), expected);
  }
});

test("reading committed entries stops quietly at a missing segment, but passes on the consumer's error", async () => {
  const { disk, read } = await filled();
  const consume = () => Promise.reject(new Error("upload failed"));
  await assert.rejects(readCommittedEntries(disk, walDir, { firstIndex: 1, lastIndex: 5, consume }), /upload failed/);

  await disk.remove(`${walDir}/${(await segmentNames(disk))[0]}`);
  assert.equal(await read(1, 5), "");
});

test("a WAL that is in use can be read from any snapshot", async () => {
  const { fakes, disk, wal } = await filled();
  for (const index of [2, 4, 6]) await wal.saveSnapshot(snapshotAt(index));

  const { entries, ...rest } = await Wal.read({ disk }, { dir: walDir, snapshot: { index: 4, term: 1 } });
  assert.deepEqual(
    entries.map(({ index }) => index),
    [5, 6],
  );
  assert.deepEqual(
    { ...rest, hardState: { ...rest.hardState } },
    { metadata: walMetadata, hardState: committed(5), loss: undefined },
  );

  assert.equal((await Wal.read(fakes, { dir: walDir, snapshot: { index: 2, term: 1 } })).entries.length, 4);
  await assert.rejects(
    Wal.read(fakes, { dir: walDir, snapshot: { index: 3, term: 1 } }),
    /the record of snapshot index 3/,
  );
});

test("a read notices the loss of synced records, but not of the sync mark", async () => {
  const { disk, wal } = await filled();
  await appended(wal, { entries: [entryOf(7)] });
  const last = `${walDir}/${(await segmentNames(disk)).at(-1)}`;
  const before = disk.contents(last).slice();
  await appended(wal, { entries: [entryOf(8)] });
  await wal.close();
  const isEndLost = async () => (await Wal.read({ disk }, { dir: walDir })).loss !== undefined;
  assert.equal(await isEndLost(), false);

  disk.place(last, before);
  assert.equal(await isEndLost(), true);
  await disk.remove(last);
  assert.equal(await isEndLost(), true);
  await disk.remove(`${walDir}/synced.tmp`);
  assert.equal(await isEndLost(), false);
});

test("only a name of two 16-digit numbers that are safe integers is that of a segment", () => {
  const name = "000000000000000a-00000000000000ff.wal";
  assert.deepEqual(parseSegmentName(name), { name, sequence: 10, firstIndex: 255 });

  for (const other of [
    `x${name}`,
    `${name}.broken`,
    name.slice(1),
    name.replace("00", "ff"),
    name.replace("-00", "-ff"),
  ]) {
    assert.equal(parseSegmentName(other), undefined, other);
  }
});

test("a gap in the segments, or no segment that is old enough, is corruption", () => {
  const names = [1, 2, 4].map((sequence) => ({ name: `s${sequence}`, sequence, firstIndex: 10 * sequence }));
  assert.deepEqual(segmentsFrom(names, "wal", 40), names.slice(2));

  assert.throws(() => segmentsFrom(names, "wal", 39), {
    file: "wal",
    expected: "segment 3 in the sequence",
    found: "s4",
  });
  assert.throws(() => segmentsFrom(names, "wal", 9), {
    expected: "a segment that begins at or before index 9",
    found: "s1",
  });
  assert.throws(() => segmentsFrom([], "wal", 0), { found: "none" });
});

test("a snapshot from the leader beyond the end of the log ends the reading of committed entries", async () => {
  const { wal, read } = await filled();
  await wal.saveSnapshot(snapshotAt(8, 2));
  assert.equal(await read(5, 9), "5/1");
});

test("the readers accept a cut record only at the end of the last segment, and close every file", async () => {
  for (const isLast of [true, false]) {
    const { fakes, disk, wal } = await filled();
    await appended(wal, { entries: [entryOf(7)] });
    await wal.close();
    const path = `${walDir}/${(await segmentNames(disk)).at(isLast ? -1 : 0)}`;
    const bytes = disk.contents(path);
    disk.place(path, bytes.slice(0, bytes.findLastIndex((byte) => byte !== 0) - 2));

    const before = disk.trace().length;
    const outcomes = await Promise.allSettled([
      Wal.validSnapshots(fakes, { dir: walDir }),
      Wal.read(fakes, { dir: walDir, snapshot: { index: 0, term: 0 } }),
    ]);
    for (const outcome of outcomes)
      assert.equal(outcome.status === "rejected" ? outcome.reason.file : undefined, isLast ? undefined : path);

    await readCommittedEntries(disk, walDir, { firstIndex: 1, lastIndex: 9, consume: async () => {} });
    const trace = disk.trace().slice(before);
    assert.equal(trace.match(/^close /gm)?.length, trace.match(/^open /gm)?.length);
  }
});

test("segments before a gap, which an interrupted removal leaves, are not searched for snapshots", async () => {
  const { fakes, disk, wal } = await filled();
  await wal.saveSnapshot(snapshotAt(5));
  await disk.remove(`${walDir}/${(await segmentNames(disk))[1]}`);

  assert.deepEqual(
    (await Wal.validSnapshots(fakes, { dir: walDir })).map(({ index }) => index),
    [5],
  );
});

test("committed entries are passed on while the log is read, and no segment beyond the range is opened", async () => {
  const { disk } = await filled();
  const batches: number[][] = [];
  const consume = async (entries: readonly { index: number }[]) => void batches.push(entries.map(({ index }) => index));
  const before = disk.trace().length;
  await readCommittedEntries(disk, walDir, { firstIndex: 1, lastIndex: 2, consume });

  const opened = disk.trace().slice(before);
  assert.deepEqual([batches, opened.match(/^open /gm)?.length], [[[1, 2]], 1]);

  batches.length = 0;
  await readCommittedEntries(disk, walDir, { firstIndex: 1, lastIndex: 9, consume });
  assert.deepEqual([batches.flat(), batches.length > 1], [[1, 2, 3, 4, 5], true]);
});

/** Returns the WAL as a new process has it, which may append what one process would refuse. */
async function reopened({ disk, wal }: { disk: FakeDisk; wal: Wal }): Promise<Wal> {
  await wal.close();
  return (await openWal({ ...walFakes(), disk })).wal;
}

test("a gap in the entries, or a leader's snapshot at the first wanted index, ends the reading", async () => {
  const gap = await filled();
  await appended(await reopened(gap), { entries: [entryOf(8)], hardState: committed(8) });
  assert.equal(await gap.read(5, 9), "5/1");

  const replaced = await filled();
  await replaced.wal.saveSnapshot(snapshotAt(6, 2));
  assert.equal(await replaced.read(6, 9), "");
});

test("an inspection refuses a log that lacks committed entries, or the record of any snapshot", async () => {
  const { disk, wal } = await filled();
  await appended(await reopened({ disk, wal }), { hardState: committed(9) });
  await assert.rejects(Wal.read({ disk }, { dir: walDir }), { expected: "entries up to the committed index 9" });

  await disk.remove(`${walDir}/${(await segmentNames(disk))[0]}`);
  await assert.rejects(Wal.read({ disk }, { dir: walDir }), { expected: "a segment that begins at or before index 0" });
});
