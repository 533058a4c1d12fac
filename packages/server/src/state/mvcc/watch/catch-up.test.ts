import assert from "node:assert/strict";
import { test } from "node:test";
import { WatchFixture } from "./testing/index.ts";

test("catching up on large events yields to other work after about 1 MiB", (t) => {
  const fixture = new WatchFixture({ sliceEvents: 2 });
  for (let i = 0; i < 40; i++) fixture.write(`a=${"x".repeat(100_000)}`);
  const turns: (() => void)[] = [];
  t.mock.method(fixture.clock, "setTimer", (delayMs: number, run: () => void) => {
    if (delayMs === 0) turns.push(run);
    return { cancel() {} };
  });
  const client = fixture.client();
  client.create("a", { startRevision: 2 });
  const counts: number[] = [];
  while (turns.length > 0) {
    turns.shift()!();
    counts.push(client.take().flatMap(({ events }) => events).length);
  }
  assert.deepEqual(counts, [12, 12, 12, 4]);
});
