import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { fromArray, utf8Bytes } from "./byte-string.ts";
import { editableText, valueOfText } from "./editable-text.ts";

const forms = [
  ["a\nb", "lines"],
  ["a\r\nb\r\n", "crlf-lines"],
  ["a\r\nb\n", "hex"],
  ["a\0", "hex"],
  ["\ufeffa", "lines"],
] as const;

for (const [text, form] of forms)
  test(`editableText() chooses the form "${form}" for ${JSON.stringify(text)}`, () =>
    assert.equal(editableText(utf8Bytes(text)).form, form));

test("any value round-trips through a text field", () => {
  const lines = fc.string({ unit: fc.constantFrom("a", "\n", "\r", "\r\n", "é", "\t") }).map(utf8Bytes);
  fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 60 }).map(fromArray), lines), (value) => {
      const { text, form } = editableText(value);
      // A text field normalizes line endings in this way.
      const fromField = text.replaceAll("\r\n", "\n").replaceAll("\r", "\n");
      assert.equal(valueOfText({ text: fromField, form }), value);
    }),
  );
});

test("valueOfText() rejects malformed hexadecimal text", () => {
  for (const text of ["0", "0g", "zz"]) assert.equal(valueOfText({ text, form: "hex" }), undefined);
});
