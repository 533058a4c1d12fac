// Tests when the WAL writes and syncs, and what it does if that fails.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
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
import { WalFailedError } from "./wal-errors.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const large = (index: number) => entryOf(index, 1, 1000);

test("create() syncs the parent directory, unless it may not open it", async () => {
  for (const [dir, parent] of [
    ["member/wal", "member"],
    ["wal", "."],
    ["/wal", "/"],
  ] as const) {
    const create = (code: "EACCES" | "EIO") => {
      const fault = ({ kind, path }: DiskOperation) => (kind === "syncdir" && path === parent ? code : undefined);
      const fakes = walFakes(() => ({ fault }));
      return Wal.create(fakes, { dir, metadata: walMetadata, segmentSizeBytes: 512 });
    };

    await create("EACCES");
    await assert.rejects(create("EIO"), { code: "EIO" });
  }
});

test("a new segment begins with the hard state, whichever of its fields are set", async () => {
  const empty = { term: 0, vote: 0n, commit: 0 };
  for (const fields of [{ term: 1 }, { vote: 1n }, { commit: 1 }]) {
    const fakes = walFakes();
    const wal = await createWal(fakes, { segmentSizeBytes: 512 });
    await wal.saveSnapshot({ index: 8, term: 1, confState });
    await appended(wal, { entries: [large(9)], hardState: { ...empty, ...fields } });
    await wal.saveSnapshot({ index: 20, term: 1, confState });
    await wal.close();

    const { hardState } = await openWal(fakes, { snapshot: { index: 20, term: 1 }, segmentSizeBytes: 512 });
    assert.deepEqual(hardState, { ...empty, ...fields });
  }
});

test("a switch of segments syncs the full one, and a failure of that sync or of the rename is fatal", async () => {
  for (const failing of ["datasync", "rename"]) {
    let isBroken = false;
    const fault = ({ kind }: DiskOperation) => (isBroken && kind === failing ? "EIO" : undefined);
    const fakes = walFakes(() => ({ fault }));
    const wal = await createWal(fakes, { segmentSizeBytes: 512 });

    isBroken = true;
    await appended(wal, { entries: [large(1)], mustSync: false, mustWrite: true });
    await assert.rejects(appended(wal, { mustSync: false }), WalFailedError);
  }
});

test("records that need no sync are written once they take 64 KiB, and a sync without records writes nothing", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  const operationsOf = async (batch: Parameters<typeof appended>[1]) => {
    const before = fakes.disk.trace().length;
    await appended(wal, batch);
    const trace = fakes.disk.trace().slice(before);
    return trace.match(/^\w+(?= \S+\.wal)/gm) ?? [];
  };

  assert.deepEqual(await operationsOf({ entries: [entryOf(1, 1, 65_000)], mustSync: false }), []);
  assert.deepEqual(await operationsOf({ entries: [large(2)], mustSync: false }), ["write"]);
  assert.equal(await fakes.disk.stat(`${walDir}/synced.tmp`), undefined);
  assert.deepEqual(await operationsOf({}), ["datasync"]);
});

/** Returns an entry without the cost of filling its data. */
const blank = (index: number, sizeBytes: number) => ({ ...entryOf(index), data: new Uint8Array(sizeBytes) });

/** Returns an entry whose record takes exactly `recordBytes`, a multiple of eight, if it is of 16 KiB to 2 MiB. */
const filling = (index: number, recordBytes: number) => blank(index, recordBytes - 32);

test("a group ends with the batch that takes it to 4 MiB", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  const before = fakes.disk.trace().length;
  // Batches that are appended during an acknowledgement wait in the queue.
  wal.append({ entries: [], mustSync: true }, () => {
    for (let index = 1; index <= 5; index++)
      wal.append({ entries: [filling(index, 2 ** 20)], mustSync: true }, () => {});
  });
  await appended(wal, {});

  const trace = fakes.disk.trace().slice(before);
  assert.deepEqual(trace.match(/(?<=^write \S+\.wal\S* \d+\+)\d+/gm)?.map(Number), [4 * 2 ** 20, 2 ** 20]);
  await wal.close();
});

test("a write of up to 512 KiB is made at once, and one of 64 KiB is not buffered", async () => {
  for (const [recordBytes, isBusy] of [
    [2 ** 16, false],
    [2 ** 19, false],
    [2 ** 19 + 8, true],
  ] as const) {
    const fakes = walFakes((clock) => ({ clock, delayMs: ({ range }) => (range?.sizeBytes === recordBytes ? 5 : 0) }));
    const wal = await createWal(fakes, { segmentSizeBytes: 2 ** 23 });
    wal.append({ entries: [filling(1, recordBytes)], mustSync: false }, () => {});

    assert.deepEqual([wal.isBusy, fakes.disk.trace().includes(`+${recordBytes}\n`)], [isBusy, true]);
  }
});

test("at most 65,536 batches wait for the disk", async () => {
  const fakes = walFakes((clock) => ({ clock, delayMs: ({ kind }) => (kind === "datasync" ? 5 : 0) }));
  const wal = await createWal(fakes, { segmentSizeBytes: 512 });
  const append = () => wal.append({ entries: [], mustSync: false }, () => {});
  wal.append({ entries: [], mustSync: true }, () => {});
  for (let i = 0; i < 65_536; i++) append();

  assert.throws(append, /the log's queue is full/);
});

test("the next segment is named after the last entry, or after a later snapshot from the leader", async () => {
  for (const [snapshotIndex, name] of [
    [1, "0000000000000001-0000000000000003.wal"],
    [9, "0000000000000001-000000000000000a.wal"],
  ] as const) {
    const fakes = walFakes();
    const wal = await createWal(fakes, { segmentSizeBytes: 512 });
    await appended(wal, { entries: [entryOf(1), entryOf(2)] });
    await wal.saveSnapshot({ index: snapshotIndex, term: 1, confState });
    for (let term = 1; term <= 20; term++) await appended(wal, { hardState: { term, vote: 0n, commit: 1 } });

    assert.equal((await segmentNames(fakes.disk))[1], name);
  }
});

test("the next segment is prepared when the current one is half full, and used when it is exactly full", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 2 ** 17 });
  const headBytes = Number(/^write \S+ 0\+(\d+)/m.exec(fakes.disk.trace())?.[1]);
  const namesAfter = async (index: number, recordBytes: number) => {
    await appended(wal, { entries: [filling(index, recordBytes)] });
    await setImmediate();
    return (await fakes.disk.readdir(walDir)).filter((name) => name !== "synced.tmp").map((name) => name.slice(-5));
  };

  assert.deepEqual(await namesAfter(1, 2 ** 15 - headBytes), ["0.wal"]);
  assert.deepEqual((await namesAfter(2, 2 ** 15)).sort(), ["0.tmp", "0.wal"]);
  assert.deepEqual(await namesAfter(3, 2 ** 16), ["0.wal", "4.wal"]);
});
