import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { Routes } from "./routes.ts";

/** An address that leads to this machine, but that Go's rules do not exempt from the proxy. */
const host = "0.0.0.0";

/** Starts a proxy that responds to CONNECT with `status`, and sends `greeting` in the same write. */
async function startProxy(t: TestContext, { status = 200, greeting = "tunnel" } = {}) {
  const asked: string[] = [];
  const server = createServer().on("connect", ({ url, headers }, socket) => {
    asked.push([url, headers["proxy-authorization"]].join(" ").trim());
    socket.end(`HTTP/1.1 ${status} X\r\n\r\n${greeting}`);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return { asked, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Returns a server that is down until `start` is called. */
async function stoppedServer(t: TestContext) {
  const server = createTcpServer((socket) => socket.end("direct"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  t.after(() => server.close());
  return { target: { host, port }, start: () => once(server.listen(port, "127.0.0.1"), "listening") };
}

/** Makes the lookup of every name hang, and returns a function that lets it find the loopback address. */
function holdLookups(t: TestContext): () => void {
  const waiting: ((error: null, found: object[]) => void)[] = [];
  t.mock.method(process.getBuiltinModule("node:dns"), "lookup", (_name: string, _options: object, done: never) => {
    waiting.push(done);
  });
  return () => waiting.pop()!(null, [{ address: "127.0.0.1", family: 4 }]);
}

async function greeted(socket: Socket): Promise<string> {
  return (await text(socket)) || Promise.reject(new Error("no greeting"));
}

test("a server is reached through the proxy only while it is unreachable", async (t) => {
  const { asked, address } = await startProxy(t);
  const { target, start } = await stoppedServer(t);
  const routes = new Routes({ https_proxy: `http://a:b@${address}`, HTTP_PROXY: "socks5://unused" });

  assert.equal(await routes.reach(target, 0, greeted), "tunnel");
  await start();
  assert.equal(await routes.reach(target, 0, greeted), "direct");
  assert.deepEqual(asked, [`${host}:${target.port} Basic YTpi`]);
});

test("the tunnel does not wait for a direct attempt that hangs", async (t) => {
  const { address } = await startProxy(t);
  holdLookups(t);

  assert.equal(await new Routes({ HTTPS_PROXY: address }).reach({ host: "m1.test", port: 1 }, 0, greeted), "tunnel");
});

test("a slow direct connection replaces a tunnel whose handshake is not done", async (t) => {
  const { address } = await startProxy(t);
  const { target, start } = await stoppedServer(t);
  await start();
  const release = holdLookups(t);

  const sockets: Socket[] = [];
  const result = await new Routes({ HTTPS_PROXY: address }).reach({ ...target, host: "m1.test" }, 0, (socket) => {
    if (sockets.push(socket) > 1) return sockets[0]!.destroyed ? greeted(socket) : Promise.resolve("both are open");
    release();
    return new Promise(() => {});
  });
  assert.equal(result, "direct");
});

test("the proxy is not asked for a server in NO_PROXY, or after a failed handshake on the direct route", async (t) => {
  const { asked, address } = await startProxy(t);
  const { target, start } = await stoppedServer(t);
  await assert.rejects(new Routes({ HTTPS_PROXY: address, no_proxy: host }).reach(target, 0, greeted), /REFUSED/);

  await start();
  const untrusted = (socket: Socket) => greeted(socket).then(() => Promise.reject(new Error("untrusted")));
  await assert.rejects(new Routes({ HTTPS_PROXY: address }).reach(target, 0, untrusted), { message: "untrusted" });
  assert.deepEqual(asked, []);
});

test("a proxy that refuses, leads nowhere or is unusable adds its reason to that of the direct route", async (t) => {
  const { target, start } = await stoppedServer(t);
  const reach = (HTTPS_PROXY: string) => new Routes({ HTTPS_PROXY }).reach(target, 0, greeted);

  await assert.rejects(reach((await startProxy(t, { status: 403 })).address), /REFUSED.*HTTPS_PROXY: .* status 403$/);
  await assert.rejects(reach((await startProxy(t, { greeting: "" })).address), /REFUSED.*HTTPS_PROXY: no greeting$/);
  await assert.rejects(reach("socks5://p"), /REFUSED.*; through HTTPS_PROXY: unsupported proxy address/);
  await start();
  assert.equal(await reach("socks5://p"), "direct");
});

test("a name with a final dot is found in the hosts file", async (t) => {
  const { target, start } = await stoppedServer(t);
  await start();

  assert.equal(await new Routes({}).reach({ ...target, host: "localhost." }, 0, greeted), "direct");
});
