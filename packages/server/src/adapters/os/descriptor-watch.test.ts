import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { usedDescriptors } from "../system/system.ts";
import { watchDescriptors } from "./descriptor-watch.ts";

test("a warning is logged once at 80 % of the descriptor limit, and again only after usage has dropped", () => {
  const clock = new FakeClock();
  const told: unknown[] = [];
  let used = 79;
  watchDescriptors({ clock, log: { warn: (_, fields) => told.push(fields) }, used: () => used, limit: () => 100 });
  for (const now of [80, 95, 20, 81]) {
    used = now;
    clock.advance(60_000);
  }
  assert.deepEqual(told, [
    { used: 80, limit: 100 },
    { used: 81, limit: 100 },
  ]);
});

test("usedDescriptors() counts the open descriptors of this process", () => assert.ok(usedDescriptors() > 2));
