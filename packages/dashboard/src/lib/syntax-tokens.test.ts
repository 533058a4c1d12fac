import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { syntaxTokens } from "./syntax-tokens.ts";

test("syntaxTokens() gives JSON property names, strings and numbers different CSS classes", () => {
  const tokens = syntaxTokens('{"a": "<b>&amp;", "n": 1}', "json");
  const scopes = ['"a"', '"<b>&amp;"', "1"].map((wanted) => tokens.find(({ text }) => text === wanted)?.scope);
  assert.deepEqual(scopes, ["hljs-attr", "hljs-string", "hljs-number"]);
});

test("syntax highlighting never changes the text", () => {
  const piece = fc.oneof(fc.string(), fc.constantFrom("\n", "\r\n", "a: ", "</span>", "&lt;", "[x]", "x".repeat(500)));
  fc.assert(
    fc.property(fc.array(piece), fc.constantFrom("ini", "json", "yaml"), (pieces, language) => {
      const tokens = syntaxTokens(pieces.join(""), language);
      assert.equal(tokens.map(({ text }) => text).join(""), pieces.join(""));
    }),
  );
});
