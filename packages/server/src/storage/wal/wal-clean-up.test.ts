// Tests that a WAL closes its files and keeps its first error, whichever disk operation fails.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { emptyConfState } from "@etcd-ts/raft";
import type { DiskOperation } from "../../ports/testing/index.ts";
import { SnapshotFiles } from "./snapshot-files.ts";
import { appended, createWal, entryOf, openWal, segmentNames, type WalFakes, walFakes } from "./testing/wal-fixture.ts";

const tuning = { segmentSizeBytes: 1024, segmentsKept: 1 };
const metadata = { index: 1, term: 1, confState: emptyConfState() };

/** Creates a WAL, rotates it, releases its first segment, saves a snapshot file, and opens both again. */
async function useFiles(fakes: WalFakes): Promise<void> {
  const wal = await createWal(fakes, tuning);
  try {
    await appended(wal, { entries: [entryOf(1, 1, 1100)], hardState: { term: 1, vote: 0n, commit: 1 } });
    await appended(wal, { entries: [entryOf(2, 1, 600)] });
    await wal.saveSnapshot({ ...metadata, index: 2 });
    await wal.release(2);
  } finally {
    await wal.close();
  }
  await (await openWal(fakes, { ...tuning, snapshot: { index: 2, term: 1 } })).wal.close();

  const files = new SnapshotFiles(fakes, { dir: "member" });
  await files.save({ data: Uint8Array.of(1), metadata });
  await files.loadNewest();
}

test("whichever disk operation fails, every file is closed, and the error is that of the disk", async () => {
  for (let failing = 1; ; failing++) {
    let openCount = 0;
    let failed = "nothing";
    let count = 0;
    const fault = ({ kind, path }: DiskOperation) => {
      if (kind !== "close" && ++count === failing) {
        failed = `${kind} ${path}`;
        return "EIO";
      }
      if (kind === "close") openCount--;
      else if (kind === "open" || kind === "create") openCount++;
      return undefined;
    };

    const outcome = await useFiles(walFakes(() => ({ fault }))).catch((error: Error) => error.message);
    await setImmediate();
    assert.equal(openCount, 0, failed);
    if (outcome !== undefined) assert.match(outcome, /EIO/, failed);
    if (failed === "nothing") return assert.equal(outcome, undefined);
  }
});

test("a failed release neither blocks the next one nor the close, which can be repeated", async () => {
  let isFailing = true;
  const fakes = walFakes(() => ({ fault: ({ kind }) => (isFailing && kind === "remove" ? "EIO" : undefined) }));
  const wal = await createWal(fakes, tuning);
  for (const index of [1, 2]) await appended(wal, { entries: [entryOf(index, 1, 1100)] });
  await appended(wal, {});
  await assert.rejects(wal.release(2), /Check the disk/);

  isFailing = false;
  await wal.release(2);
  assert.equal((await segmentNames(fakes.disk)).length, 2);

  isFailing = true;
  await assert.rejects(wal.release(3));
  const closed = wal.close();
  assert.equal(wal.close(), closed);
  await closed;
});

test("a release that removes nothing, and a close after a sync, do not sync anything", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  await appended(wal, { entries: [entryOf(1)] });
  const before = fakes.disk.trace().length;
  await wal.release(1);
  await new SnapshotFiles(fakes, { dir: "member" }).prune(1);
  await wal.close();

  assert.doesNotMatch(fakes.disk.trace().slice(before), /^(datasync|sync|syncdir) /m);
});

test("a close syncs the records that were only written, unless the WAL has failed", async () => {
  for (const hasFailed of [false, true]) {
    let isFailing = false;
    const fakes = walFakes(() => ({ fault: ({ kind }) => (isFailing && kind === "write" ? "EIO" : undefined) }));
    const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
    await appended(wal, { entries: [entryOf(1)], mustSync: false, mustWrite: true });
    isFailing = hasFailed;
    if (hasFailed) await assert.rejects(appended(wal, { entries: [entryOf(2)] }));
    await wal.close();

    assert.equal(fakes.disk.trace().includes("datasync"), !hasFailed);
  }
});

test("a WAL that is created and closed without an append is not synced again", async () => {
  const fakes = walFakes();
  await (await createWal(fakes, tuning)).close();
  assert.doesNotMatch(fakes.disk.trace(), /datasync/);
});
