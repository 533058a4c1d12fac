import assert from "node:assert/strict";
import { test } from "node:test";
import { Excuses } from "../excuses.ts";
import { type History, Ledger } from "./ledger.ts";

/** Returns a ledger in which the member `a` has acknowledged the writes 0 and 1. */
function setUp() {
  const complaints: string[] = [];
  const excuses = new Excuses();
  const ledger = new Ledger((text) => complaints.push(text), excuses);
  const volumes = { a: {}, b: {} };
  const writeAt = (name: "a" | "b", before: History, write = ledger.nextWrite()) =>
    ledger.acknowledge({ write, index: write, history: [...before, write], name, volume: volumes[name] });

  writeAt("a", []);
  writeAt("a", [0]);
  return { ledger, complaints, excuses, writeAt };
}

test("concurrent writes may be acknowledged in any order", () => {
  const { ledger, complaints, writeAt } = setUp();
  const slow = ledger.nextWrite();

  writeAt("a", [0, 1, slow]);
  writeAt("b", [0, 1], slow);
  assert.deepEqual(complaints, []);
});

test("the loss of an acknowledged write is a violation if no recovery command announced it", () => {
  const { complaints, writeAt } = setUp();

  writeAt("b", [0]);
  assert.match(complaints.join(), /b has lost the acknowledged write 1/);
});

test("both sides of an announced fork may accept writes, and the fork is counted once", () => {
  const { ledger, complaints, excuses, writeAt } = setUp();
  ledger.announce({ kept: [0], discardsOthers: false });

  writeAt("b", [0]);
  writeAt("a", [0, 1]);
  assert.deepEqual(complaints, []);
  assert.deepEqual(excuses.counts, { "announced loss of writes": 1 });
});

test("an announced loss does not excuse losing a write that the announcement promised to keep", () => {
  const { ledger, complaints, writeAt } = setUp();
  ledger.announce({ kept: [0, 1], discardsOthers: true });

  writeAt("b", [0]);
  assert.match(complaints.join(), /b has lost the acknowledged write 1/);
});

test("an announced loss does not excuse a fork that begins at a later write", () => {
  const { ledger, complaints, writeAt } = setUp();
  ledger.announce({ kept: [0], discardsOthers: true });
  writeAt("a", [0, 1]);
  writeAt("a", [0, 1, 2]);

  writeAt("b", [0, 1, 2]);
  assert.match(complaints.join(), /b has lost the acknowledged write 3/);
});

test("a member that discards its writes to join the other side of a fork is a violation unless the operator agreed", () => {
  for (const discardsOthers of [false, true]) {
    const { ledger, complaints, writeAt } = setUp();
    ledger.announce({ kept: [0], discardsOthers });
    writeAt("b", [0]);

    writeAt("a", [0, 2]);
    assert.match(complaints.join(), discardsOthers ? /^$/ : /a has discarded the acknowledged write 1/);
  }
});

test("after two competing recoveries, a member may discard its last write only if the other recovery's survivor has it", () => {
  for (const writes of [[0], [0, 1]]) {
    const { ledger, complaints, writeAt } = setUp();
    ledger.announce({ kept: [0], discardsOthers: false });
    ledger.announce({ kept: writes, discardsOthers: false, survivor: { volume: {}, writes } });

    writeAt("a", [0]);
    assert.equal(complaints.length, writes.includes(1) ? 0 : 1);
  }
});

test("ledger.excuse() excuses only a fork that begins at a write that it covers", () => {
  const { ledger, complaints, excuses, writeAt } = setUp();
  ledger.excuse({ name: "reverted disk", covers: (write) => write === 1 });

  writeAt("b", [0]);
  assert.deepEqual(complaints, []);
  assert.deepEqual(excuses.counts, { "reverted disk": 1 });

  writeAt("b", []);
  assert.match(complaints.join(), /b has lost the acknowledged write/);
});
