import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { LogTrimmer } from "./log-trimmer.ts";

const mebibyte = 2 ** 20;

test("the log is trimmed down to exactly its tail, but never below it", () => {
  const firstIndexWith = (bytesMax: number, entryBytes = mebibyte) => {
    // Each entry counts with an overhead of 200 bytes.
    const entry = { ...emptyEntry, data: new Uint8Array(entryBytes - 200) };
    const raftLog = raftLogOf([entry, entry]);
    const trimmer = new LogTrimmer({
      raftLog,
      bytesMax,
      replicatedIndex: () => Infinity,
      storeBytes: () => 0,
      isSnapshotting: () => false,
      catchUpBytes: () => 0,
    });

    trimmer.applied(12);
    trimmer.trim();
    return raftLog.firstIndex();
  };

  assert.deepEqual([firstIndexWith(mebibyte), firstIndexWith(mebibyte + 1)], [12, 11]);
  assert.equal(firstIndexWith(1, mebibyte / 2), 11, "entries are dropped a mebibyte at a time");
});
