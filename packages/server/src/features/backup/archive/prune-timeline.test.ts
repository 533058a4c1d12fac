import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryObjectStore } from "../testing/index.ts";
import { checkpointName, partName } from "./object-names.ts";
import { pruneTimeline } from "./prune-timeline.ts";
import { Timeline } from "./timeline.ts";

test("pruneTimeline() keeps the parts of an incomplete checkpoint upload until the upload is known to have failed", async () => {
  const store = new MemoryObjectStore();
  const timeline = new Timeline(store, "1/a");
  const nameAt = (timeMs: number) => checkpointName(timeline.path, { index: 5, revision: 2, timeMs });
  const complete = nameAt(1_000);
  const uploading = nameAt(2_000);
  for (const name of [complete, partName(uploading, 0)]) await store.put(name, Uint8Array.of(1));
  const pruning = { nowMs: 3_000, retentionMs: 60_000, snapshotIntervalMs: 1_000, knownForMs: () => 0 };
  assert.equal(await pruneTimeline(timeline, { ...pruning, failedCheckpoints: [] }), 0);
  assert.equal(await pruneTimeline(timeline, { ...pruning, failedCheckpoints: [uploading] }), 1);
});
