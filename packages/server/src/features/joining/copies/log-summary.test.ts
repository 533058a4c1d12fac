import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryType, MemoryStorage, noBytes } from "@etcd-ts/raft";
import fc from "fast-check";
import { findConflict, formatLogSummary, type LogSummary, parseLogSummary, termStartsUpTo } from "./log-summary.ts";

/** Generates Raft logs, each as the list of its entries' terms from index 1 on. */
const logs = fc
  .array(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 20 })
  .map((terms) => terms.sort((left, right) => left - right));

function summaryOf(terms: readonly number[]): LogSummary {
  const raftLog = new MemoryStorage();
  raftLog.append(terms.map((term, at) => ({ term, index: at + 1, type: EntryType.normal, data: noBytes })));

  const end = { index: terms.length, term: terms.at(-1) ?? 0 };
  return { end, commit: end, termStarts: termStartsUpTo(raftLog, end.index) };
}

test("findConflict() reports a conflict if the summarized log has a later term at the given index, and none if it has the same term", () => {
  fc.assert(
    fc.property(logs, fc.nat(), fc.integer({ min: 1, max: 6 }), (terms, seed, term) => {
      const at = seed % terms.length;
      const conflict = findConflict(summaryOf(terms), { index: at + 1, term });

      // Assert nothing if `term` is higher than the log's: a summary has the start of each term but not its end, so it
      // can miss that conflict.
      if (term === terms[at]) assert.equal(conflict, undefined);
      if (term < (terms[at] ?? 0)) assert.notEqual(conflict, undefined);
    }),
  );
});

test("a log summary round-trips through its text form, and malformed text parses to undefined", () => {
  fc.assert(
    fc.property(logs, (terms) => {
      assert.deepEqual(parseLogSummary(formatLogSummary(summaryOf(terms))), summaryOf(terms));
    }),
  );

  for (const text of [undefined, "", "1:2", "1:2,x", "1:2,-1:3", `1:2,1:${"9".repeat(16)}`])
    assert.equal(parseLogSummary(text), undefined);
});
