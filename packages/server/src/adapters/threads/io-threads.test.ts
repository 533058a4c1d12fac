import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import {
  type CallEnd,
  GrpcClient,
  GrpcCode,
  GrpcServer,
  Metadata,
  type RequestOptions,
  type StreamCall,
  silentObserver,
  type UnaryCall,
  type UnaryResult,
} from "@etcd-ts/wire";
import { connect } from "@etcd-ts/wire/node";
import { type HttpHandler, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { ClientListener } from "../http/client-listener.ts";
import { PageServer } from "../http/page-server.ts";
import { ConnectionLimit } from "../net/connection-limit.ts";
import { NodeClock } from "../os/node-clock.ts";
import { Authority } from "../testing/authority.ts";
import { plainTls } from "../testing/tls-greeter.ts";
import { TlsMaterial } from "../tls/tls-material.ts";
import { canTransferSockets, IoThreads, ioThreadCount, startWorker } from "./io-threads.ts";
import type { ThreadHandle } from "./main-side/io-thread.ts";
import { type ThreadData, ThreadSockets } from "./thread-side/thread-sockets.ts";

const clock = new NodeClock();
const log = silentLogger;
const mebibyte = 1024 * 1024;
const bytesOf = (size: number) => new Uint8Array(Buffer.alloc(size, "0123456789abcdefg"));
const until = async (condition: () => boolean) => {
  while (!condition()) await nextTurn();
};

/** A clock whose timers never fire. A client that uses it sends its deadlines, and leaves it to the server to enforce them. */
class ClockWithoutTimers extends NodeClock {
  override setTimer() {
    return { cancel: () => {} };
  }
}

/** Runs the program of a thread on this one, so that every release of Node tests it. */
function startHere(data: ThreadData): ThreadHandle {
  const events = new EventEmitter();
  const sockets = new Set<Socket>();
  const thread = new ThreadSockets(data, {
    clock,
    log,
    notify: () => void setImmediate(() => events.emit("message", 0)),
  });
  return Object.assign(events, {
    postMessage(command: Parameters<ThreadHandle["postMessage"]>[0]) {
      const isTransfer = command !== 0 && "socket" in command;
      if (isTransfer) sockets.add(command.socket);
      setImmediate(() => thread.onCommand(isTransfer ? command : structuredClone(command)));
    },
    terminate() {
      for (const socket of sockets) socket.destroy();
      setImmediate(() => events.emit("exit"));
    },
  });
}

const page: HttpHandler = async ({ tls, body, remoteAddress }) => ({
  status: 200,
  headers: { "X-Caller": `${tls?.clientCommonName} ${remoteAddress.split(":")[0]}` },
  body: (async function* () {
    for (let i = 0; i < 3; i++) yield body;
  })(),
});

/** Serves `/t.T/Unary` and `/t.T/Stream` on two threads. The tests take the calls from `unary` and `streams`. */
async function serve(
  context: TestContext,
  start: typeof startHere,
  { tls, connectionBytes = 2 ** 30 }: { tls?: TlsMaterial; connectionBytes?: number } = {},
) {
  const seen = { unary: [] as UnaryCall[], streams: [] as StreamCall[], codes: [] as number[], shed: 0, sentBytes: 0 };
  const grpc = new GrpcServer({ clock });
  grpc.unary("/t.T/Unary", (call) => seen.unary.push(call));
  grpc.stream("/t.T/Stream", (call) => seen.streams.push(call));
  const observer = {
    ...silentObserver,
    onCallHandled: (_path: string, code: number) => void seen.codes.push(code),
    onTraffic: (_received: number, sent: number) => {
      seen.sentBytes += sent;
    },
  };
  const memory = {
    budgets: { uploadBytes: 8 * mebibyte, connectionBytes, responseBytes: 2 ** 30 },
    isUnderPressure: () => false,
    takesUploads: () => true,
    onShed: (count: number) => {
      seen.shed += count;
    },
  };
  const handles: ThreadHandle[] = [];
  const options = { count: 2, grpc, limits: {}, observer, memory, clock, log };
  const threads = new IoThreads(options, (data) => handles[handles.push(start(data)) - 1]!);
  await threads.started();
  const pages = new PageServer({ handler: page, clock, log, grpc });
  const limit = new ConnectionLimit({ descriptors: 1000 });
  const where = { host: "127.0.0.1", port: 0 };
  const listener = await ClientListener.open({ where, tls, targets: pages, limit, ioThreads: threads, clock, log });
  context.after(async () => {
    threads.close();
    grpc.close();
    await Promise.all([listener.close(), pages.close({ graceMs: 0 })]);
  });
  const port = Number(listener.address.split(":")[1]);
  const dial = async (secure?: ConnectionOptions, clientClock = clock) => {
    const stream = await connect({ port, ...(secure && { tls: secure }) });
    const limits = { messageSizeMax: 64 * mebibyte };
    const client = new GrpcClient(stream, { clock: clientClock, authority: "test", limits });
    context.after(() => client.close());
    const call = (message: Uint8Array = bytesOf(1), request: RequestOptions = {}) =>
      new Promise<UnaryResult>((resolve) => client.unary("/t.T/Unary", message, request, resolve));
    const open = () => {
      const got = { messages: [] as Uint8Array[], end: undefined as CallEnd | undefined };
      const onEnd = (end: CallEnd) => {
        got.end = end;
      };
      return { got, stream: client.stream("/t.T/Stream", {}, { onMessage: (one) => got.messages.push(one), onEnd }) };
    };
    return { call, open };
  };
  const next = async <Call>(calls: Call[]) => until(() => calls.length > 0).then(() => calls.shift()!);
  return { seen, threads, handles, limit, grpc, port, dial, next };
}

/** Declares a test for the threads' program on this thread, and one for real threads where Node allows them. */
function testBoth(name: string, run: (context: TestContext, start: typeof startHere) => Promise<void>): void {
  for (const start of canTransferSockets() ? [startHere, startWorker] : [startHere])
    test(`${name} (${start.name})`, (context) => run(context, start));
}

testBoth(
  "a unary call brings its own metadata, peer and deadline, and gets any kind of response",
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
  "a deadline cancels the handler, and a request that is too large is counted without reaching one",
  async (context, start) => {
    const { seen, dial, next } = await serve(context, start);
    const { call } = await dial(undefined, new ClockWithoutTimers());
    await call(bytesOf(3 * mebibyte));
    await until(() => seen.codes.length === 1);
    assert.deepEqual([seen.codes, seen.unary], [[GrpcCode.resourceExhausted], []]);
    const result = call(bytesOf(1), { timeoutMs: 20 });
    const late = await next(seen.unary);
    await until(() => late.cancelled);
    late.reply(bytesOf(1));
    assert.equal((await result).ok, false);
    assert.deepEqual(seen.codes, [GrpcCode.resourceExhausted, GrpcCode.deadlineExceeded]);
  },
);

testBoth("a response in pieces has backpressure, and its writer may reuse its memory", async (context, start) => {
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
  "a stream keeps the order of its messages across a pause, and holds the half-close behind them",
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
  "a client that does not read stops its handler, delays no other, and is shed above the budget",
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

testBoth("many streams of a thread share their room", async (context, start) => {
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

testBoth("a graceful shutdown waits for the calls under way", async (context, start) => {
  const { seen, dial, next, threads } = await serve(context, start);
  const result = (await dial()).call();
  const call = await next(seen.unary);
  const drained = threads.drain(60_000).then(() => seen.codes.length);
  await nextTurn();
  call.reply(bytesOf(5));
  assert.deepEqual([(await result).ok, await drained], [true, 1]);
});

testBoth(
  "when a thread ends, its calls are cancelled and its connections uncounted, and the rest go on",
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

testBoth("HTTP/1.1 and HTTP/2 requests get streamed responses, also after a half-close", async (context, start) => {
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
  "every thread verifies client certificates, names them, and applies a new revocation list",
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
    /** Resolves with the caller that an HTTP/1.1 handler sees, or undefined if the connection is refused. */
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
    void (await dial({ ca: ca.cert, ...ann })).call();
    const { tls } = (await next(seen.unary)).peer;
    assert.deepEqual([tls?.isVerified, tls?.certificate?.commonName], [true, "ann"]);
    file("crl", await ca.revoke(["0a", "0b"]));
    filesClock.advance(1000);
    assert.deepEqual([...(await onBoth(ann)), ...(await onBoth(ann))], [undefined, undefined, undefined, undefined]);
  },
);

test("auto takes half of the cores, and none on a small machine or where Node cannot transfer sockets", () => {
  const warnings: string[] = [];
  const warning = { ...log, warn: (message: string) => void warnings.push(message) };
  const countOf = (wanted: number | "auto", cores: number, gib: number) =>
    ioThreadCount(wanted, { cores, memoryBytes: gib * 2 ** 30, log: warning });
  const counts = [
    countOf("auto", 3, 8),
    countOf("auto", 8, 0.5),
    countOf("auto", 4, 8),
    countOf("auto", 64, 8),
    countOf("auto", 64, 1),
    countOf(3, 1, 0.5),
  ];
  assert.deepEqual(counts, canTransferSockets() ? [0, 0, 2, 8, 2, 3] : [0, 0, 0, 0, 0, 0]);
  assert.equal(warnings.length, canTransferSockets() ? 0 : 1);
});

test("the start waits for a thread that is still loading, but not for one that has ended", async (context) => {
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

test("auto starts no threads under a low limit on open files", () => {
  const countAt = (descriptors: number) => ioThreadCount("auto", { memoryBytes: 2 ** 34, log, cores: 8, descriptors });
  assert.deepEqual([countAt(200), countAt(1024)], [0, canTransferSockets() ? 4 : 0]);
});
