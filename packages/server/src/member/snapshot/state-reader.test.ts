import assert from "node:assert/strict";
import { test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { StateReader, type StateReaderParts } from "./state-reader.ts";

test("view() includes the writes staged before it but no later ones, and records its lifetime as the snapshot duration", async () => {
  const backend = new MemoryBackend();
  const clock = new FakeClock();
  const seconds: number[] = [];
  const commitScheduler = { commit: () => backend.commit() };
  const snapshotSeconds = { observe: (value: number) => void seconds.push(value) };
  const v2 = {} as StateReaderParts["v2"];
  const reader = new StateReader({ backend, commitScheduler, v2, clock, snapshotSeconds });
  const key = Uint8Array.of(1);
  const later = Uint8Array.of(2);
  backend.put(buckets.key, key, key);
  const view = await reader.view();
  backend.put(buckets.key, later, later);
  await backend.commit();
  assert.deepEqual([view.get(buckets.key, key), view.get(buckets.key, later)], [key, undefined]);
  clock.advance(1500);
  assert.deepEqual(seconds, []);
  view.close();
  assert.deepEqual(seconds, [1.5]);
});
