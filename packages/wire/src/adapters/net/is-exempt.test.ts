import assert from "node:assert/strict";
import { test } from "node:test";
import { isExempt } from "./is-exempt.ts";

const cases: readonly (readonly [noProxy: string, exempt: string, proxied: string])[] = [
  ["", "localhost 127.0.0.2 ::1 0:0::1 ::ffff:127.0.0.1", "a.localhost a.test a.test. 10.0.0.1"],
  ["A.test", "a.test x.A.test", "xa.test"],
  [".a.test, *.b.test", "x.a.test x.b.test", "a.test b.test"],
  ["a.test:2379,b.test:1,[fd00::1]:2379,10.0.0.1:1", "a.test fd00::1", "b.test 10.0.0.1"],
  ["10.0.0.0/8,fd00:0::2,11.0.0.1/33", "10.1.2.3 fd00::2", "11.0.0.1 fd00::3"],
  [".0.0.1,*a.test,b.test c.test,:2379", "localhost", "10.0.0.1 a.test b.test c.test"],
  ["bücher.test", "xn--bcher-kva.test bücher.test", "bucher.test"],
];

for (const [noProxy, exempt, proxied] of cases) {
  test(`NO_PROXY="${noProxy}" exempts ${exempt}, but not ${proxied}`, () => {
    const found = `${exempt} ${proxied}`.split(" ").filter((host) => isExempt({ host, port: 2379 }, noProxy));
    assert.equal(found.join(" "), exempt);
  });
}

test("a star in NO_PROXY exempts every server", () => assert.ok(isExempt({ host: "10.0.0.1", port: 1 }, "a, *")));
