import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, request as httpRequest, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { test } from "node:test";
import { type StreamSink, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { PeerListener } from "./peer-listener.ts";

const slow = [
  ["headers", "GET /version HTTP/1.1\r\nA: b\r\n", 31_000],
  ["a body", "POST /raft HTTP/1.1\r\nHost: m\r\nContent-Length: 9\r\n\r\nx", 121_000],
] as const;

for (const [what, text, afterMs] of slow)
  test(`a connection to the peer port that never finishes sending ${what} is closed after a timeout`, async () => {
    const clock = new FakeClock();
    const where = { host: "127.0.0.1", port: 0 };
    const listener = await PeerListener.open({ where, tls: undefined, clock, log: silentLogger });
    let asked = 0;
    const refusal = { status: 404, headers: {}, body: new Uint8Array(0) };
    const response = async () => {
      asked++;
      return refusal;
    };
    listener.serve({ onStream: () => ({ refusal }), onUpload: response, onRequest: response });
    const socket = connect(Number(listener.address.split(":").at(-1)), "127.0.0.1");
    // Send a complete request first, to check that the timeout also applies to later requests on the connection.
    socket.write("GET /first HTTP/1.1\r\nHost: m\r\n\r\n");
    await once(socket, "data");
    socket.write(text);
    const closed = once(socket, "close");
    // Do not advance the clock until the bytes have arrived.
    for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
    clock.advance(afterMs);
    await closed;
    assert.equal(asked, 1);
    await listener.close();
  });

test("pipelined requests leave no stale timeout behind that would close the connection during a later request", async () => {
  const clock = new FakeClock();
  const where = { host: "127.0.0.1", port: 0 };
  const listener = await PeerListener.open({ where, tls: undefined, clock, log: silentLogger });
  const done = { status: 200, headers: {}, body: new Uint8Array(0) };
  let finish = () => {};
  let asked = 0;
  const onRequest = async ({ path }: { path: string }) => {
    asked++;
    if (path === "/long")
      await new Promise<void>((resolve) => {
        finish = resolve;
      });
    return done;
  };
  listener.serve({ onStream: () => ({ refusal: done }), onUpload: async () => done, onRequest });
  const socket = connect(Number(listener.address.split(":").at(-1)), "127.0.0.1");
  let heard = "";
  socket.on("data", (bytes: Buffer) => {
    heard += bytes.toString();
  });
  let isClosed = false;
  socket.on("close", () => {
    isClosed = true;
  });
  const answers = (count: number) => heard.split("HTTP/1.1 200").length > count;
  const until = async (condition: () => boolean) => {
    const deadline = performance.now() + 10_000;
    while (!condition() && performance.now() < deadline) await new Promise((resolve) => setImmediate(resolve));
  };
  const request = (path: string) => `GET ${path} HTTP/1.1\r\nHost: m\r\n\r\n`;
  socket.write(request("/a") + request("/b"));
  await until(() => answers(2));
  socket.write(request("/long"));
  await until(() => asked === 3);
  clock.advance(31_000);
  finish();
  await until(() => answers(3) || isClosed);
  assert.equal(isClosed, false);
  socket.destroy();
  await listener.close();
});

test("each write to a peer stream is flushed immediately, as one HTTP chunk", async (t) => {
  const where = { host: "127.0.0.1", port: 0 };
  const listener = await PeerListener.open({ where, tls: undefined, clock: new FakeClock(), log: silentLogger });
  const none = { status: 404, headers: {}, body: new Uint8Array(0) };
  const attached = new Promise<StreamSink>((resolve) => {
    const attach = (sink: StreamSink) => {
      resolve(sink);
      return () => {};
    };
    listener.serve({
      onStream: () => ({ headers: {}, attach }),
      onUpload: async () => none,
      onRequest: async () => none,
    });
  });
  const socket = connect(Number(listener.address.split(":").at(-1)), "127.0.0.1");
  t.after(() => {
    socket.destroy();
    return listener.close();
  });
  socket.write("GET /raft/stream/message/1 HTTP/1.1\r\nHost: m\r\n\r\n");
  const sink = await attached;
  // The response head is sent separately.
  await once(socket, "data");
  for (const text of ["one", "two"]) {
    sink.write([text.slice(0, 1), text.slice(1)].map((piece) => new TextEncoder().encode(piece)));
    assert.equal(sink.queuedBytes, 0);
  }
  let heard = "";
  for await (const bytes of socket) {
    heard += String(bytes);
    if (heard.endsWith("two\r\n")) break;
  }
  assert.equal(heard, "3\r\none\r\n3\r\ntwo\r\n");
});

test("a snapshot that is refused halfway does not block the sender's retry on that connection", async (t) => {
  const where = { host: "127.0.0.1", port: 0 };
  const listener = await PeerListener.open({ where, tls: undefined, clock: new FakeClock(), log: silentLogger });
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(() => {
    agent.destroy();
    return listener.close();
  });
  const refusal = { status: 500, headers: {}, body: new Uint8Array(0) };
  const onUpload = (_: unknown, body: AsyncIterable<Uint8Array>) =>
    body[Symbol.asyncIterator]()
      .next()
      .then(() => refusal);
  listener.serve({ onStream: () => ({ refusal }), onUpload, onRequest: async () => refusal });
  for (let attempt = 0; attempt < 2; attempt++) {
    const options = { method: "POST", agent, signal: AbortSignal.timeout(10_000) };
    const post = httpRequest(`http://${listener.address}/raft/snapshot`, options).end(new Uint8Array(256 * 1024));
    const [response] = (await once(post, "response")) as [IncomingMessage];
    assert.equal(response.statusCode, 500);
    await once(response.resume(), "end");
  }
});
