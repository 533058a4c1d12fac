import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { endOfPrefix, fromArray, prefixRange, toArray, utf8Bytes, utf8Text } from "./byte-string.ts";

test("a byte string round-trips through an array", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 20_000 }), (array) => assert.deepEqual(toArray(fromArray(array)), array)),
  );
});

test("utf8Bytes() and utf8Text() round-trip any text, and utf8Text() returns undefined for invalid UTF-8", () => {
  fc.assert(fc.property(fc.string({ unit: "binary" }), (text) => assert.equal(utf8Text(utf8Bytes(text)), text)));
  assert.equal(utf8Text("\xff\xfe"), undefined);
  assert.equal(utf8Bytes("é"), "\xc3\xa9");
});

test("the range from a prefix to its endOfPrefix() contains exactly the keys that begin with that prefix", () => {
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 3 }).map(fromArray);
  fc.assert(
    fc.property(bytes, bytes, (prefix, key) => {
      const end = endOfPrefix(prefix);
      assert.equal(key >= prefix && (end === "\0" || key < end), key.startsWith(prefix));
    }),
  );
  assert.deepEqual(prefixRange(""), { key: "\0", rangeEnd: "\0" });
});
