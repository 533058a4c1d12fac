import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAuthToken } from "./auth-token.ts";

test("--auth-token accepts simple, jwt with its options, and an empty value, as in etcd", () => {
  assert.deepEqual(parseAuthToken("simple"), { kind: "simple" });
  assert.deepEqual(parseAuthToken("simple,any=option"), { kind: "simple" });
  assert.deepEqual(parseAuthToken(""), { kind: "none" });
  const signing = { method: "PS384", publicKeyFile: "a.pub", privateKeyFile: "a.pem", ttlMs: 600_000 };
  assert.deepEqual(parseAuthToken("jwt,pub-key=a.pub,priv-key=a.pem,sign-method=PS384,ttl=10m,x=y"), {
    kind: "jwt",
    signing,
    unknownOptions: ["x"],
  });
});

for (const [text, why] of [
  ["bogus", 'unknown token type "bogus"'],
  ["jwt", 'unknown sign-method ""'],
  ["jwt,sign-method=none", 'unknown sign-method "none"'],
  ["jwt,sign-method", '"sign-method" is not of the form name=value'],
  ["jwt,ttl=1m,ttl=2m", "ttl is given twice"],
  ["jwt,sign-method=RS256,ttl=5", 'invalid duration "5"'],
] as const) {
  test(`--auth-token ${text} is refused: ${why}`, () => {
    assert.throws(() => parseAuthToken(text), { message: `auth: invalid auth options: ${why}` });
  });
}
