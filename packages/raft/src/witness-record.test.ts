import assert from "node:assert/strict";
import { test } from "node:test";
import { noBytes } from "./types.ts";
import {
  decodeWitnessRecord,
  fenceWitness,
  isGranted,
  mayLackCommits,
  stepWitness,
  type WitnessRequest,
} from "./witness-record.ts";

const hold: WitnessRequest = { type: "hold", from: 1n, epoch: 7, term: 5, sequence: 2, supporters: [] };
const vote: WitnessRequest = { type: "vote", from: 2n, epoch: 7, term: 6, sequence: 1, supporters: [2n] };
const held = stepWitness(noBytes, hold)!;
const free = stepWitness(held, { ...hold, type: "release", sequence: 3 })!;

function grants(payload: Uint8Array, request: WitnessRequest): boolean {
  return isGranted(decodeWitnessRecord(stepWitness(payload, request) ?? payload)!, request);
}

test("the witness record's binary encoding matches the expected bytes", () => {
  const hex = [...held].map((byte) => byte.toString(16).padStart(2, "0")).join("");
  assert.equal(hex, ["0101", ...["7", "5", "2", "1"].map((field) => field.padStart(16, "0"))].join(""));
  assert.deepEqual(decodeWitnessRecord(held), { epoch: 7, term: 5, sequence: 2, writer: 1n, isHeld: true });
});

test("a held witness grants its vote only to a candidate that the holder voted for", () => {
  for (const type of ["preVote", "vote"] as const) {
    assert.ok(!grants(held, { ...vote, type }));
    assert.ok(grants(held, { ...vote, type, supporters: [1n, 2n] }));
    assert.ok(grants(free, { ...vote, type }));
  }
  assert.equal(stepWitness(free, { ...vote, type: "preVote" }), undefined);
});

test("the witness refuses an earlier term and a second writer in the same term, but grants a hold from a later term", () => {
  assert.ok(!grants(free, { ...vote, term: 5, sequence: 9 }));
  assert.ok(!grants(free, { ...hold, term: 4, sequence: 9 }));
  assert.ok(grants(held, { ...hold, from: 2n, term: 6 }));
});

test("the witness ignores a request with an older sequence number, and grants a repeated request without another write", () => {
  assert.equal(stepWitness(held, { ...hold, type: "release", sequence: 1 }), undefined);
  assert.ok(!grants(free, hold));
  assert.equal(stepWitness(held, hold), undefined);
  assert.ok(grants(held, hold));
});

test("the witness refuses a request from an earlier epoch at any term, and grants a vote in a later epoch even while it is held", () => {
  assert.ok(!grants(free, { ...vote, epoch: 6, term: 99 }));
  assert.ok(grants(held, { ...vote, epoch: 8 }));
});

test("a corrupt witness record fails to decode, and makes stepWitness() throw", () => {
  for (const payload of [held.subarray(1), held.with(0, 2), held.with(1, 2), held.with(10, 255)]) {
    assert.equal(decodeWitnessRecord(payload), undefined);
    assert.throws(() => stepWitness(payload, vote), /corrupt/);
  }
});

test("a fenced witness record refuses votes, holds and releases, and remembers whether the survivor may lack committed entries", () => {
  const held = { epoch: 5, term: 3, sequence: 1, writer: 2n, isHeld: true };
  const survivor = { from: 1n, epoch: 5 };
  const cases = [
    { record: held, mayLack: true },
    { record: { ...held, writer: 1n }, mayLack: false },
    { record: { ...held, isHeld: false }, mayLack: false },
    { record: { ...held, epoch: 4 }, mayLack: false },
    { record: { ...held, epoch: 6, isHeld: false }, mayLack: true },
  ];

  for (const { record, mayLack } of cases) {
    const payload = fenceWitness(record, { from: survivor.from, mayLack, nonce: 7 });
    const fenced = decodeWitnessRecord(payload)!;
    assert.equal(mayLackCommits(record, survivor), mayLack);
    assert.equal(mayLackCommits(fenced, survivor), mayLack);
    assert.equal(mayLackCommits(fenced, { from: 2n, epoch: 5 }), true);

    for (const type of ["vote", "hold", "release"] as const)
      assert.equal(
        stepWitness(payload, { type, from: 2n, epoch: 99, term: 99, sequence: 1, supporters: [1n, 2n] }),
        undefined,
      );
  }
});

test("a new record is free, and a record grants only the very request that wrote it", () => {
  assert.deepEqual(decodeWitnessRecord(noBytes), { epoch: 0, term: 0, sequence: 0, writer: 0n, isHeld: false });

  for (const other of [{ epoch: 6 }, { term: 4 }, { sequence: 1 }, { from: 2n }]) {
    assert.equal(isGranted(decodeWitnessRecord(held)!, { ...hold, ...other }), false);
  }
});
