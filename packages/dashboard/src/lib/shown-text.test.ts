import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { fromArray, utf8Bytes } from "./byte-string.ts";
import { bytesOfShown, shownLines, shownText } from "./shown-text.ts";

const cases = [
  ["app/config", "app/config"],
  ["<b onclick=x>", "<b onclick=x>"],
  ["a\nb\tc\0", "a\\nb\\tc\\x00"],
  ["C:\\x41", "C:\\\\x41"],
  ["\u202egnp.exe", "\\u{202e}gnp.exe"],
  ["שלום/مرحبا", "שלום/مرحبا"],
  ["a\u00a0b", "a\\u{a0}b"],
] as const;

for (const [text, shown] of cases)
  test(`${JSON.stringify(text)} is shown as ${shown}`, () => assert.equal(shownText(utf8Bytes(text)), shown));

test("shownText() escapes each invalid UTF-8 byte, and keeps the valid characters around it", () => {
  assert.equal(shownText("a\xffb\xc3\xa9\xc3"), "a\\xffbé\\xc3");
});

test("shownText() and bytesOfShown() round-trip any byte string", () => {
  const bytes = fc.oneof(fc.uint8Array({ maxLength: 40 }).map(fromArray), fc.string({ unit: "binary" }).map(utf8Bytes));
  fc.assert(fc.property(bytes, (key) => assert.equal(bytesOfShown(shownText(key)), key)));
});

test("bytesOfShown() treats a backslash that starts no escape as a literal", () => {
  assert.equal(bytesOfShown("a\\q\\u{110000}"), "a\\q\\u{110000}");
});

test("shownLines() keeps line breaks and zero-width joiners, and escapes bidirectional control characters", () => {
  assert.equal(shownLines(utf8Bytes("a\n\tb\\ 👩‍💻 \u202e\x07")), "a\n\tb\\ 👩‍💻 \\u{202e}\\x07");
});
