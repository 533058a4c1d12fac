import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { GrpcCode, Metadata, type StreamCall, type UnaryCall } from "@etcd-ts/wire";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { PromMetrics } from "../metrics/prom-metrics.ts";
import { NodeClock } from "../os/node-clock.ts";
import { Authority } from "../testing/authority.ts";
import { bytesOf, serve, startHere, threadStarts, until } from "../testing/threaded-server.ts";
import { plainTls } from "../testing/tls-greeter.ts";
import { TlsMaterial } from "../tls/tls-material.ts";
import type { StartThread } from "./main-side/thread-program.ts";

const clock = new NodeClock();
const log = silentLogger;
const mebibyte = 1024 * 1024;

/** Declares the test once for each way of starting an I/O thread in `threadStarts`. */
function testBoth(name: string, run: (context: TestContext, start: StartThread) => Promise<void>): void {
  for (const { where, start } of threadStarts) test(`${name} (${where})`, (context) => run(context, start));
}

/**
 * A clock whose timers never fire. A client that uses it sends its deadlines, and leaves it to the server to enforce
 * them.
 */
class ClockWithoutTimers extends NodeClock {
  override setTimer() {
    return { cancel: () => {} };
  }
}

testBoth(
  "a handler gets the metadata, peer and deadline of its call, and can respond with reply(), replyWith() or fail()",
  async (context, start) => {
    const { seen, dial, next, grpc } = await serve(context, start);
    const { call } = await dial();
    const users = ["ann", "ann", "bob", undefined, "ann"];
    const results = users.map((user) =>
      call(bytesOf(1.5 * mebibyte), user ? { metadata: Metadata.of([["token", user]]) } : { timeoutMs: 60_000 }),
    );
    const calls: UnaryCall[] = [];
    while (calls.length < users.length) calls.push(await next(seen.unary));
    assert.equal(grpc.connectionCount, 0, "the connection is on a thread");
    assert.deepEqual(calls.map(({ metadata }) => metadata.get("token")).sort(), [...users].sort());
    for (const one of calls) {
      assert.match(one.peer.address, /^127\.0\.0\.1:\d+$/);
      assert.equal(
        one.deadlineMs !== undefined && one.deadlineMs > clock.nowMs(),
        one.metadata.get("token") === undefined,
      );
      if (one.metadata.get("token") === "ann")
        one.replyWith(one.message.length, (buffer, at) => buffer.set(one.message, at));
      else if (one.deadlineMs === undefined) one.reply(bytesOf(9 * mebibyte), Metadata.of([["note", "x"]]));
      else one.fail({ code: GrpcCode.notFound, message: "nö" });
    }
    const [first, , bob, nobody] = await Promise.all(results);
    assert.ok(first!.ok && Buffer.from(first!.message).equals(bytesOf(1.5 * mebibyte)));
    assert.ok(bob!.ok && Buffer.from(bob!.message).equals(bytesOf(9 * mebibyte)) && bob!.trailers.get("note") === "x");
    assert.deepEqual(nobody!.ok || [nobody!.code, nobody!.message], [GrpcCode.notFound, "nö"]);
    assert.deepEqual(seen.codes.sort(), [0, 0, 0, 0, GrpcCode.notFound]);
    await until(() => seen.sentBytes > 13 * mebibyte);
  },
);

testBoth(
  "a deadline cancels the handler, and an oversized request is counted as failed without reaching a handler",
  async (context, start) => {
    const { seen, dial, next } = await serve(context, start);
    const { call } = await dial({ clock: new ClockWithoutTimers() });
    await call(bytesOf(3 * mebibyte));
    await until(() => seen.codes.length === 1);
    assert.deepEqual([seen.codes, seen.unary], [[GrpcCode.resourceExhausted], []]);

    // On a busy machine, a short deadline can pass before the request has arrived, so retry with twice the timeout each
    // time.
    for (let timeoutMs = 20; seen.unary.length === 0; timeoutMs *= 2) {
      seen.codes.length = 0;
      assert.equal((await call(bytesOf(1), { timeoutMs })).ok, false);
      await until(() => seen.codes.length > 0);
    }

    const late = await next(seen.unary);
    await until(() => late.cancelled);
    late.reply(bytesOf(1));
    assert.deepEqual(seen.codes, [GrpcCode.deadlineExceeded]);
  },
);

testBoth("replyInPieces() applies backpressure, and its caller may reuse the buffer", async (context, start) => {
  const { seen, dial, next } = await serve(context, start);
  const result = (await dial()).call();
  const piece = new Uint8Array(100_000);
  const count = 100;
  const pieces = (await next(seen.unary)).replyInPieces(count * piece.length);
  let waits = 0;
  for (let i = 0; i < count; i++) {
    if (pieces.write(piece.fill(i))) continue;
    waits++;
    await new Promise<void>((resolve) => pieces.onWritable(resolve));
  }
  const received = await result;
  assert.ok(received.ok && received.message.length === count * piece.length);
  assert.ok(received.message.every((byte, at) => byte === Math.floor(at / piece.length)));
  assert.ok(waits > 0);
});

testBoth(
  "a stream keeps the order of its messages across a pause, and delivers the half-close after them",
  async (context, start) => {
    const { seen, dial, next } = await serve(context, start);
    const { stream, got } = (await dial()).open();
    for (let i = 0; i < 2000; i++) stream.send(Uint8Array.of(i));
    stream.halfClose();
    const call = await next(seen.streams);
    call.onHalfClose(() => call.end());
    call.onMessage((message) => {
      call.send(message);
      if (message[0] !== 7) return;
      call.pauseReading();
      setImmediate(() => call.resumeReading());
    });
    await until(() => got.end !== undefined);
    assert.deepEqual(
      got.messages.map(([byte]) => byte),
      Array.from({ length: 2000 }, (_, i) => i % 256),
    );
    assert.equal(got.end!.code, GrpcCode.ok);
  },
);

testBoth(
  "a client that does not read applies backpressure only to its own stream, " +
    "which is cancelled when it exceeds the memory budget",
  async (context, start) => {
    const { seen, dial, next } = await serve(context, start, { connectionBytes: 4 * mebibyte });
    const client = await dial();
    client.open().stream.pauseReading();
    const call = await next(seen.streams);
    let sentBytes = 0;
    const flood = () => {
      do sentBytes += 10_000;
      while (call.send(bytesOf(10_000)));
    };
    call.onWritable(flood);
    flood();
    const roundTrip = async () => {
      const result = client.call();
      (await next(seen.unary)).reply(bytesOf(1));
      assert.ok((await result).ok);
    };
    for (let before = 0; before !== sentBytes; ) {
      before = sentBytes;
      for (let i = 0; i < 5; i++) await roundTrip();
    }
    assert.deepEqual([seen.shed, call.cancelled], [0, false]);
    call.send(bytesOf(5 * mebibyte));
    await until(() => call.cancelled && seen.shed === 1);
  },
);

testBoth("the send window of a stream shrinks as its thread gets more streams", async (context, start) => {
  const { seen, dial, next } = await serve(context, start);
  const client = await dial();
  const roomOf = (call: StreamCall) => {
    let kibibytes = 1;
    while (call.send(bytesOf(1024))) kibibytes++;
    return kibibytes;
  };
  client.open();
  assert.equal(roomOf(await next(seen.streams)), 128);
  for (let i = 1; i < 128; i++) client.open();
  await until(() => seen.streams.length === 127);
  assert.equal(roomOf(seen.streams[0]!), 32);
});

testBoth("a graceful shutdown waits for in-flight calls", async (context, start) => {
  const { seen, dial, next, threads } = await serve(context, start);
  const result = (await dial()).call();
  const call = await next(seen.unary);
  const drained = threads.drain(60_000).then(() => seen.codes.length);
  await nextTurn();
  call.reply(bytesOf(5));
  assert.deepEqual([(await result).ok, await drained], [true, 1]);
});

testBoth(
  "when a thread ends, its calls are cancelled and its connections released, and other threads keep serving",
  async (context, start) => {
    const { seen, dial, next, threads, handles, limit, grpc } = await serve(context, start);
    const first = await dial();
    const second = await dial();
    const lost = first.open();
    const lostCall = await next(seen.streams);
    const result = second.call();
    const keptCall = await next(seen.unary);
    handles[0]!.terminate();
    await until(() => lost.got.end !== undefined && lostCall.cancelled);
    assert.deepEqual([threads.count, limit.count], [1, 1]);
    keptCall.reply(bytesOf(1));
    assert.ok((await result).ok);
    handles[1]!.terminate();
    await until(() => threads.count === 0);
    void (await dial()).call();
    await next(seen.unary);
    assert.equal(grpc.connectionCount, 1, "without threads, the main thread serves");
  },
);

testBoth("HTTP/1.1 and HTTP/2 requests get streamed responses, even after a half-close", async (context, start) => {
  const { port, limit } = await serve(context, start);
  const body = "x".repeat(mebibyte);
  const socket = connectTcp(port, "127.0.0.1");
  socket.end(`POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  const response = await text(socket);
  assert.match(response, /^HTTP\/1\.1 200 OK\r\n.*X-Caller: undefined 127\.0\.0\.1\r\n/s);
  assert.ok(response.length > 3 * body.length && response.endsWith("\r\n0\r\n\r\n"));
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  assert.equal(await text(session.request({ ":method": "POST" }).end(body)), body.repeat(3));
  session.close();
  await until(() => limit.count === 0);
});

testBoth(
  "every thread verifies client certificates, reports their common name, and applies a new revocation list",
  async (context, start) => {
    const folder = mkdtempSync(join(tmpdir(), "threads-"));
    context.after(() => rmSync(folder, { recursive: true }));
    const ca = await Authority.create("CN=ca");
    const otherCa = await Authority.create("CN=ca");
    const own = await ca.issue("CN=s", { hosts: ["127.0.0.1"] });
    const ann = await ca.issue("CN=ann", { serial: "0a" });
    const file = (name: string, content: string | Uint8Array) => {
      writeFileSync(join(folder, name), content);
      return join(folder, name);
    };
    const files = { certFile: file("c", own.cert), keyFile: file("k", own.key), trustedCaFile: file("ca", ca.cert) };
    const config = { ...plainTls, ...files, crlFile: file("crl", await ca.revoke(["0b"])) };
    const filesClock = new FakeClock();
    const { seen, dial, next, port, limit } = await serve(context, start, {
      tls: new TlsMaterial({ config, clock: filesClock, log }),
    });
    /**
     * Resolves with the client's common name as an HTTP/1.1 handler sees it, or undefined if the connection is refused.
     */
    const callerOf = async (identity: ConnectionOptions) => {
      const socket = connectTls({ port, host: "127.0.0.1", ca: ca.cert, ...identity });
      await once(socket, "secureConnect");
      socket.write("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
      return /X-Caller: (\S+)/.exec(await text(socket).catch(() => ""))?.[1];
    };
    const onBoth = (identity: ConnectionOptions) => Promise.all([callerOf(identity), callerOf(identity)]);
    assert.deepEqual(await onBoth(ann), ["ann", "ann"]);
    assert.deepEqual(await onBoth(await otherCa.issue("CN=ann")), [undefined, undefined]);
    assert.deepEqual(await onBoth({}), [undefined, undefined]);
    await until(() => limit.count === 0);
    void (await dial({ tls: { ca: ca.cert, ...ann } })).call();
    const { tls } = (await next(seen.unary)).peer;
    assert.deepEqual([tls?.isVerified, tls?.certificate?.commonName], [true, "ann"]);
    file("crl", await ca.revoke(["0a", "0b"]));
    filesClock.advance(1000);
    assert.deepEqual([...(await onBoth(ann)), ...(await onBoth(ann))], [undefined, undefined, undefined, undefined]);
  },
);

test("startup waits for a thread that is still loading, but not for one that has ended", async (context) => {
  const loading = Object.assign(new EventEmitter(), { postMessage() {}, terminate() {} });
  const starts = [() => loading, startHere];
  let hasStarted = false;
  const serving = serve(context, (data) => starts.shift()!(data)).finally(() => {
    hasStarted = true;
  });
  for (let turn = 0; turn < 100; turn++) await nextTurn();
  assert.equal(hasStarted, false);
  loading.emit("exit");
  assert.equal((await serving).threads.count, 1);
});

testBoth(
  "a small request message is never a view of Node's Buffer pool, so that queueing it does not retain the whole pool",
  async (context, start) => {
    const { seen, dial, next } = await serve(context, start);
    const client = await dial();

    void client.call(bytesOf(100));
    const { message } = await next(seen.unary);
    assert.ok(message.buffer.byteLength <= 2048);

    client.open().stream.send(bytesOf(200));
    const call = await next(seen.streams);
    const streamed = await new Promise<Uint8Array>((resolve) => call.onMessage(resolve));
    assert.equal(streamed.buffer.byteLength, 200);
  },
);

test("the heap metrics include an I/O thread's heap for as long as the thread runs", async (context) => {
  const { handles, threads } = await serve(context, startHere);
  const metrics = new PromMetrics({ process: true });
  const tebibyte = 2 ** 40;
  const includesThread = async () => {
    const page = await metrics.text();
    const names = ["go_memstats_alloc", "nodejs_heap_size_used", "nodejs_heap_size_total", "nodejs_external_memory"];
    const samples = names.flatMap((name) => [...page.matchAll(new RegExp(`^${name}_bytes (\\S+)$`, "gm"))]);
    return samples.map(([, value]) => Number(value) > tebibyte);
  };

  const use = { usedBytes: tebibyte, totalBytes: tebibyte, externalBytes: tebibyte };
  (handles[0] as unknown as EventEmitter).emit("message", { kind: "heap", use });
  assert.deepEqual(await includesThread(), [true, true, true, true]);

  threads.close();
  assert.deepEqual(await includesThread(), [false, false, false, false]);
});
