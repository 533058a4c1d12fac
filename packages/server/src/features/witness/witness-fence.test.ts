import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeRecord, nextFence, nonceLimit } from "./witness-fence.ts";

test("a stored fence whose count cannot grow is reported as a damaged witness, not as a bug", () => {
  const owner = { survivorId: 1n, nonce: 7, mayLack: false };
  const fence = decodeRecord(nextFence({ epoch: 1, term: 1, sequence: 0, writer: 2n, isHeld: false }, owner));
  assert.equal(decodeRecord(nextFence(fence, owner)).sequence, nonceLimit + 7);

  const last = { ...fence, sequence: Number.MAX_SAFE_INTEGER };
  assert.throws(() => nextFence(last, owner), { name: "WitnessError", message: /cannot be fenced again/ });
});
