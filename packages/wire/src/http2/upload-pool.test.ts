import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { GrpcClient, GrpcServer, type UnaryResult } from "../grpc/index.ts";
import { ManualClock, MemoryStream, settle } from "../testing/index.ts";
import { UploadPool } from "./upload-pool.ts";

const mib = 1024 * 1024;

/** Starts a server with an upload pool of 2 MiB, and opens twenty connections to it. */
function start() {
  const clock = new ManualClock();
  const handlers = { hasRoom: true };
  const uploadPool = new UploadPool({ clock, bytesMax: 2 * mib, hasRoom: () => handlers.hasRoom });
  const server = new GrpcServer({ clock, uploadPool, limits: { streamWindowSize: 64 * 1024 } });
  server.unary("/t.T/Now", (call) => call.reply(call.message.subarray(-1)));
  const links = Array.from({ length: 20 }, () => {
    const [end, serverEnd] = MemoryStream.pair();
    server.accept(serverEnd);
    return { end, client: new GrpcClient(end, { clock, authority: "test" }) };
  });
  const results: UnaryResult[] = [];
  const bytes = new Uint8Array(2 * mib);
  const send = (link: number, sizeBytes: number) =>
    links[link]!.client.unary("/t.T/Now", bytes.subarray(0, sizeBytes), {}, (result) => results.push(result));
  const run = (durationMs: number) => {
    for (let ms = 0; ms < durationMs; ms += 5) {
      clock.advance(5);
      for (const { end } of links) settle(clock, end);
    }
  };
  const unsentBytes = () =>
    links.flatMap(({ client }) => client.connection.streams.all()).reduce((sum, one) => sum + one.queuedBytes, 0);
  run(5);
  return { handlers, uploadPool, send, run, unsentBytes, okCount: () => results.filter(({ ok }) => ok).length };
}

test("large requests are throttled while the handlers have no capacity, and small ones overtake them", () => {
  const { handlers, send, run, unsentBytes, okCount } = start();
  handlers.hasRoom = false;
  for (let link = 0; link < 20; link++) send(link, mib);
  run(1000);
  assert.ok(unsentBytes() > 18 * mib);
  for (let link = 0; link < 20; link++) send(link, 3000);
  run(5);
  assert.equal(okCount(), 20);
  handlers.hasRoom = true;
  run(100);
  assert.equal(okCount(), 40);
});

test("a cancelled upload frees its reservation at once, so the remaining uploads succeed without waiting for it to expire", () => {
  const request = fc.tuple(fc.nat(3), fc.integer({ min: 1, max: 2 * mib }), fc.boolean());
  const property = fc.property(fc.array(request, { minLength: 10, maxLength: 30 }), (drawn) => {
    const { handlers, send, run, okCount } = start();
    handlers.hasRoom = false;
    const calls = drawn.map(([link, sizeBytes]) => send(link, sizeBytes));
    run(5);
    const doomed = calls.filter((_, at) => drawn[at]![2] && drawn[at]![1] > 100_000);
    for (const call of doomed) call.cancel();
    handlers.hasRoom = true;
    run(400);
    assert.equal(okCount(), drawn.length - doomed.length);
  });
  fc.assert(property, { numRuns: 8 });
});

test("a sender that stalls delays others only until its reservation expires", () => {
  const { uploadPool, send, run, okCount } = start();
  uploadPool.reserve(2 * mib, () => {});
  send(0, mib);
  run(400);
  assert.equal(okCount(), 0);
  run(200);
  assert.equal(okCount(), 1);
});
