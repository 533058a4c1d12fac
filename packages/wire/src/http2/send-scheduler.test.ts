import assert from "node:assert/strict";
import { test } from "node:test";
import type { StreamCall } from "../grpc/index.ts";
import { Link } from "../testing/index.ts";
import { Http2Stream } from "./stream.ts";

const slabBytes = 64 * 1024;

/**
 * Starts a streaming call whose client has paused reading. Returns the server's end of the call, the client's end, and
 * the list of messages that the client has received.
 */
function stalledCall() {
  let accepted: StreamCall | undefined;
  const link = new Link({}, (server) => server.stream("/test.Feed/Read", (call) => (accepted = call)));
  const received: Uint8Array[] = [];
  const reader = link.client.stream("/test.Feed/Read", {}, { onMessage: (one) => received.push(one), onEnd() {} });
  reader.pauseReading();
  reader.send(Uint8Array.of(1));
  link.settle();

  const call = accepted;
  assert.ok(call instanceof Http2Stream);
  return { link, call: call as StreamCall & Http2Stream, reader, received };
}

function retainedBytes({ queue = [] }: Http2Stream): number {
  const buffers = new Set(queue.map((chunk) => chunk.buffer));
  return [...buffers].reduce((sum, buffer) => sum + buffer.byteLength, 0);
}

test("small messages that wait for a stalled reader do not retain their large backing buffers, and arrive intact", () => {
  const { link, call, reader, received } = stalledCall();
  const filler = new Uint8Array(1000);
  while (call.queuedBytes === 0) {
    call.send(filler);
    link.settle();
  }

  const sent = Array.from({ length: 100 }, (_, i) => new Uint8Array(slabBytes).fill(i).subarray(0, 20 + i));
  for (const message of sent) call.send(message);
  link.settle();
  assert.ok(retainedBytes(call) <= 2 * call.queuedBytes, `${call.queuedBytes} bytes keep ${retainedBytes(call)}`);

  reader.resumeReading();
  link.settle();
  assert.deepEqual(received.slice(-sent.length), sent);
});

test("the queued tail of a message that exhausted the window does not keep the whole message's buffer alive", () => {
  const { link, call } = stalledCall();
  // Send one small message first: a paused reader stops granting flow-control credit once it has an unread message.
  call.send(Uint8Array.of(1));
  link.settle();

  call.send(new Uint8Array(call.sendWindow + 100));
  link.settle();

  assert.ok(call.queuedBytes > 0);
  assert.ok(retainedBytes(call) <= 2 * call.queuedBytes, `${call.queuedBytes} bytes keep ${retainedBytes(call)}`);
});
