// Tests how much space a WAL zeroes ahead of its records, and what it does if that fails.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { DiskError } from "../../ports/index.ts";
import type { DiskFault, DiskOperation } from "../../ports/testing/index.ts";
import { appended, createWal, entryOf, openWal, type WalFakes, walDir, walFakes } from "./testing/wal-fixture.ts";
import type { Wal } from "./wal.ts";
import { WalFailedError } from "./wal-errors.ts";

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
const firstSegment = `${walDir}/0000000000000000-0000000000000000.wal`;

/** Appends and syncs `count` entries one by one, from index `first` on. */
async function appendEach(wal: Wal, { first = 1, count = 1, sizeBytes = 8 * kibibyte }): Promise<void> {
  const data = new Uint8Array(sizeBytes).fill(1);
  for (let index = first; index < first + count; index++)
    await appended(wal, { entries: [{ ...entryOf(index), data }] });
  await setImmediate();
}

/** Returns the total size of all files of the WAL, without the sync mark. */
async function walBytes({ disk }: WalFakes): Promise<number> {
  const names = (await disk.readdir(walDir)).filter((name) => name !== "synced.tmp");
  const stats = await Promise.all(names.map((name) => disk.stat(`${walDir}/${name}`)));
  return stats.reduce((sum, stat) => sum + stat!.sizeBytes, 0);
}

/** Returns fakes whose disk fails the zeroing of the first segment once that has been created. */
function failingZeroing(fault: DiskFault): WalFakes {
  const isZeroing = ({ kind, range }: DiskOperation) => kind === "preallocate" && range!.sizeBytes > mebibyte;
  return walFakes(() => ({ fault: (operation) => (isZeroing(operation) ? fault : undefined) }));
}

test("small writes are kept within zeroed space, which grows by 1 MiB as they use it up", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);

  const sizes = [];
  for (let round = 0; round < 4; round++) {
    await appendEach(wal, { first: 1 + 64 * round, count: 64 });
    sizes.push(await walBytes(fakes));
  }
  await wal.close();

  assert.deepEqual(sizes, [mebibyte, 2 * mebibyte, 2 * mebibyte, 3 * mebibyte]);
  assert.equal((await openWal(fakes)).entries.length, 256);
});

test("no space is zeroed while writes are large, and zeroing resumes after the records when they are small again", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  const before = fakes.disk.trace().length;

  await appendEach(wal, { count: 12, sizeBytes: 256 * kibibyte });
  assert.doesNotMatch(fakes.disk.trace().slice(before), /^preallocate /m);

  await appendEach(wal, { first: 13, count: 40, sizeBytes: 100 });
  await wal.close();
  assert.equal(await walBytes(fakes), 4 * mebibyte);
  assert.equal((await openWal(fakes)).entries.length, 52);
});

test("space is zeroed only when all records are synced, and never beyond the segment size", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  const sizeOfFirst = async () => (await fakes.disk.stat(firstSegment))!.sizeBytes;

  await appended(wal, { entries: [entryOf(1, 1, 3500)], mustSync: false, mustWrite: true });
  assert.ok((await sizeOfFirst()) < 3700);

  await appendEach(wal, { first: 2, sizeBytes: 10 });
  assert.equal(await sizeOfFirst(), 4096);
});

test("if there is no room for the zeros, records are still appended", async () => {
  const fakes = failingZeroing("ENOSPC");
  const wal = await createWal(fakes);
  await appendEach(wal, { count: 160 });
  await wal.close();

  assert.equal((await openWal(fakes)).entries.length, 160);
  assert.ok((await walBytes(fakes)) < 2 * mebibyte);
});

test("an I/O error while zeroing is fatal, because the content of that space is unknown", async () => {
  const wal = await createWal(failingZeroing("EIO"));
  await assert.rejects(appendEach(wal, { count: 160 }), WalFailedError);
});

test("a failed fsync of the zeros is fatal, even for lack of space", async (t) => {
  const fakes = walFakes();
  const wal = await createWal(fakes);
  const files = Object.getPrototypeOf(await fakes.disk.open(firstSegment, "read"));
  const failure = new DiskError("ENOSPC", { operation: "datasync", path: firstSegment });
  t.mock.method(files, "preallocate", () => Promise.reject(failure));

  await assert.rejects(appendEach(wal, { count: 160 }), WalFailedError);
});
