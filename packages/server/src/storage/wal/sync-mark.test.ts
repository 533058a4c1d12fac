import assert from "node:assert/strict";
import { test } from "node:test";
import { type DiskOperation, RecordedLog } from "../../ports/testing/index.ts";
import { formatSegmentName } from "./segment-name.ts";
import { readSyncMark, removeSyncMark, SyncMark } from "./sync-mark.ts";
import { walFakes, walMetadata } from "./testing/wal-fixture.ts";

const wal = { dir: "member", metadata: walMetadata };
const segment = { name: formatSegmentName(2, 30), sequence: 2, firstIndex: 30 };

function fixture() {
  const failing = new Set<DiskOperation["kind"]>();
  const log = new RecordedLog();
  const { disk, clock } = walFakes(() => ({ fault: ({ kind }) => (failing.has(kind) ? "EIO" : undefined) }));
  const mark = new SyncMark({ disk, clock, log }, wal);

  /** Reports a sync after a pause, and returns the offset that the file has then. */
  const synced = async (offset: number, afterMs = 0) => {
    clock.advance(afterMs);
    mark.advance({ segment, offset });
    mark.flush();
    await new Promise((resolve) => setImmediate(resolve));
    return (await readSyncMark(disk, wal))?.offset;
  };
  return { disk, log, mark, failing, synced };
}

test("the mark is written at most every ten milliseconds, and when the WAL is closed", async () => {
  const { disk, mark, synced } = fixture();
  assert.deepEqual([await synced(8), await synced(16, 9), await synced(24, 1), await synced(32)], [8, 8, 24, 24]);

  await mark.close();
  assert.deepEqual(await readSyncMark(disk, wal), { segment, offset: 32 });
});

test("a WAL that has synced nothing writes no mark", async () => {
  const { disk, mark } = fixture();
  mark.flush();
  await mark.close();
  assert.deepEqual(await disk.readdir("member"), ["placed"]);
});

test("a mark that is damaged, truncated or of another WAL is ignored, and its removal is durable", async () => {
  const { disk, mark, synced } = fixture();
  await synced(8);
  await mark.close();
  const bytes = disk.contents("member/synced.tmp").slice();
  assert.equal(await readSyncMark(disk, { ...wal, metadata: Uint8Array.of(1) }), undefined);

  for (const damaged of [bytes.with(16, 9), bytes.slice(0, -1)]) {
    disk.place("member/synced.tmp", damaged);
    assert.equal(await readSyncMark(disk, wal), undefined);
  }

  await removeSyncMark(disk, "member");
  assert.deepEqual(await disk.cutPower({ survival: "none" }).readdir("member"), ["placed"]);
});

test("a mark that cannot be created is retried after a second, and failures are logged once", async () => {
  const { log, failing, synced } = fixture();
  failing.add("create");
  await synced(8);
  failing.clear();
  assert.deepEqual([await synced(16, 999), await synced(24, 1)], [undefined, 24]);

  failing.add("write");
  await synced(32, 10);
  assert.deepEqual(
    log.take(/^warn: failed to write the WAL's sync mark/).map(([, fields]) => /EIO/.test(String(fields?.["error"]))),
    [true],
  );
});

test("a mark that could not be written is written on close, and a failure to close is logged", async () => {
  const { disk, log, mark, failing, synced } = fixture();
  await synced(8);
  failing.add("write");
  await synced(16, 10);
  failing.clear();
  await mark.close();
  assert.deepEqual([(await readSyncMark(disk, wal))?.offset, log.take().length], [16, 1]);

  const unclosable = fixture();
  await unclosable.synced(8);
  unclosable.failing.add("close");
  await unclosable.mark.close();
  assert.deepEqual(unclosable.log.takeTexts(), [
    "warn: failed to write the WAL's sync mark; retrying with later syncs",
  ]);
});

test("a flush with nothing to write does not delay the next mark", async () => {
  const { disk, mark, synced } = fixture();
  mark.flush();
  assert.deepEqual(await disk.readdir("member"), ["placed"]);
  assert.equal(await synced(8), 8);
});

test("the mark has its stored layout: sequence, first index and offset, little-endian, and a checksum", async () => {
  const { disk, synced } = fixture();
  await synced(0x108);
  const bytes = disk.contents("member/synced.tmp");

  const fields = ["02", "1e", "0801"].map((hex) => hex.padEnd(16, "0"));
  assert.deepEqual([Buffer.from(bytes.slice(0, 24)).toString("hex"), bytes.length], [fields.join(""), 28]);
});
