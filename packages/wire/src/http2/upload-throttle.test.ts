import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fc from "fast-check";
import type { UnaryCall, UnaryResult } from "../grpc/index.ts";
import { Link } from "../testing/index.ts";
import type { WireLimits } from "./limits.ts";

const mib = 1024 * 1024;
const limits = { assemblySizeMax: 2 * mib, connectionWindowSizeMax: mib };

/**
 * Starts a server that responds to `/t.T/Now` at once, and collects `/t.T/Later` calls in `pending` without responding.
 */
function start(more: Partial<WireLimits> = {}) {
  const pending: UnaryCall[] = [];
  const results: UnaryResult[] = [];
  const link = new Link({ server: { limits: { ...limits, ...more } } }, (server) => {
    server.unary("/t.T/Now", (call) => call.reply(call.message.subarray(-1)));
    server.unary("/t.T/Later", (call) => pending.push(call));
    server.stream("/t.T/Echo", (call) => call.onMessage((message) => call.send(message.subarray(-1))));
  });
  const send = (method: string, message: Uint8Array) =>
    link.client.unary(`/t.T/${method}`, message, {}, (result) => results.push(result));
  const unsentBytes = () => link.client.connection.streams.all().reduce((sum, each) => sum + each.queuedBytes, 0);
  const okCount = () => results.filter(({ ok }) => ok).length;
  return { link, pending, results, send, unsentBytes, okCount };
}

describe("large requests that share a connection", () => {
  it("requests of any size succeed while others are cancelled, and the initial window is restored afterwards", () => {
    const size = fc.oneof(fc.integer({ min: 1, max: 10_000 }), fc.integer({ min: 10_000, max: 2 * mib }));
    const requests = fc.array(fc.tuple(size, fc.nat(4)), { minLength: 20, maxLength: 40 });
    const bytes = new Uint8Array(2 * mib);
    const property = fc.property(requests, (drawn) => {
      const { link, send, okCount } = start();
      const calls = drawn.map(([sizeBytes]) => send("Later", bytes.subarray(0, sizeBytes)));
      for (const [sizeBytes] of drawn) send("Now", bytes.subarray(0, sizeBytes));
      for (const [index, call] of calls.entries()) {
        if (drawn[index]![1] === 0) link.settle();
        call.cancel();
      }
      link.settle();
      assert.equal(okCount(), drawn.length);
      assert.equal(link.client.connection.peerSettings.initialWindowSize, mib, "the initial window is restored");
    });
    fc.assert(property, { numRuns: 8 });
  });

  it("large requests are throttled while the handler is behind, and small ones overtake them", () => {
    const { link, pending, send, unsentBytes, okCount } = start();
    const message = new Uint8Array(500_000);
    for (let count = 0; count < 200; count++) send("Later", message);
    link.settle();
    const takenBytes = 200 * message.length - unsentBytes();
    assert.ok(takenBytes < 4 * mib, `the server took ${takenBytes} bytes`);
    for (let count = 0; count < 100; count++) send("Now", new Uint8Array(3000));
    link.settle();
    assert.equal(okCount(), 100);
    while (pending.length > 0) {
      assert.ok(pending.length <= 2, `${pending.length} requests are in the handler`);
      pending.pop()!.reply(new Uint8Array(0));
      link.settle();
    }
    assert.equal(okCount(), 300);
  });

  it("a large request that is queued behind calls that never get a response does not time out, and eventually succeeds", () => {
    const { link, send, okCount } = start({ requestDeadlineMs: 2000 });
    for (let count = 0; count < 4; count++) send("Later", new Uint8Array(mib));
    send("Now", new Uint8Array(mib));
    link.advance(25_000);
    assert.equal(okCount(), 1);
  });

  it("throttling large requests does not starve a stream that had already used much of its flow-control window", () => {
    const { link, send } = start();
    let echoCount = 0;
    const stream = link.client.stream("/t.T/Echo", {}, { onMessage: () => echoCount++, onEnd: () => {} });
    stream.send(new Uint8Array(400_000));
    link.settle();
    for (let count = 0; count < 20; count++) send("Later", new Uint8Array(mib));
    link.settle();
    for (let count = 0; count < 100; count++) stream.send(new Uint8Array(1000));
    link.settle();
    assert.equal(echoCount, 101);
  });

  it("concurrent requests succeed even if each is larger than assemblySizeMax", () => {
    const { link, send, okCount } = start({ messageSizeMax: 16 * mib });
    for (let count = 0; count < 3; count++) send("Now", new Uint8Array(10 * mib));
    link.settle();
    assert.equal(okCount(), 3);
  });
});
