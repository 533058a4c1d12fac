import assert from "node:assert/strict";
import { test } from "node:test";
import { proxyOfEnvironment } from "./proxy-choice.ts";

test("NO_PROXY exempts domains, addresses, ports and CIDR blocks, and the error for an invalid proxy omits its password", () => {
  const choose = proxyOfEnvironment({ HTTPS_PROXY: "p:1", no_proxy: ".a.test, B.test:9000,10.0.0.0/8 ::1" });
  const isDirect = (host: string) => choose(new URL(`https://${host}`)) === undefined;
  assert.ok(["a.test", "x.a.test", "b.test:9000", "10.1.2.3", "[::1]"].every(isDirect));
  assert.ok(!["xa.test", "b.test", "11.0.0.1"].some(isDirect));
  assert.throws(() => proxyOfEnvironment({ HTTPS_PROXY: "socks5://ann:hunter2@p" }), /address "socks5:\/\/p"/);
});
