import assert from "node:assert/strict";
import { test } from "node:test";
import { ReadQueue } from "./read-queue.ts";

function queue() {
  const seen: string[] = [];
  const reads = new ReadQueue({ timeoutMs: 100, countMax: 3 });
  const add = (name: string) =>
    reads.add((error) => void seen.push(error === undefined ? name : `${name}:${error.message}`));
  return { reads, add, seen };
}

test("reads that are queued together share a read index round, and wait until its index is confirmed and applied", () => {
  const { reads, add, seen } = queue();
  add("a");
  add("b");
  const round = reads.startRound(0);
  reads.release(10);
  assert.deepEqual(seen, [], "not confirmed yet");
  reads.confirm(round, 11);
  reads.release(10);
  assert.deepEqual(seen, [], "not applied yet");
  reads.release(11);
  assert.deepEqual(seen, ["a", "b"]);
});

test("a read never joins a read index round that started before the read arrived", () => {
  const { reads, add, seen } = queue();
  add("early");
  const first = reads.startRound(0);
  add("late");
  reads.confirm(first, 5);
  reads.release(5);
  assert.deepEqual(seen, ["early"]);
  assert.equal(reads.collecting, true);
});

test("expire() fails the reads of timed-out rounds, which makes room in a full queue", () => {
  const { reads, add, seen } = queue();
  add("a");
  reads.startRound(0);
  add("b");
  add("c");
  assert.equal(reads.full, true);
  reads.startRound(50);
  assert.equal(
    reads.expire(100, () => new Error("late")),
    1,
  );
  assert.deepEqual(seen, ["a:late"]);
  assert.equal(reads.full, false);
  assert.equal(reads.unconfirmed, 2);
});

test("failAll() fails both the reads of started rounds and the reads that are not in a round yet", () => {
  const { reads, add, seen } = queue();
  add("a");
  reads.startRound(0);
  add("b");
  reads.failAll(() => new Error("stopped"));
  assert.deepEqual(seen, ["a:stopped", "b:stopped"]);
});

test("confirming a read index round also confirms earlier rounds, but no later one", () => {
  const { reads, add, seen } = queue();
  for (const name of ["a", "b", "c"]) {
    add(name);
    reads.startRound(0);
  }
  reads.confirm(2, 7);
  reads.release(7);
  assert.deepEqual(seen, ["a", "b"]);
  assert.equal(reads.unconfirmed, 3);
});

test("a second confirmation of a round does not lower a read's index", () => {
  const { reads, add, seen } = queue();
  add("a");
  reads.startRound(0);
  reads.confirm(1, 9);
  reads.confirm(1, 3);
  reads.release(8);
  assert.deepEqual(seen, []);
});

test("a round needs a read, and completes even if an earlier round waits for a higher index", () => {
  const { reads, add, seen } = queue();
  assert.throws(() => reads.startRound(0), /a round needs a read/);

  for (const [name, index] of [
    ["a", 9],
    ["b", 5],
    ["c", 5],
  ] as const) {
    add(name);
    reads.confirm(reads.startRound(0), index);
  }
  reads.release(5);
  assert.deepEqual([seen, reads.unconfirmed], [["b", "c"], undefined]);
});

test("a failed read is not answered again, and makes room in the queue", () => {
  const { reads, add, seen } = queue();
  add("a");
  const round = reads.startRound(0);
  add("b");
  add("c");
  reads.failAll(() => new Error("stopped"));
  reads.confirm(round, 1);
  reads.release(1);

  assert.deepEqual([seen.length, reads.collecting, reads.full], [3, false, false]);
});
