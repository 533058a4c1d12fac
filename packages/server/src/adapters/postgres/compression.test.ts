import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { compress, decompress } from "./compression.ts";

const text = new Uint8Array(Buffer.alloc(8192, "a pod and its status"));

test("compression round-trips any data, and its output is never larger than its input", () => {
  const pattern = fc.uint8Array({ minLength: 1, maxLength: 3000, size: "max" });
  fc.assert(
    fc.property(pattern, fc.nat(6000), (bytes, size) => {
      const data = new Uint8Array(Buffer.alloc(size + 3, bytes)).subarray(3);
      const stored = Buffer.from(compress(data));
      assert.ok(stored.length <= size);
      assert.deepEqual(decompress(stored, size), data);
    }),
  );
});

test("compress() shrinks repetitive data to less than a tenth of its size", () => {
  assert.ok(compress(text).length < text.length / 10);
});

test("decompress() returns corrupt input unchanged instead of throwing, so that the caller's hash check rejects it", () => {
  const stored = Buffer.from(compress(text));
  const hugeSize = Buffer.concat([Buffer.of(255, 255, 255, 255), stored.subarray(4)]);
  for (const corrupt of [stored.subarray(0, 2), stored.subarray(0, 12), hugeSize, Buffer.from(stored).fill(255, 4)])
    assert.deepEqual(decompress(corrupt, text.length), new Uint8Array(corrupt));
});
