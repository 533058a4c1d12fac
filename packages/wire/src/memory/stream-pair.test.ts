import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../testing/index.ts";
import { streamPair } from "./stream-pair.ts";

function recorder(events: string[]) {
  return {
    onBytes: (chunk: Uint8Array) => void events.push(`bytes ${chunk.length}`),
    onDrain: () => void events.push("drain"),
    onEnd: () => void events.push("end"),
    onClose: () => void events.push("close"),
  };
}

test("data, end and close reach the other end in order, after the turn in which they were sent", () => {
  const clock = new ManualClock();
  const [near, far] = streamPair(clock);
  const nearEvents: string[] = [];
  const farEvents: string[] = [];
  far.attach(recorder(farEvents));
  near.attach(recorder(nearEvents));
  assert.equal(near.write(new Uint8Array(3)), true);
  assert.equal(near.write(new Uint8Array(300_000)), false);
  near.end();
  assert.deepEqual(farEvents, []);
  clock.settle();
  assert.deepEqual(farEvents, ["bytes 3", "bytes 300000", "end"]);
  assert.deepEqual(nearEvents, ["drain"]);
  far.end();
  clock.settle();
  assert.deepEqual(nearEvents, ["drain", "end", "close"]);
  assert.deepEqual(farEvents, ["bytes 3", "bytes 300000", "end", "close"]);
});

test("a paused end receives nothing until it is resumed, and destroying the connection drops undelivered bytes", () => {
  const clock = new ManualClock();
  const [near, far] = streamPair(clock);
  const events: string[] = [];
  far.attach(recorder(events));
  far.pause();
  near.write(new Uint8Array(1));
  clock.settle();
  assert.deepEqual(events, []);
  far.resume();
  clock.settle();
  near.write(new Uint8Array(2));
  near.destroy();
  clock.settle();
  assert.deepEqual(events, ["bytes 1", "close"]);
});
