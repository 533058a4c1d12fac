import assert from "node:assert/strict";
import { test } from "node:test";
import { Excuses } from "../../checks/excuses.ts";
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

test("the ledger reports no violation when concurrent writes are acknowledged out of order", () => {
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

test("after a recovery announces a loss, both diverging histories may accept writes, and the ledger counts one excused loss", () => {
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

test("an announced loss does not excuse histories that diverge at a write made after the announcement", () => {
  const { ledger, complaints, writeAt } = setUp();
  ledger.announce({ kept: [0], discardsOthers: true });
  writeAt("a", [0, 1]);
  writeAt("a", [0, 1, 2]);

  writeAt("b", [0, 1, 2]);
  assert.match(complaints.join(), /b has lost the acknowledged write 3/);
});

test("the ledger reports a member that discards its writes to adopt a diverged history, unless discardsOthers was announced", () => {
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

test("ledger.excuse() excuses diverging histories only if covers() accepts the write at which they diverge", () => {
  const { ledger, complaints, excuses, writeAt } = setUp();
  ledger.excuse({ name: "reverted disk", covers: (write) => write === 1 });

  writeAt("b", [0]);
  assert.deepEqual(complaints, []);
  assert.deepEqual(excuses.counts, { "reverted disk": 1 });

  writeAt("b", []);
  assert.match(complaints.join(), /b has lost the acknowledged write/);
});
