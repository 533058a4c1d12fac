import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { SeededRandom } from "../../ports/testing/index.ts";
import { compress, compressedBytesMax, decompress, slackBytes } from "./compression.ts";

function workspace() {
  const bytes = new Uint8Array(compressedBytesMax + 100 + slackBytes);
  return { bytes, view: new DataView(bytes.buffer) };
}

test("decompress() restores compressed data with random repeating patterns, and does not modify the target before the offset", () => {
  const source = workspace();
  const target = workspace();
  const run = fc.record({
    pattern: fc.array(fc.nat(40), { minLength: 1, maxLength: 600, size: "medium" }),
    bytes: fc.integer({ min: 1, max: 3000 }),
  });
  let compressedCount = 0;
  fc.assert(
    fc.property(fc.array(run, { minLength: 1, maxLength: 12 }), fc.nat(100), (runs, offset) => {
      const payload = Uint8Array.from(
        runs.flatMap(({ pattern, bytes }) => Array.from({ length: bytes }, (_, at) => pattern[at % pattern.length]!)),
      );
      const compressed = compress(payload);
      if (compressed === undefined) return;
      compressedCount++;
      source.bytes.set(compressed);
      target.bytes.fill(0xee);
      const end = decompress(source, { size: compressed.length, target, offset });
      assert.deepEqual(target.bytes.subarray(offset, end), payload);
      assert.ok(target.bytes.subarray(0, offset).every((byte) => byte === 0xee));
    }),
  );
  assert.ok(compressedCount > 50);
});

test("compress() returns undefined for random, small and very large payloads", () => {
  const random = new SeededRandom(1);
  assert.equal(compress(Uint8Array.from({ length: 4096 }, () => random.below(256))), undefined);
  assert.equal(compress(Uint8Array.from({ length: 4096 }, () => random.below(40))), undefined);
  assert.equal(compress(new Uint8Array(100)), undefined);
  assert.equal(compress(new Uint8Array(compressedBytesMax + 1)), undefined);
  assert.ok(compress(new Uint8Array(compressedBytesMax))!.length < 300);
});
