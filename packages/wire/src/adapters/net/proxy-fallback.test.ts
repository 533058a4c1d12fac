import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { ProxyFallback } from "./proxy-fallback.ts";

const member = { host: "m1.test", port: 2379 };
const refused = Object.assign(new Error("connect ECONNREFUSED"), { syscall: "connect" });

/** Starts a proxy that responds to CONNECT with `status`, and sends the server's first bytes in the same write. */
async function startProxy(t: TestContext, status = 200) {
  const asked: string[] = [];
  const server = createServer().on("connect", ({ url, headers }, socket) => {
    asked.push([url, headers["proxy-authorization"]].join(" ").trim());
    socket.end(`HTTP/1.1 ${status} X\r\n\r\nhello`);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return { asked, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const onlyByTunnel = (tunnel?: Socket) => (tunnel === undefined ? Promise.reject(refused) : text(tunnel));

test("an unreachable server is reached through the proxy, and the next time without the direct attempt", async (t) => {
  const { asked, address } = await startProxy(t);
  const fallback = new ProxyFallback({ https_proxy: `http://a:b@${address}`, HTTP_PROXY: "socks5://unused" });

  assert.equal(await fallback.reach(member, 0, onlyByTunnel), "hello");
  assert.equal(await fallback.reach(member, 0, (tunnel) => text(tunnel!)), "hello");
  assert.deepEqual(asked, ["m1.test:2379 Basic YTpi", "m1.test:2379 Basic YTpi"]);
});

test("the proxy is left alone if the server responds, is on loopback, or is in NO_PROXY", async (t) => {
  const { asked, address } = await startProxy(t);
  const fallback = new ProxyFallback({ HTTPS_PROXY: address, NO_PROXY: ".direct.test" });
  const untrusted = new Error("tls: failed to verify certificate");

  assert.equal(await fallback.reach(member, 0, async () => "direct"), "direct");
  await assert.rejects(
    fallback.reach(member, 0, () => Promise.reject(untrusted)),
    untrusted,
  );
  for (const host of ["localhost", "127.0.0.2", "::1", "m1.direct.test"])
    await assert.rejects(fallback.reach({ host, port: 2379 }, 0, onlyByTunnel), refused);
  assert.deepEqual(asked, []);
});

test("a proxy that refuses or is unusable adds its reason to that of the direct way", async (t) => {
  const { address } = await startProxy(t, 403);
  const failureWith = (HTTPS_PROXY: string) => new ProxyFallback({ HTTPS_PROXY }).reach(member, 0, onlyByTunnel);

  await assert.rejects(failureWith(address), /ECONNREFUSED; through HTTPS_PROXY: .* status 403$/);
  await assert.rejects(failureWith("socks5://p"), /ECONNREFUSED; through HTTPS_PROXY: unsupported proxy address/);
  assert.equal(await new ProxyFallback({ HTTPS_PROXY: "socks5://p" }).reach(member, 0, async () => 1), 1);
});
