// Tests when the WAL writes and syncs, and what it does if that fails.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { DiskOperation } from "../../ports/testing/index.ts";
import { appended, createWal, entryOf, openWal, walDir, walFakes, walMetadata } from "./testing/wal-fixture.ts";
import { Wal } from "./wal.ts";
import { WalFailedError } from "./wal-errors.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const isDatasync = ({ kind }: DiskOperation) => kind === "datasync";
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

test("a slow disk blocks the event loop only if the sync mode and mayBlock allow it", async () => {
  for (const [syncMode, mayBlock, blocks] of [
    ["adaptive", undefined, true],
    ["adaptive", false, false],
    ["pool", undefined, false],
  ] as const) {
    const fakes = walFakes((clock) => ({ clock, delayMs: (operation) => (isDatasync(operation) ? 5 : 0) }));
    const wal = await createWal(fakes, { segmentSizeBytes: 4096, ...(syncMode === "pool" && { syncMode }) });
    if (mayBlock !== undefined) wal.mayBlock = () => mayBlock;

    wal.append({ entries: [entryOf(1)], mustSync: true }, () => {});
    assert.equal(wal.isBusy, !blocks);
  }
});

test("records that need no sync are written once they take 64 KiB, and a sync without records writes nothing", async () => {
  for (const syncMode of ["direct", "pool"] as const) {
    const fakes = walFakes();
    const wal = await createWal(fakes, { syncMode });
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
  }
});
