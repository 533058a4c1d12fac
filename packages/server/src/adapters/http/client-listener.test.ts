import { system } from "../system/system.ts";
import "reflect-metadata";
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { silentLogger, type TlsConfig } from "../../ports/index.ts";
import { ConnectionLimit } from "../net/connection-limit.ts";
import { NodeClock } from "../os/node-clock.ts";
import { plainTls } from "../testing/tls-greeter.ts";
import { openTlsMaterial, type TlsMaterial } from "../tls/tls-material.ts";
import { ClientListener } from "./client-listener.ts";

const clock = new NodeClock();
const log = silentLogger;
const dir = mkdtempSync(join(tmpdir(), "listener-"));
const sockets: Socket[] = [];
after(() => {
  for (const socket of sockets) socket.destroy();
  rmSync(dir, { recursive: true });
});

const autoTls: TlsConfig = { ...plainTls, autoTls: true, fixturesDir: dir };

/** Opens a listener on a free port that sends a greeting to HTTP/1.1 clients. */
async function open(options: { tls?: TlsMaterial | undefined; descriptors?: number; takesPlain?: boolean } = {}) {
  const { tls, descriptors = 1_000, takesPlain = false } = options;
  const onHttp1 = (socket: Socket) => void socket.write("hello");
  const where = { host: "127.0.0.1", port: 0 };
  const limit = new ConnectionLimit({ descriptors });
  const targets = { onHttp1, onHttp2: () => {} };
  const plainTargets = takesPlain
    ? { ...targets, onHttp1: (socket: Socket) => void socket.write("hello, plain") }
    : undefined;
  const listener = await ClientListener.open({ where, tls, targets, plainTargets, limit, clock, log });
  return { listener, port: Number(listener.address.split(":").at(-1)) };
}

function dial(port: number): Socket {
  const socket = connect(port, "127.0.0.1");
  sockets.push(socket);
  socket.on("error", () => {});
  return socket;
}

/**
 * Sends a request line, and resolves with the listener's greeting, or with an empty string if the connection was
 * closed.
 */
function greeting(socket: Socket): Promise<string> {
  socket.write("GET / HTTP/1.1\r\n");
  return new Promise((resolve) => {
    socket.once("data", (bytes: Buffer) => resolve(bytes.toString()));
    socket.once("close", () => resolve(""));
  });
}

test("close() leaves open a connection that was already passed to the HTTP server, with or without TLS", async () => {
  const tls = await openTlsMaterial({ config: autoTls, hosts: ["127.0.0.1"], clock, log });
  for (const material of [undefined, tls]) {
    const { listener, port } = await open({ tls: material });
    const socket =
      material === undefined ? dial(port) : connectTls({ port, host: "127.0.0.1", rejectUnauthorized: false });
    sockets.push(socket);
    assert.equal(await greeting(socket), "hello");
    await listener.close();
    // A new connection fails now. If close() had also closed `socket`, that would be visible by the time of this
    // failure.
    assert.equal(await greeting(dial(port)), "");
    assert.equal(socket.destroyed || socket.readableEnded, false);
    socket.destroy();
  }
});

test("connections over the descriptor limit are closed at once, and new ones are accepted again once others have closed", async () => {
  const { listener, port } = await open({ descriptors: 4 });
  const first = dial(port);
  const second = dial(port);
  assert.deepEqual(await Promise.all([greeting(first), greeting(second)]), ["hello", "hello"]);
  assert.equal(await greeting(dial(port)), "");
  first.destroy();
  let heard = "";
  while (heard === "") heard = await greeting(dial(port));
  assert.equal(heard, "hello");
  assert.ok(system.descriptorLimit() > 0);
  await listener.close();
});

test("the listener keeps accepting connections after an EMFILE error", async () => {
  const { listener, port } = await open();
  const handles = (process as unknown as { _getActiveHandles(): unknown[] })._getActiveHandles();
  const server = handles.find((one) => one instanceof Server && listenerPort(one) === port) as Server;
  assert.doesNotThrow(() => server.emit("error", Object.assign(new Error("accept EMFILE"), { code: "EMFILE" })));
  assert.equal(await greeting(dial(port)), "hello");
  await listener.close();
});

function listenerPort(server: Server): number {
  const address = server.address();
  return address !== null && typeof address === "object" ? address.port : 0;
}

test("one address can accept both TLS and plaintext connections", async () => {
  const tls = await openTlsMaterial({ config: autoTls, hosts: ["127.0.0.1"], clock, log });
  const { listener, port } = await open({ tls, takesPlain: true });
  const secure = connectTls({ port, host: "127.0.0.1", rejectUnauthorized: false });
  sockets.push(secure);
  assert.deepEqual(await Promise.all([greeting(secure), greeting(dial(port))]), ["hello", "hello, plain"]);
  await listener.close();
});
