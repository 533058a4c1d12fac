import assert from "node:assert/strict";
import { test } from "node:test";
import { retainable } from "./retainable.ts";

test("retainable() returns the same bytes, in a backing buffer of at most twice their length", () => {
  for (const slab of [new Uint8Array(4096), Buffer.alloc(4096)]) {
    for (let at = 0; at < slab.length; at++) slab[at] = at % 251;

    for (const length of [0, 1, 64, 65, 2047, 2048, 4000]) {
      const view = slab.subarray(7, 7 + length);
      const kept = retainable(view);

      assert.deepEqual([...kept], [...view]);
      assert.ok(kept.buffer.byteLength <= 2 * length, `${length} bytes keep ${kept.buffer.byteLength} alive`);
    }
  }
});

test("retainable() does not copy an array that fills half of its buffer", () => {
  const view = new Uint8Array(4096).subarray(0, 2048);

  assert.equal(retainable(view), view);
});
