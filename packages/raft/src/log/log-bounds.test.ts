// Tests the three parts of the log at the ends of their index ranges, and the errors for indexes beyond them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { entriesSize } from "../codec/index.ts";
import { entryAt, snapshotAt } from "../testing/scripted-node.ts";
import { type Entry, noBytes } from "../types.ts";
import { MemoryStorage } from "./memory-storage.ts";
import { RaftLog } from "./raft-log.ts";
import type { StorageError } from "./storage.ts";
import { UnstableLog } from "./unstable-log.ts";

const indexesOf = (entries: Entry[] | string) => (typeof entries === "string" ? entries : entries.map((e) => e.index));

/** Returns a storage that is compacted up to entry 3 of term 2, and has the entries 4 and 5 of term 3. */
function newStorage(): MemoryStorage {
  const storage = new MemoryStorage();
  storage.applySnapshot(snapshotAt(3, 2));
  storage.append([entryAt(4, 3), entryAt(5, 3)]);
  return storage;
}

/** Returns the log of `newStorage`, with the unstable entries 6 and 7 of term 4. */
function newLog(): RaftLog {
  const log = new RaftLog(newStorage(), Infinity);
  log.append([entryAt(6, 4), entryAt(7, 4)]);
  return log;
}

test("the log knows the terms from its last compacted entry to its last entry", () => {
  const terms = (of: RaftLog | MemoryStorage) => [2, 3, 5, 7, 8].map((index) => of.term(index));
  assert.deepEqual(terms(newStorage()), ["compacted", 2, 3, "unavailable", "unavailable"]);
  assert.deepEqual(terms(newLog()), ["compacted", 2, 3, 4, "unavailable"]);
});

test("a pending snapshot hides the stored entries", () => {
  const log = newLog();
  log.restore(snapshotAt(4, 9));

  assert.deepEqual([log.firstIndex(), log.lastIndex(), log.committed], [5, 4, 4]);
  assert.deepEqual([log.term(3), log.term(4), log.term(5)], ["compacted", 9, "unavailable"]);
  assert.deepEqual([log.snapshot(), log.hasNextCommitted(Infinity)], [snapshotAt(4, 9), false]);
});

test("a slice takes as many stored and unstable entries as fit its limit, and at least one", () => {
  const log = newLog();
  const size = entriesSize([entryAt(4, 3)]);
  const counts = [0, 2 * size - 1, 2 * size, 3 * size - 1, 3 * size, 4 * size].map(
    (max) => log.slice(4, 8, max).length,
  );
  assert.deepEqual(counts, [1, 1, 2, 2, 3, 4]);

  assert.deepEqual(indexesOf(log.slice(5, 7, Infinity)), [5, 6]);
  assert.deepEqual([log.slice(3, 5, 99), log.slice(5, 5, 99), log.entriesFrom(9, 99)], ["compacted", [], []]);
});

test("a slice leaves no gap where a large stored entry does not fit", () => {
  const storage = newStorage();
  storage.append([entryAt(5, 3, 100)]);
  const log = new RaftLog(storage, Infinity);
  log.append([entryAt(6, 4)]);

  assert.deepEqual(indexesOf(log.slice(4, 7, 50)), [4]);
});

test("the search for a conflict ends at compacted entries and at the start of the log", () => {
  assert.deepEqual(newLog().findConflict(7, 3), { index: 5, term: 3 });
  assert.deepEqual(newLog().findConflict(7, 1), { index: 2, term: 0 });
  assert.deepEqual(new RaftLog(new MemoryStorage(), Infinity).findConflict(0, 1), { index: 0, term: 0 });
});

test("a compacted position contradicts the log only if its term is above that of the last compacted entry", () => {
  const log = newLog();
  for (const position of [
    { index: 2, term: 1 },
    { index: 2, term: 2 },
    { index: 4, term: 9 },
  ])
    log.requireAgreement(position);

  assert.throws(() => log.requireAgreement({ index: 2, term: 3 }), /entry 2 has term 3, but the committed entry 3/);
  assert.throws(() => log.requireAgreement({ index: 3, term: 1 }), { kind: "diverged" });
});

test("the log refuses every operation that would change a committed entry, leave a gap or read beyond its end", () => {
  const log = newLog();
  log.commitTo(5);
  log.appliedTo(4, 0);
  const append = (entries: Entry[]) => log.maybeAppend({ prevIndex: 4, prevTerm: 3, entries, commit: 0 });

  assert.throws(() => append([entryAt(5, 9)]), { kind: "diverged", message: /entry 5 conflicts .* committed is 5/ });
  assert.throws(() => append([entryAt(5, 3), entryAt(7, 9)]), /entry 7 does not follow entry 5/);
  assert.throws(() => log.append([entryAt(5, 9)]), /append at 5, committed is 5/);
  assert.throws(() => log.append([entryAt(9, 9)]), /append starts at 9, unstable log ends before 8/);
  assert.throws(() => log.appliedTo(6, 0), /applied 6, but applied was 4 and committed is 5/);
  assert.throws(() => log.appliedTo(3, 0), /applied 3, but/);
  assert.throws(() => log.slice(6, 5, 0), /slice \[6, 5\) of a log that ends at 7/);
  assert.throws(() => log.slice(6, 9, 0), /slice \[6, 9\)/);
});

test("the storage refuses indexes beyond its end, and reports those before its start", () => {
  const storage = newStorage();
  assert.throws(() => storage.entries(4, 7, 0), /entries \[4, 7\) asked, last index is 5/);
  assert.throws(() => storage.append([entryAt(7, 3)]), /log ends at 5, append starts at 7/);
  assert.throws(() => storage.compact(6), /compaction at 6, last index is 5/);
  assert.throws(() => storage.createSnapshot(6, { data: noBytes }), /snapshot at 6, log is \[4, 5\]/);

  assert.deepEqual([storage.entries(3, 5, 0), storage.compact(3)], ["compacted", "compacted"]);
  assert.equal(storage.createSnapshot(3, { data: noBytes }), "out-of-date");
  assert.equal(storage.applySnapshot(snapshotAt(3, 2)), "out-of-date");
  assert.deepEqual([storage.compact(5), storage.entries(6, 6, 0)], ["ok", "unavailable"]);
  assert.equal(storage.applySnapshot(snapshotAt(9, 3)), "ok");
});

test("the storage skips the compacted part of an append, and keeps its entries if nothing else is left", () => {
  const storage = newStorage();
  storage.append([entryAt(2, 2), entryAt(3, 2)]);
  assert.equal(storage.lastIndex(), 5);

  storage.append([entryAt(2, 2), entryAt(3, 2), entryAt(4, 7)]);
  assert.deepEqual(storage.entries(4, storage.lastIndex() + 1, Infinity), [entryAt(4, 7)]);
});

test("entries that replace those of a write in progress are written again, and that write does not count for them", () => {
  for (const first of [4, 5, 6]) {
    const unstable = new UnstableLog(5);
    unstable.append([entryAt(5, 1), entryAt(6, 1)], 0);
    unstable.acceptInProgress();
    const handedOut = unstable.entries;

    unstable.append([entryAt(first, 2)], 0);
    unstable.stableTo(6, 1);
    assert.deepEqual([unstable.nextEntries(), unstable.lastIndex()], [[entryAt(first, 2)], first]);
    assert.deepEqual(indexesOf(handedOut), [5, 6]);
  }
});

test("a snapshot is handed out once, and the completed write of an older one does not drop it", () => {
  const unstable = new UnstableLog(1);
  unstable.restore(snapshotAt(4, 1));
  unstable.acceptInProgress();
  assert.equal(unstable.nextSnapshot(), undefined);

  unstable.restore(snapshotAt(8, 1));
  unstable.stableSnapshotTo(4);
  unstable.stableTo(8, 1);
  assert.deepEqual([unstable.nextSnapshot(), unstable.offset], [snapshotAt(8, 1), 9]);

  for (let reports = 0; reports < 2; reports++) unstable.stableSnapshotTo(8);
  assert.equal(unstable.snapshot, undefined);
});

test("the log passes on a compaction that its storage reports, and any other missing entry is fatal", (t) => {
  const log = newLog();
  log.commitTo(5);
  const entries = t.mock.method(log.storage, "entries", () => "compacted" as StorageError);
  assert.equal(log.slice(4, 8, Infinity), "compacted");
  assert.throws(() => log.nextCommitted(Infinity), /committed entries from 4 on are compacted/);

  entries.mock.mockImplementation((): StorageError => "unavailable");
  assert.throws(() => log.slice(4, 8, Infinity), /entries \[4, 6\) are unavailable in the storage/);

  t.mock.method(log.storage, "term", () => "unavailable");
  assert.throws(() => new RaftLog(log.storage, Infinity).lastTerm(), /term of the last entry 5 is unavailable/);
});

test("a slice ends at its upper bound, and does not reach the stored entries behind a pending snapshot", () => {
  const log = newLog();
  assert.deepEqual(indexesOf(log.slice(4, 5, Infinity)), [4]);

  log.restore(snapshotAt(5, 9));
  assert.equal(log.slice(4, 6, Infinity), "compacted");
});

test("an append may begin with entries that the log already has, or be empty", () => {
  const log = newLog();
  log.append([]);

  assert.equal(log.maybeAppend({ prevIndex: 6, prevTerm: 4, entries: [entryAt(7, 4), entryAt(8, 4)], commit: 0 }), 8);
  assert.equal(log.lastIndex(), 8);
});

test("a completed write drops only its own entries from memory", () => {
  const { unstable } = newLog();
  unstable.stableTo(6, 4);
  assert.deepEqual([indexesOf(unstable.entries), unstable.offsetInProgress], [[7], 7]);
});

test("the size limit on entries that are being applied spans all batches that are not confirmed yet", () => {
  const storage = newStorage();
  storage.append([6, 7, 8].map((index) => entryAt(index, 3)));
  const size = entriesSize([entryAt(4, 3)]);
  const log = new RaftLog(storage, 3 * size);
  const take = (commit: number) => {
    log.commitTo(commit);
    const entries = log.nextCommitted(Infinity);
    if (entries.length > 0) log.acceptApplying(entries, Infinity);
    return indexesOf(entries);
  };

  assert.deepEqual([take(4), take(6), take(8)], [[4], [5, 6], []]);
  log.appliedTo(3, 0);
  assert.deepEqual(take(8), []);
  log.appliedTo(4, size);
  assert.deepEqual(take(8), [7]);
});
