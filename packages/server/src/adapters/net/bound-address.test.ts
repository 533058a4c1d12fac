import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { remoteAddressOf } from "@etcd-ts/wire/node";
import { boundAddress, listenOn } from "./bound-address.ts";

const dir = mkdtempSync(join(tmpdir(), "listen-"));
const servers: Server[] = [];
after(() => {
  for (const server of servers) server.close();
  rmSync(dir, { recursive: true });
});

function create(): Server {
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.end(`hello ${remoteAddressOf(socket)}`);
  });
  servers.push(server);
  return server;
}

async function answer(where: { host: string; port: number } | { path: string }): Promise<string> {
  const [text] = await once(connect(where), "data");
  return String(text);
}

for (const host of ["", "0.0.0.0", "::"])
  test(`a listener on ${JSON.stringify(host)} accepts both IPv4 and IPv6 clients`, async () => {
    const server = create();
    await listenOn(server, { host, port: 0 });
    const { port } = server.address() as AddressInfo;
    assert.match(await answer({ host: "127.0.0.1", port }), /^hello 127\.0\.0\.1:\d+$/);
    assert.match(await answer({ host: "::1", port }), /^hello \[::1\]:\d+$/);
  });

test("without IPv6 the wildcard address falls back to IPv4, and a port in use is still an error", async () => {
  const asked: string[] = [];
  /** Returns a server whose attempt to listen on "::" fails with this error code. */
  const failing = (code: string) => {
    const server = create();
    const listen = server.listen.bind(server) as (where: object, done: () => void) => Server;
    const pretend = (where: { host: string }, done: () => void) => {
      asked.push(where.host);
      if (where.host !== "::") return listen(where, done);
      process.nextTick(() => server.emit("error", Object.assign(new Error(code), { code })));
      return server;
    };
    return Object.assign(server, { listen: pretend });
  };
  const server = failing("EAFNOSUPPORT");
  await listenOn(server, { host: "", port: 0 });
  assert.match(boundAddress(server), /^0\.0\.0\.0:\d+$/);
  await assert.rejects(listenOn(failing("EADDRINUSE"), { host: "0.0.0.0", port: 0 }), { code: "EADDRINUSE" });
  assert.deepEqual(asked, ["::", "0.0.0.0", "::"]);
});

test("localhost binds 127.0.0.1, even if it has other addresses", async () => {
  const server = create();
  await listenOn(server, { host: "localhost", port: 0 });
  assert.match(boundAddress(server), /^127\.0\.0\.1:\d+$/);
});

test("listenOn() replaces a Unix socket file left by a killed server, but fails with EADDRINUSE if a server is listening on it", async () => {
  const path = join(dir, "etcd.sock");
  const listening =
    'require("node:net").createServer().listen(process.argv[1], () => process.kill(process.pid, "SIGKILL"))';
  assert.equal(spawnSync(process.execPath, ["-e", listening, path]).signal, "SIGKILL");
  assert.equal(existsSync(path), true);
  await listenOn(create(), { path });
  await assert.rejects(listenOn(create(), { path }), { code: "EADDRINUSE" });
  assert.equal(await answer({ path }), "hello ");
});

test("a file that is not a socket is not replaced, and an invalid path is reported", async () => {
  const path = join(dir, "data");
  writeFileSync(path, "precious");
  await assert.rejects(listenOn(create(), { path }), { code: "EADDRINUSE" });
  assert.equal(existsSync(path), true);
  await assert.rejects(listenOn(create(), { path: join(dir, "none", "s") }), /the directory does not exist$/);
  await assert.rejects(
    listenOn(create(), { path: join(dir, "x".repeat(108)) }),
    /is too long \(\d+ bytes, maximum \d+\)/,
  );
});
