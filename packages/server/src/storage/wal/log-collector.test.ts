// Tests the replay of WAL records, one contradiction at a time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb, walpb } from "@etcd-ts/proto";
import { recordTypes } from "./frame.ts";
import { LogCollector, SnapshotCollector } from "./log-collector.ts";
import { entryOf } from "./testing/wal-fixture.ts";

type WalRecord = readonly [type: number, data: Uint8Array];

const at = { file: "segment", offset: 8 };
const metadata = (byte = 1): WalRecord => [recordTypes.metadata, Uint8Array.of(byte)];
const state = (term: number, commit: number): WalRecord => [
  recordTypes.state,
  raftpb.HardState.encode({ term, vote: 0n, commit }),
];
const snapshot = (index: number, term: number): WalRecord => [
  recordTypes.snapshot,
  walpb.Snapshot.encode({ index, term, confState: undefined }),
];

function entry(index: number, term: number, fields: object = {}): WalRecord {
  return [recordTypes.entry, raftpb.Entry.encode({ ...entryOf(index, term), ...fields })];
}

/** Replays records from the snapshot at index 5 and term 2. */
function replay(...records: WalRecord[]): LogCollector {
  const collector = new LogCollector({ index: 5, term: 2 });
  for (const [type, data] of records) collector.visit(type, data, at);
  return collector;
}

const positions = (...records: WalRecord[]) => replay(...records).entries.map(({ index, term }) => `${index}/${term}`);

test("an entry overwrites those from its index on, even if the snapshot covers it", () => {
  assert.deepEqual(positions(entry(6, 2), entry(7, 2), entry(8, 2), entry(7, 3)), ["6/2", "7/3"]);
  assert.deepEqual(positions(entry(6, 1), entry(4, 2)), []);
});

test("entries before the snapshot's record are kept only if they continue from the snapshot", () => {
  assert.deepEqual(positions(entry(5, 2), entry(6, 2), snapshot(5, 2)), ["6/2"]);
  assert.deepEqual(positions(entry(5, 1), entry(6, 3), snapshot(5, 2)), []);
  assert.deepEqual(positions(entry(4, 1), entry(6, 2), snapshot(5, 2)), ["6/2"]);
  assert.deepEqual(positions(entry(6, 1), snapshot(5, 2)), []);
  assert.deepEqual(positions(entry(5, 1), snapshot(5, 2), entry(6, 2), snapshot(5, 2)), ["6/2"]);
});

test("the last index is that of the last entry, or of a later snapshot", () => {
  assert.equal(replay(entry(6, 2), snapshot(3, 1)).lastIndex, 6);
  assert.equal(replay(entry(6, 2), snapshot(9, 2)).lastIndex, 9);
});

test("a record that contradicts the earlier ones is reported with its place, and with what was expected and found", () => {
  const cases: [WalRecord[], string, string | RegExp][] = [
    [[state(3, 0), state(2, 0)], "a hard state of term 3 or later", "2"],
    [[metadata(), metadata(), metadata(2)], "the metadata of the segments before", "other metadata"],
    [[[9, Uint8Array.of()]], "a record of a known type", "type 9"],
    [[entry(6, 2, { type: 2 }), entry(7, 2, { type: 3 })], "an entry of a known type", "type 3"],
    [[entry(6, 2, { type: -1 })], "an entry of a known type", "type -1"],
    [[entry(6, 0, { type: 1, data: Uint8Array.of() })], "an entry", "a hard state without a vote"],
    [[entry(6, 2), entry(8, 2)], "an entry of index 7 or before", "index 8"],
    [[snapshot(5, 3)], "term 2 of the snapshot at index 5", "term 3"],
    [[entry(6, 2), snapshot(6, 3), state(3, 6)], "entry 6 of term 3, as in its snapshot", "term 2"],
    [[[recordTypes.entry, Uint8Array.of(0xff)]], raftpb.Entry.typeName, /./],
  ];

  for (const [records, expected, found] of cases) {
    assert.throws(() => replay(...records), { name: "WalCorruptionError", ...at, expected, found });
  }
});

test("records that only resemble a contradiction are accepted", () => {
  const noData = { data: Uint8Array.of() };
  assert.equal(positions(entry(6, 0, noData), entry(7, 0, { type: 1 }), entry(8, 1, { type: 2, ...noData })).length, 3);

  // The later snapshot matches the log, is beyond it, or was never completed.
  assert.deepEqual(positions(entry(6, 2), snapshot(6, 2), state(3, 6)), ["6/2"]);
  assert.deepEqual(positions(entry(6, 2), snapshot(7, 3), state(3, 7)), ["6/2"]);
  assert.deepEqual(positions(entry(6, 2), snapshot(6, 3), state(3, 5), state(3, 6)), ["6/2"]);
});

test("a complete log has its snapshot's record, its metadata and every committed entry", () => {
  const check =
    (...records: WalRecord[]) =>
    () =>
      replay(...records).assertComplete("wal");
  const whole = [metadata(), snapshot(5, 2), entry(6, 2)];

  assert.doesNotThrow(check(...whole, state(2, 6)));
  assert.throws(check(metadata()), { file: "wal", expected: "the record of snapshot index 5 term 2", found: "none" });
  assert.throws(check(snapshot(5, 2)), { expected: "metadata", found: "none" });
  assert.throws(check(...whole, state(2, 7)), {
    expected: "entries up to the committed index 7",
    found: "entries up to 6",
  });
});

test("a snapshot record is valid once the last hard state has committed its index", () => {
  const collector = new SnapshotCollector();
  for (const [type, data] of [snapshot(4, 1), snapshot(5, 1), snapshot(6, 1), state(1, 5), entry(7, 1)])
    collector.visit(type, data, at);
  assert.deepEqual(
    collector.valid().map(({ index }) => index),
    [4, 5],
  );
});

test("an older snapshot's record is not compared with the entries, and a decoding error is kept as the cause", () => {
  assert.deepEqual(positions(entry(6, 2), snapshot(4, 1), state(2, 6)), ["6/2"]);
  assert.throws(
    () => replay([recordTypes.state, Uint8Array.of(0xff)]),
    (error: Error) => error.cause instanceof Error,
  );
});

test("the record of the empty snapshot discards no entry, wherever it stands", () => {
  const collector = new LogCollector({ index: 0, term: 0 });
  for (const [type, data] of [entry(0, 1), entry(1, 1), snapshot(0, 0)]) collector.visit(type, data, at);
  assert.equal(collector.entries.length, 1);
});
