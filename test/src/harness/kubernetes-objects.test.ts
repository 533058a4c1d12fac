import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateRawSync } from "node:zlib";
import { encodePod, podKey } from "./kubernetes-objects.ts";

test("generated pods have distinct keys, and the size and compression ratio of real pods", () => {
  const numbers = Array.from({ length: 2000 }, (_, pod) => pod);
  assert.equal(new Set(numbers.map((pod) => Buffer.from(podKey(pod)).toString())).size, numbers.length);
  for (const pod of numbers.filter((pod) => pod % 20 === 0)) {
    const value = encodePod(pod);
    assert.ok(value.length > 2048 && value.length < 22 * 1024, `${value.length} bytes`);
    const ratio = value.length / deflateRawSync(value).length;
    assert.ok(ratio > 1.8 && ratio < 6, `compresses ${ratio} times`);
  }
});

test("encodePod() returns the same bytes for the same number and version, and different bytes for another version", () => {
  assert.deepEqual(encodePod(7, 1), encodePod(7, 1));
  assert.notDeepEqual(encodePod(7, 1), encodePod(7, 2));
});
