import assert from "node:assert/strict";
import { on, once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { UploadPool } from "@etcd-ts/wire";
import { WebSocket } from "ws";
import { type HttpRequest, silentLogger } from "../../ports/index.ts";
import { NodeClock } from "../index.ts";
import { Http1Server, type Http1ServerOptions } from "./http1-server.ts";

const clock = new NodeClock();
const megabyte = Buffer.alloc(1 << 20, "x");

async function* echo({ webSocket }: HttpRequest): AsyncGenerator<Uint8Array> {
  for await (const message of webSocket!) yield Buffer.concat([message, Buffer.from("\n")]);
}

/**
 * Connects a client to an echo server. `dropped` resolves to the number of bytes that the server had read when its
 * socket closed.
 */
async function connect(t: TestContext, options: Partial<Http1ServerOptions>) {
  const handler = (request: HttpRequest) => ({ status: 101, headers: {}, body: echo(request) });
  const http = new Http1Server({ handler, clock, log: silentLogger, webSocketPaths: /^/, ...options });
  const listener = createServer((socket) => http.accept(socket));
  await once(listener.listen(0, "127.0.0.1"), "listening");
  t.after(() => listener.close());

  const dropped = new Promise<number>((resolve) =>
    listener.once("connection", (socket: Socket) => socket.once("close", () => resolve(socket.bytesRead))),
  );
  const client = new WebSocket(`ws://127.0.0.1:${(listener.address() as AddressInfo).port}/`);
  t.after(() => client.terminate());
  await once(client, "open");
  return { client, dropped };
}

test("a WebSocket without a first message is closed after the idle timeout", { timeout: 20_000 }, async (t) => {
  const { dropped } = await connect(t, { limits: { idleTimeoutMs: 50 } });
  await dropped;
});

test("a WebSocket client that keeps sending but does not read gets backpressure, and is disconnected after the write timeout", {
  timeout: 20_000,
}, async (t) => {
  const { client, dropped } = await connect(t, { limits: { writeTimeoutMs: 200 } });

  client.pause();
  for (let n = 0; n < 64; n++) client.send(megabyte);

  assert.ok((await dropped) < 48 * megabyte.length);
});

test("a large message is not read while the upload pool is full, and times out", {
  timeout: 20_000,
}, async (t) => {
  const uploadPool = new UploadPool({ clock, bytesMax: 1, hasRoom: () => false });
  const { client, dropped } = await connect(t, { uploadPool, limits: { bodyTimeoutMs: 100 } });

  client.send(megabyte);

  assert.ok((await dropped) < megabyte.length);
});

test("a large message is received once the upload pool has room", { timeout: 20_000 }, async (t) => {
  let attempts = 0;
  const uploadPool = new UploadPool({ clock, bytesMax: 1, hasRoom: () => ++attempts > 2 });
  const { client } = await connect(t, { uploadPool });

  client.send(megabyte);

  assert.deepEqual(await once(client, "message"), [megabyte, false]);
});

test("the server responds with a pong to the last of 100 rapid WebSocket pings", { timeout: 20_000 }, async (t) => {
  const { client } = await connect(t, {});

  for (let n = 1; n <= 100; n++) client.ping(String(n));

  for await (const [payload] of on(client, "pong")) if (String(payload) === "100") break;
});
