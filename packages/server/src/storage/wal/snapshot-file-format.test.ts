// Tests the reason that is given for each kind of invalid snapshot file.
import assert from "node:assert/strict";
import { test } from "node:test";
import { snappb } from "@etcd-ts/proto";
import { updateCrc32c } from "./crc32c.ts";
import { checkSnapshotFile, readPart } from "./snapshot-file-format.ts";
import { walFakes } from "./testing/wal-fixture.ts";

function fileOf(bytes: ArrayLike<number>) {
  const { disk } = walFakes();
  disk.place("snap", Uint8Array.from(bytes));
  return disk.open("snap", "read");
}

const check = async (bytes: ArrayLike<number>) => checkSnapshotFile(await fileOf(bytes));

/** Returns a file with a correct checksum around the given inner message. */
function wrapped(...inner: number[]): Uint8Array {
  const data = Uint8Array.from(inner);
  return snappb.Snapshot.encode({ crc: updateCrc32c(0, data, 0, data.length), data });
}

test("the data of a valid file is located without being read", async () => {
  const bytes = wrapped(0x0a, 2, 7, 8, 0x12, 2, 0x10, 5);
  const found = await check(bytes);

  assert.ok(typeof found === "object");
  assert.deepEqual([found.metadata.index, ...bytes.slice(found.dataStart, found.dataEnd)], [5, 7, 8]);
});

test("a file whose outer message is damaged is invalid", async () => {
  assert.equal(await check([]), "ended in a number");
  assert.equal(await check([0x08, 0x80, 0x80, 0x80, 0x80, 0x80, 1]), "a number that is too long");
  assert.equal(await check([0x10, 1]), "tag 16, expected 8");
  assert.equal(await check([0x08, 0, 0x12, 1, 0]), "empty snapshot");
  assert.equal(await check([0x08, 1, 0x12, 0]), "empty snapshot");
  assert.equal(await check([0x08, 1, 0x12, 2, 0]), "5 bytes, expected 6");
  assert.match(String(await check([0x08, 1, 0x12, 1, 0])), /^checksum 1, computed \d+$/);
});

test("a file whose checksum is right, but whose content is no snapshot, is invalid", async () => {
  assert.equal(await check(wrapped(0x0a, 1, 7)), "no metadata");
  assert.equal(await check(wrapped(0x1a, 0)), "field 3, which no snapshot has");
  assert.match(String(await check(wrapped(0x08, 0))), /^tag 8, length 0 at/);
  assert.match(String(await check(wrapped(0x0a, 2, 7))), /^tag 10, length 2 at/);
  assert.equal(typeof (await check(wrapped(0x12, 1, 0xff))), "string");
});

test("a read error is not mistaken for an invalid file, and a short read is an error", async (t) => {
  const file = await fileOf([1, 2, 3]);
  await assert.rejects(readPart(file, 1, 5), new RangeError("ended at 3, expected 5 bytes"));

  t.mock.method(file, "read", () => Promise.reject(new Error("EIO")));
  await assert.rejects(checkSnapshotFile(file), /EIO/);
});
