import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { keyText } from "./key-text.ts";

const encoder = new TextEncoder();

function bytesOf(text: string): number[] {
  return text.split(/(\\\\|\\x..)/).flatMap((part, at) => {
    if (at % 2 === 0) return [...encoder.encode(part)];
    return part === "\\\\" ? [0x5c] : [Number.parseInt(part.slice(2), 16)];
  });
}

test("keyText() of any key within the length limit contains no control character, and can be decoded back into the key", () => {
  const piece = fc.oneof(
    fc.uint8Array(),
    fc.string({ unit: "binary" }).map((text) => encoder.encode(text)),
  );
  fc.assert(
    fc.property(fc.array(piece), (pieces) => {
      const key = pieces.flatMap((bytes) => [...bytes]);
      const text = keyText(Uint8Array.from(key));
      assert.doesNotMatch(text, /[\p{Cc}\p{Surrogate}\u2028]/u);
      assert.deepEqual(bytesOf(text), key);
    }),
    { numRuns: 300 },
  );
});

test("keyText() leaves printable Unicode unescaped, and truncates a long key to 4,096 bytes", () => {
  assert.equal(keyText(encoder.encode("/ключ/é😀")), "/ключ/é😀");
  assert.equal(keyText(encoder.encode("k".repeat(5_000))), `${"k".repeat(4_096)}\\...`);
});
