import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock, MemoryStream } from "../testing/index.ts";
import { FairReader } from "./fair-reader.ts";

/** Returns a reader whose listener has just spent 3 ms processing one chunk. */
function afterSlowChunk() {
  const [client, server] = MemoryStream.pair();
  const turns: (() => void)[] = [];
  let nowMs = 0;
  const clock = Object.assign(new ManualClock(), {
    nowMs: () => nowMs,
    endOfTurn: (run: () => void) => turns.push(run),
  });
  const reader = new FairReader(server, clock);
  const onBytes = () => {
    nowMs += 3;
  };
  reader.attach({ onBytes, onDrain() {}, onEnd() {}, onClose() {} });
  client.write(new Uint8Array(65_536));
  client.deliver();
  return { reader, server, endTurn: () => turns.shift()!() };
}

test("a connection that has used up its time budget in an event loop turn is not read again until the next turn", () => {
  const { reader, server, endTurn } = afterSlowChunk();
  reader.resume();
  assert.equal(server.isPaused, true);
  endTurn();
  assert.equal(server.isPaused, false);
});

test("a reader that was paused for backpressure stays paused when the event loop turn ends", () => {
  const { reader, server, endTurn } = afterSlowChunk();
  reader.pause();
  endTurn();
  assert.equal(server.isPaused, true);
});
