// Tests what a WAL and its snapshot files report: latencies, written bytes and log lines.
import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyConfState } from "@etcd-ts/raft";
import type { HistogramOptions, MetricOptions } from "../../ports/index.ts";
import { type DiskOperation, RecordedLog } from "../../ports/testing/index.ts";
import { SnapshotFiles } from "./snapshot-files.ts";
import { appended, createWal, entryOf, segmentNames, walDir, walFakes } from "./testing/wal-fixture.ts";
import { ShortWalError, WalCorruptionError } from "./wal-errors.ts";

const snapshotAt = (index: number) => ({
  data: Uint8Array.of(7),
  metadata: { index, term: 1, confState: emptyConfState() },
});
const snapPath = (index: number) => `member/0000000000000001-000000000000000${index}.snap`;

/**
 * Returns fakes on which each kind of disk operation can be made slow or to fail, and which record all observed
 * latencies.
 */
function fixture() {
  const slow = new Map<DiskOperation["kind"], number>();
  const failing = new Set<DiskOperation["kind"]>();
  const fakes = walFakes((clock) => ({
    fault: ({ kind }) => {
      clock.advance(slow.get(kind) ?? 0);
      return failing.has(kind) ? "EIO" : undefined;
    },
  }));

  const observed: string[] = [];
  fakes.metrics.histogram = ({ name }: HistogramOptions) => ({
    observe: (value) => void observed.push(`${name.replace(/^etcd_|_duration_seconds$/g, "")} ${value}`),
  });
  fakes.clock.advance(7000);
  return { ...fakes, log: new RecordedLog(), slow, failing, observed };
}

test("writes and fsyncs are timed in seconds, and an fsync of more than a second is logged", async () => {
  const fakes = fixture();
  const wal = await createWal(fakes);
  fakes.slow.set("write", 250).set("datasync", 1000);
  await appended(wal, { entries: [entryOf(1)] });
  assert.deepEqual(fakes.observed, ["disk_wal_write 0.25", "disk_wal_fsync 1"]);

  fakes.slow.set("datasync", 1001);
  for (let index = 2; index <= 5; index++) await appended(wal, { entries: [entryOf(index)] });
  assert.deepEqual(
    fakes.log.take(),
    Array(4).fill(["warn: slow fdatasync", { took: "1001ms", "expected-duration": "1000ms" }]),
  );
  assert.equal(wal.recentSyncs.medianMs, 1001);
  assert.ok(fakes.metrics.value("etcd_disk_wal_write_bytes_total")! >= 5 * 32);
});

test("a failed write is logged with its segment", async () => {
  const fakes = fixture();
  const wal = await createWal(fakes);
  fakes.failing.add("write");
  await assert.rejects(appended(wal, { entries: [entryOf(1)] }), { name: "WalFailedError" });

  const [[text, fields] = []] = fakes.log.take();
  assert.deepEqual(
    [text, fields?.["path"]],
    ["error: write-ahead log failed", `${walDir}/${(await segmentNames(fakes.disk))[0]}`],
  );
});

test("new and removed segments are logged, and so is a full segment that cannot be truncated", async () => {
  const fakes = fixture();
  const wal = await createWal(fakes, { segmentSizeBytes: 512, segmentsKept: 1 });
  fakes.failing.add("truncate");
  await appended(wal, { entries: [entryOf(1, 1, 600)] });
  await appended(wal, { entries: [entryOf(2)] });
  const [first, second] = await segmentNames(fakes.disk);
  await wal.release(2);

  assert.deepEqual(
    fakes.log.take().map(([text, fields]) => `${text}: ${fields?.["path"]}`),
    [
      `info: created a new WAL segment: ${walDir}/${second}`,
      `warn: failed to truncate a full WAL segment: ${first}`,
      `info: removed a WAL segment: ${walDir}/${first}`,
    ],
  );
});

test("a segment that cannot be followed by a new one grows by an eighth before the next attempt", async () => {
  const fakes = fixture();
  const wal = await createWal(fakes, { segmentSizeBytes: 4096 });
  fakes.failing.add("create");
  const failuresAfter = async (index: number, sizeBytes: number) => {
    await appended(wal, { entries: [entryOf(index, 1, sizeBytes)] });
    await appended(wal, { mustSync: false });
    return fakes.log
      .take(/failed to create a new WAL segment; the current one grows/)
      .map(([, fields]) => fields?.["path"]);
  };

  assert.deepEqual(
    [await failuresAfter(1, 4096), await failuresAfter(2, 400), await failuresAfter(3, 100)],
    [[walDir], [], [walDir]],
  );
});

test("a WAL accepts no snapshot without members, and nothing once it is closed", async () => {
  const fakes = fixture();
  const wal = await createWal(fakes);
  await wal.saveSnapshot({ index: 0, term: 0, confState: undefined });
  assert.throws(
    () => wal.saveSnapshot({ index: 1, term: 1, confState: undefined }),
    /a snapshot is recorded with its members/,
  );
  await wal.close();
  assert.throws(() => wal.append({ entries: [], mustSync: false }, () => {}), /append to a closed log/);
  assert.throws(() => wal.saveSnapshot(snapshotAt(1).metadata), /append to a closed log/);
  assert.throws(() => wal.release(1), /release in a closed log/);
});

test("saving a snapshot file is timed, and removing one is logged", async () => {
  const fakes = fixture();
  const files = new SnapshotFiles(fakes, { dir: "member" });
  fakes.slow.set("sync", 500);
  await files.save(snapshotAt(1));
  assert.deepEqual(fakes.observed, ["debugging_snap_save_marshalling 0", "snap_fsync 0.5"]);

  await files.save(snapshotAt(2));
  await files.prune(1);
  assert.deepEqual(fakes.log.take(), [["info: removed a snapshot file", { path: snapPath(1) }]]);
});

test("a corrupt snapshot file is set aside and logged, and a leftover removed, unless the directory is only read", async () => {
  const fakes = fixture();
  const files = new SnapshotFiles(fakes, { dir: "member" });
  await files.save(snapshotAt(1));
  for (const path of [snapPath(2), `${snapPath(3)}.tmp`, `${snapPath(3)}.tmp.mine`])
    fakes.disk.place(path, Uint8Array.of());
  const paths = async () => (await fakes.disk.readdir("member")).slice(1, -1).map((name) => `member/${name}`);
  await assert.rejects(files.readData(snapshotAt(2)), new Error(`${snapPath(2)}: ended in a number`));

  assert.equal((await files.loadNewest(undefined, { isReadOnly: true }))?.metadata.index, 1);
  assert.deepEqual([(await paths()).length, fakes.log.take()], [3, []]);

  await files.loadNewest();
  const broken = `${snapPath(2)}.broken`;
  assert.deepEqual(await paths(), [broken, `${snapPath(3)}.tmp.mine`]);
  assert.deepEqual(fakes.log.take(), [
    ["warn: failed to read a snap file", { path: snapPath(2), error: "ended in a number", "broken-path": broken }],
  ]);
});

test("a WAL that cannot be read is blamed on a snapshot file only if it records a newer snapshot than the one found", () => {
  const files = new SnapshotFiles(fixture(), { dir: "member" });
  const corrupt = new WalCorruptionError({ file: "wal", offset: 0, expected: "a segment", found: "none" });
  const known = [snapshotAt(1).metadata, snapshotAt(2).metadata];
  const other = new Error("other");

  assert.equal(files.explain(corrupt, { known, snapshot: snapshotAt(2) }), corrupt);
  assert.equal(files.explain(corrupt, { known: [], snapshot: undefined }), corrupt);
  assert.notEqual(files.explain(corrupt, { known: known.slice(1), snapshot: undefined }), corrupt);
  assert.equal(files.explain(other, { known, snapshot: undefined }), other);
  for (const snapshot of [undefined, snapshotAt(1)]) {
    const { file, expected, found } = files.explain(corrupt, { known, snapshot }) as WalCorruptionError;
    assert.deepEqual([file, expected], [snapPath(2), "a snapshot file"]);
    assert.match(found, /unreadable without it \(wal lacks a segment\)/);
  }
});

test("the metrics have etcd's names, descriptions and buckets", async (t) => {
  const fakes = fixture();
  const declarations = [t.mock.method(fakes.metrics, "histogram"), t.mock.method(fakes.metrics, "gauge")];
  await createWal(fakes, { segmentSizeBytes: 512 });
  await new SnapshotFiles(fakes, { dir: "member" }).prune(1);

  const declared = declarations.flatMap(({ mock }) => mock.calls.map(({ arguments: [options] }) => options));
  const describe = ({ help, buckets, isFine }: MetricOptions & Partial<HistogramOptions>) =>
    [help, buckets?.[0], buckets?.at(-1), isFine].join(" ").trim();
  assert.deepEqual(declared.map(describe), [
    "The latency distributions of fsync called by WAL. 0.001 8.192 true",
    "The latency distributions of write called by WAL. 0.001 8.192",
    "The latency distributions of fsync called by snap. 0.001 8.192",
    "The marshalling cost distributions of save called by snapshot. 0.001 8.192",
    "Total number of bytes written in WAL.",
  ]);
});

test("the fsyncs of a switch of segments are timed too", async () => {
  const fakes = fixture();
  const wal = await createWal(fakes, { segmentSizeBytes: 512 });
  fakes.slow.set("datasync", 500);
  await appended(wal, { entries: [entryOf(1, 1, 600)] });
  await appended(wal, { mustSync: false });

  assert.deepEqual(fakes.observed, ["disk_wal_write 0", "disk_wal_fsync 0.5", "disk_wal_fsync 0.5"]);
});

test("the encoding of a snapshot is timed in seconds", async (t) => {
  const fakes = fixture();
  let nowMs = 1000;
  t.mock.method(fakes.clock, "nowMs", () => {
    nowMs += 250;
    return nowMs;
  });
  await new SnapshotFiles(fakes, { dir: "member" }).save(snapshotAt(1));

  assert.equal(fakes.observed[0], "debugging_snap_save_marshalling 0.25");
});

test("a WAL that is only short is never blamed on a snapshot file", () => {
  const short = new ShortWalError({ file: "wal", offset: 0, expected: "records", found: "none" });
  const tried = { known: [snapshotAt(1).metadata], snapshot: undefined };

  assert.equal(new SnapshotFiles(fixture(), { dir: "member" }).explain(short, tried), short);
  assert.equal(short.name, "ShortWalError");
});

test("the error of a failed WAL names its segment, and tells how to repair the disk", async () => {
  const fakes = fixture();
  const wal = await createWal(fakes, { segmentSizeBytes: 512 });
  fakes.failing.add("datasync");
  const path = `${walDir}/${(await segmentNames(fakes.disk))[0]}`;

  await assert.rejects(appended(wal, {}), { message: new RegExp(`^writing ${path} failed .*Check the disk`) });
});
