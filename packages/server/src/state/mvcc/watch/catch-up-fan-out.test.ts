import assert from "node:assert/strict";
import { test } from "node:test";
import { WatchFixture } from "./testing/index.ts";

test("many watch streams that catch up at the same time are served a few per event loop turn, and each gets every event once", () => {
  const fixture = new WatchFixture();
  for (let i = 0; i < 4; i++) fixture.write(`k=${"v".repeat(50_000)}`);
  const clients = Array.from({ length: 60 }, () => fixture.client());
  const revisions = clients.map((): number[] => []);
  const eventsPerTurn: number[] = [];
  const setTimer = fixture.clock.setTimer.bind(fixture.clock);
  fixture.clock.setTimer = (delayMs, run) =>
    setTimer(delayMs, () => {
      run();
      const taken = clients.map((client) => client.take().flatMap(({ events }) => events));
      for (const [i, events] of taken.entries()) revisions[i]!.push(...events.map(({ kv }) => kv!.modRevision));
      eventsPerTurn.push(taken.flat().length);
    });
  for (const client of clients) client.create("k", { startRevision: 1 });
  for (let turn = 0; turn < 100; turn++) fixture.clock.advance(1);
  assert.deepEqual(revisions, Array(60).fill([2, 3, 4, 5]));
  assert.ok(Math.max(...eventsPerTurn) <= 30, String(eventsPerTurn));
});

test("events from before a watch's creation are replayed through queueReplay, and later events are sent without it", () => {
  const fixture = new WatchFixture({ sliceEvents: 1 });
  const slices: (() => void)[] = [];
  const client = fixture.client({ queueReplay: (slice) => slices.push(slice) });
  const revisions = () => client.take().flatMap(({ events }) => events.map(({ kv }) => kv!.modRevision));
  fixture.write("k=old");
  client.create("k", { startRevision: 2 });
  for (let i = 0; i < 3; i++) fixture.write("k=new");
  fixture.clock.advance(100);
  assert.deepEqual([revisions(), slices.length], [[], 1]);
  slices.pop()!();
  assert.deepEqual(revisions(), [2]);
  fixture.clock.advance(100);
  assert.deepEqual([revisions(), slices.length], [[3, 4, 5], 0]);
});
