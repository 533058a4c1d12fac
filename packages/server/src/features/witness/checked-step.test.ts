import assert from "node:assert/strict";
import { test } from "node:test";
import { stepWitness, type WitnessRequest } from "@etcd-ts/raft";
import { checkedStep } from "./checked-step.ts";

function recordOf(changes: Partial<WitnessRequest>): Uint8Array {
  const request = { type: "hold", from: 1n, epoch: 5, term: 5, sequence: 5, supporters: [], ...changes } as const;
  return stepWitness(new Uint8Array(0), request)!;
}

const write = (before: Uint8Array, after: Uint8Array) => () => checkedStep(() => after, 1n)(before);

test("checkedStep() accepts a member's own witness record with a higher sequence, term or epoch", () => {
  for (const changes of [{ sequence: 6 }, { term: 6, sequence: 1 }, { epoch: 6, term: 1 }])
    assert.deepEqual(write(recordOf({}), recordOf(changes))(), recordOf(changes));
});

test("checkedStep() throws if a write breaks an invariant of the witness record", () => {
  assert.throws(write(recordOf({}), recordOf({})), /only grow/);
  assert.throws(write(recordOf({}), recordOf({ term: 4, sequence: 9 })), /only grow/);
  assert.throws(write(recordOf({}), recordOf({ from: 2n, term: 6 })), /its own name/);
  assert.throws(write(recordOf({ from: 2n }), recordOf({ sequence: 6 })), /one writer per term/);
  assert.throws(write(Uint8Array.of(9), recordOf({})), /never replaced/);
});
