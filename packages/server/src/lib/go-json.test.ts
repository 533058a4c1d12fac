import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { isPlain, quote } from "./go-json.ts";

test("quote() escapes the same characters as Go, and its output parses back to the text", () => {
  assert.equal(quote('a"\\\n<b>&\u2028é'), '"a\\"\\\\\\n\\u003cb\\u003e\\u0026\\u2028é"');
  fc.assert(fc.property(fc.string({ unit: "grapheme" }), (text) => assert.equal(JSON.parse(quote(text)), text)));
});

test("isPlain() is true only for ASCII text that needs no escaping", () => {
  for (let code = 0; code < 0x3000; code++) {
    const text = String.fromCharCode(code);
    const wanted = code >= 0x20 && code < 0x7f && quote(text) === `"${text}"`;
    assert.equal(isPlain(`a${text}b`), wanted, `U+${code.toString(16)}`);
  }
});
