import assert from "node:assert/strict";
import { test } from "node:test";
import { namesToQuery } from "./search-list.ts";

const cases: readonly (readonly [what: string, name: string, config: string, expected: string])[] = [
  ["fewer dots than ndots", "a.b", "search x y\noptions ndots:2", "a.b.x a.b.y a.b"],
  ["as many dots as ndots", "a.b", "search x", "a.b a.b.x"],
  ["a final dot", "a.", "search x", "a."],
  ["no search list", "a", "nameserver 127.0.0.1", "a.own.test a"],
  ["a later domain line", "a", "search x y\ndomain z ignored", "a.z a"],
  ["the root, a rooted domain and CRLF", "a", "search . x.\r\n# search y\r\n", "a.x a"],
  ["a result that is too long", "a", `search ${"x".repeat(252)} y`, "a.y a"],
  ["ndots above 15", `${"a.".repeat(15)}a`, "domain .\noptions ndots:99", `${"a.".repeat(15)}a`],
  ["only the root as the search list", "a", "search .", "a.own.test a"],
  ["an empty domain line, and ndots without digits", "a", "search x\ndomain\noptions ndots:", "a a.x"],
];

for (const [what, name, config, expected] of cases) {
  test(`the names to query follow Go's rules with ${what}`, () => {
    assert.deepEqual(namesToQuery(name, config, "m1.own.test"), expected.split(" "));
  });
}
