import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { GrpcCode, silentObserver } from "@etcd-ts/wire";
import { silentLogger } from "../../../ports/index.ts";
import { FakeClock } from "../../../ports/testing/index.ts";
import { Authority } from "../../testing/authority.ts";
import { bytesOf, type ServeOptions, serve, startHere, threadStarts, until } from "../../testing/threaded-server.ts";
import { plainTls } from "../../testing/tls-greeter.ts";
import { TlsMaterial } from "../../tls/tls-material.ts";
import type { StartThread } from "../main-side/thread-program.ts";
import { ClientTraffic } from "./client-traffic.ts";
import { ThreadScaler } from "./thread-scaler.ts";

const userAgent = "grpc-go/1.71.1";

/** Declares the test once for each way of starting an I/O thread in `threadStarts`. */
function testBoth(name: string, run: (context: TestContext, start: StartThread) => Promise<void>): void {
  for (const { where, start } of threadStarts) test(`${name} (${where})`, (context) => run(context, start));
}

/** Returns a real server whose scaler sees fake time, load and limits. */
async function scaled(context: TestContext, start: StartThread, options: ServeOptions = {}) {
  const clock = new FakeClock();
  const fake = { mainMs: 0, threadMs: 0, descriptors: 1000, connections: 1000, wallMs: Date.now() };
  const traffic = new ClientTraffic({ wallMs: () => fake.wallMs });
  const performance = { value: { eventLoopUtilization: () => ({ active: fake.threadMs }) } };
  const server = await serve(context, (data) => Object.defineProperty(start(data), "performance", performance), {
    ...options,
    traffic,
  });

  const lines: string[] = [];
  const note = (message: string) => void lines.push(message);
  const scaler = new ThreadScaler({
    threads: server.threads,
    countMax: 4,
    traffic,
    clock,
    log: { ...silentLogger, info: note, warn: note },
    freeConnections: () => fake.connections,
    freeDescriptors: () => fake.descriptors,
    throttledMs: () => 0,
    mainActiveMs: () => fake.mainMs,
  });
  context.after(() => scaler.stop());

  /**
   * Advances the clock by `seconds`. `busy` selects whether the main thread or the I/O threads are saturated; by
   * default neither is.
   */
  const pass = async (seconds: number, busy?: "mainMs" | "threadMs") => {
    for (let second = 0; second < seconds; second++) {
      if (busy !== undefined) {
        fake[busy] += 1000;
        traffic.around(silentObserver).onTraffic(0, 1e8);
      }
      clock.advance(1000);
      await server.threads.started();
    }
  };
  /** Completes a unary call on each client. */
  const roundTrip = async (...clients: Awaited<ReturnType<typeof server.dial>>[]) => {
    for (const client of clients) {
      const result = client.call();
      (await server.next(server.seen.unary)).reply(bytesOf(1));
      assert.ok((await result).ok);
    }
  };
  const hasMoved = () => lines.some((line) => line.startsWith("asked clients to reconnect"));
  return { ...server, fake, lines, pass, roundTrip, hasMoved };
}

testBoth(
  "a busy client moves to a new thread, and its stream and its call in flight continue",
  async (context, start) => {
    const { dial, next, seen, threads, grpc, pass, roundTrip } = await scaled(context, start);
    const client = await dial({ userAgent });
    const stranger = await dial({ userAgent: "unknown/1.0" });
    const watch = client.open();
    const watchCall = await next(seen.streams);
    const slow = client.call();
    const slowCall = await next(seen.unary);

    await pass(2, "mainMs");
    assert.equal(threads.count, 0);
    await pass(1, "mainMs");
    assert.equal(threads.count, 2);

    await roundTrip(client, stranger);
    await pass(1, "mainMs");
    await until(() => !client.state.isUsable);
    await roundTrip(await dial({ userAgent }), stranger);
    assert.equal(grpc.connectionCount, 2, "the new connection is on a thread");

    slowCall.reply(bytesOf(1));
    assert.ok((await slow).ok);
    watchCall.send(bytesOf(1));
    await until(() => watch.got.messages.length === 1);
    watchCall.end();
    await until(() => grpc.connectionCount === 1 && watch.got.end !== undefined);
    assert.equal(watch.got.end?.code, GrpcCode.ok);
  },
);

testBoth("a retiring thread takes no connections, and ends only after its last stream", async (context, start) => {
  const { dial, next, seen, threads, grpc, pass, roundTrip } = await scaled(context, start);
  await pass(3, "mainMs");
  const client = await dial({ userAgent });
  await roundTrip(client);
  const watch = client.open();
  const watchCall = await next(seen.streams);

  await pass(59);
  assert.equal(threads.count, 2);
  await pass(1);
  assert.equal(threads.count, 1);
  await until(() => !client.state.isUsable);
  await roundTrip(await dial({ userAgent }));
  assert.equal(grpc.connectionCount, 1, "the new connection is on the main thread");

  watchCall.send(bytesOf(1));
  watchCall.end();
  await until(() => threads.count === 0 && watch.got.end !== undefined);
  assert.deepEqual([watch.got.messages.length, watch.got.end?.code], [1, GrpcCode.ok]);
});

test("when the load returns, a retiring thread is used again before another starts", async (context) => {
  const { dial, threads, handles, pass, roundTrip } = await scaled(context, startHere);
  await pass(3, "mainMs");
  await roundTrip(await dial());
  await pass(60);
  assert.deepEqual([threads.active.length, threads.retiring.length], [0, 1]);

  await pass(3, "mainMs");
  assert.deepEqual([threads.active.length, threads.retiring.length, handles.length], [2, 0, 3]);
});

test("when more threads start, half of the clients of each busy thread move", async (context) => {
  const { dial, threads, pass, roundTrip } = await scaled(context, startHere);
  await pass(4, "mainMs");
  const clients = [];
  for (let i = 0; i < 4; i++) clients.push(await dial({ userAgent }));

  await pass(3, "threadMs");
  assert.equal(threads.count, 4);
  await roundTrip(...clients);
  await pass(1, "threadMs");

  const counts = () => threads.active.map((thread) => thread.connectionCount).join();
  await until(() => counts() === "1,1,0,0");
  await roundTrip(await dial(), await dial());
  assert.equal(counts(), "1,1,1,1");
});

test("with too few free file descriptors, the scaler starts no thread and logs one warning, and it tries again a minute later", async (context) => {
  const { threads, fake, lines, pass } = await scaled(context, startHere);
  fake.descriptors = 100;
  await pass(30, "mainMs");
  assert.deepEqual([threads.count, lines.length], [0, 1]);
  assert.match(lines[0]!, /too few file descriptors/);

  fake.descriptors = 1000;
  await pass(33, "mainMs");
  assert.equal(threads.count, 2);
});

test("a client is not moved to a thread while the connection or descriptor limit could reject its new connection", async (context) => {
  const { dial, fake, pass, roundTrip, hasMoved } = await scaled(context, startHere);
  const client = await dial({ userAgent });
  await pass(3, "mainMs");

  const movesWith = async (free: { connections: number; descriptors: number }) => {
    Object.assign(fake, free);
    await roundTrip(client);
    await pass(1, "mainMs");
    return hasMoved();
  };
  assert.equal(await movesWith({ connections: 1, descriptors: 1000 }), false);
  assert.equal(await movesWith({ connections: 1000, descriptors: 100 }), false);
  assert.equal(await movesWith({ connections: 1000, descriptors: 1000 }), true);
});

testBoth("a TLS client moves to or from an I/O thread only if its certificates are valid", async (context, start) => {
  const folder = mkdtempSync(join(tmpdir(), "threads-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const ca = await Authority.create("CN=ca");
  const own = await ca.issue("CN=s", { hosts: ["127.0.0.1"] });
  const files = { certFile: join(folder, "c"), keyFile: join(folder, "k"), trustedCaFile: join(folder, "ca") };
  writeFileSync(files.certFile, own.cert);
  writeFileSync(files.keyFile, own.key);
  writeFileSync(files.trustedCaFile, ca.cert);
  const tls = new TlsMaterial({ config: { ...plainTls, ...files }, clock: new FakeClock(), log: silentLogger });
  const { dial, fake, lines, pass, roundTrip, hasMoved } = await scaled(context, start, { tls });
  const settings = { userAgent, tls: { ca: ca.cert, ...(await ca.issue("CN=ann")) } };

  for (const load of [
    { seconds: 3, busy: "mainMs" as const },
    { seconds: 60, busy: undefined },
  ]) {
    const client = await dial(settings);
    await roundTrip(client);
    lines.length = 0;
    fake.wallMs = Date.UTC(2200, 0);
    await pass(load.seconds, load.busy);
    await roundTrip(client);
    await pass(1, load.busy);
    assert.equal(hasMoved(), false);

    fake.wallMs = Date.now();
    await roundTrip(client);
    await pass(1, load.busy);
    assert.equal(hasMoved(), true);
  }
});

test("after an I/O thread fails to start, the main thread serves clients, and the next attempt to start threads waits a minute", async (context) => {
  let attempts = 0;
  const failOnce: StartThread = (data) => {
    if (attempts++ === 0) throw new Error("EAGAIN");
    return startHere(data);
  };
  const { dial, threads, pass, roundTrip } = await scaled(context, failOnce);

  await pass(60, "mainMs");
  await roundTrip(await dial());
  assert.deepEqual([threads.count, attempts], [0, 1]);

  await pass(4, "mainMs");
  assert.equal(threads.count, 2);
});
