import assert from "node:assert/strict";
import { test } from "node:test";
import type { raftpb } from "@etcd-ts/proto";
import fc from "fast-check";
import { recordTypes } from "./frame.ts";
import { appended, createWal, entryOf, openWal, type WalFakes, walDir, walFakes } from "./testing/wal-fixture.ts";
import { ShortWalError, WalCorruptionError } from "./wal-errors.ts";

const path = `${walDir}/0000000000000000-0000000000000000.wal`;
/**
 * The hard state of the test log. Its vote is a realistic member ID, so that a hard state misread as an entry has an
 * impossible term.
 */
const state = { term: 1, vote: 0x8e9e_05c5_2164_694dn, commit: 3 };
const written: readonly raftpb.Entry[] = [entryOf(1), entryOf(2, 1, 700), entryOf(3), entryOf(4)];

/** Creates and closes a log of a few records, in a file without preallocated space. */
async function closedLog(): Promise<{ fakes: WalFakes; bytes: Uint8Array }> {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 0 });
  await appended(wal, { entries: written.slice(0, 3), hardState: state });
  await wal.close();
  return { fakes, bytes: fakes.disk.contents(path) };
}

/** Opens a log that consists of `bytes`, and returns its entries, or "corrupt" on a `WalCorruptionError`. */
async function outcome(fakes: WalFakes, bytes: Uint8Array): Promise<readonly raftpb.Entry[] | "corrupt"> {
  fakes.disk.place(path, bytes);
  try {
    const { wal, entries } = await openWal(fakes, { segmentSizeBytes: 0 });
    await wal.close();
    return entries;
  } catch (error) {
    if (error instanceof WalCorruptionError) return "corrupt";
    throw error;
  }
}

test("any flipped bit in the WAL is detected as corruption or leaves the entries unchanged (etcd-io/etcd#14102)", async () => {
  const { fakes, bytes } = await closedLog();
  const harmless: number[] = [];
  for (let bit = 0; bit < bytes.byteLength * 8; bit++) {
    const damaged = bytes.slice();
    damaged[bit >>> 3]! ^= 1 << (bit & 7);
    const found = await outcome(fakes, damaged);
    if (found === "corrupt") continue;
    assert.deepEqual(found, written.slice(0, 3), `bit ${bit}`);
    harmless.push(bit);
  }
  // The only harmless flips are in padding and in header bits that the reader ignores.
  assert.ok(harmless.length < 0.05 * bytes.byteLength * 8, `${harmless.length} bits`);
});

test("a log truncated at any point loses only its tail or is rejected, and never yields wrong records", async () => {
  const { fakes, bytes } = await closedLog();
  for (let length = 0; length < bytes.byteLength; length++) {
    const found = await outcome(fakes, bytes.slice(0, length));
    if (found !== "corrupt") assert.deepEqual(found, written.slice(0, found.length), `length ${length}`);
  }
});

test("a record length far beyond the end of the file is reported as corruption", async () => {
  const { fakes, bytes } = await closedLog();
  for (const top of [0x00, 0x7f, 0x80, 0xff]) {
    const damaged = bytes.slice();
    damaged.fill(0xff, 0, 7);
    damaged[7] = top;
    assert.equal(await outcome(fakes, damaged), "corrupt");
  }
});

test("a log that consists of random bytes is rejected", async () => {
  const { fakes } = await closedLog();
  const noise = fc.uint8Array({ minLength: 600, maxLength: 600 });
  await fc.assert(
    fc.asyncProperty(noise, async (bytes) => assert.equal(await outcome(fakes, bytes), "corrupt")),
    { numRuns: 200 },
  );
});

test("a hard state record without a vote is reported as corruption if a flipped bit changes its type to entry", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 0 });
  await appended(wal, { entries: written, hardState: { term: 2, vote: 0n, commit: 2 } });
  await wal.close();
  const bytes = fakes.disk.contents(path);
  bytes[Buffer.from(bytes).lastIndexOf(Uint8Array.of(0x08, recordTypes.state, 0x10)) + 1] = recordTypes.entry;
  assert.equal(await outcome(fakes, bytes), "corrupt");
});

test("a log that ends before its sync mark is short only if nothing follows its end, and only then can be accepted", async () => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 16_384 });
  await appended(wal, { entries: [entryOf(1)] });
  const earlier = fakes.disk.contents(path).slice();
  await appended(wal, { entries: [entryOf(2, 1, 3_000), entryOf(3)] });
  await wal.close();
  const whole = fakes.disk.contents(path).slice();

  const open = (bytes: Uint8Array, acceptsShortWal: boolean) => {
    fakes.disk.place(path, bytes);
    return openWal(fakes, { segmentSizeBytes: 16_384, acceptsShortWal });
  };
  for (const short of [earlier, whole.slice().fill(0, 1_024)]) await assert.rejects(open(short, false), ShortWalError);
  for (const damaged of [whole.slice().fill(0, 1_024, 1_536), whole.slice(0, 1_024)])
    await assert.rejects(open(damaged, true), { name: "WalCorruptionError" });

  const opened = await open(earlier, true);
  await opened.wal.close();
  assert.deepEqual(opened.entries, [entryOf(1)]);
});

test("a flipped bit in the last synced record never passes for a short log, even if the record has a sector of zeros", async () => {
  const fakes = walFakes();
  const options = { segmentSizeBytes: 4_096, acceptsShortWal: true };
  const last = { ...entryOf(2), data: new Uint8Array(1_100).fill(7, 1_090) };
  const wal = await createWal(fakes, options);
  await appended(wal, { entries: [entryOf(1)] });
  const start = fakes.disk.contents(path).findLastIndex((byte) => byte !== 0) + 1;
  await appended(wal, { entries: [last] });
  await wal.close();
  const whole = fakes.disk.contents(path).slice();
  const end = whole.findLastIndex((byte) => byte !== 0) + 1;

  // Flip every bit of the record's header and fields, and one of each later byte.
  for (let bit = start * 8; bit < end * 8; bit += bit < (start + 40) * 8 ? 1 : 9) {
    const damaged = whole.slice();
    damaged[bit >>> 3]! ^= 1 << (bit & 7);
    fakes.disk.place(path, damaged);

    const opened = await openWal(fakes, options).catch((error: Error) =>
      assert.equal(error.name, "WalCorruptionError"),
    );
    await opened?.wal.close();
    if (opened) assert.deepEqual(opened.entries, [entryOf(1), last], `bit ${bit}`);
  }
});
