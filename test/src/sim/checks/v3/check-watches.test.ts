import assert from "node:assert/strict";
import { test } from "node:test";
import { buildModel } from "./build-model.ts";
import { checkWatches } from "./check-watches.ts";
import { Compactions } from "./compactions.ts";
import type { AnyCall, History, Kv, SeenEvent, Told, WatchLog } from "./history.ts";

const put = (key: string): SeenEvent => {
  const kv: Kv = { key, value: "v", createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  return { revision: 2, key, kv, prevKv: undefined };
};
const deletion = (key: string): SeenEvent => ({ revision: 2, key, kv: undefined, prevKv: undefined });

/**
 * Returns the violations of a watch that starts at compacted revision 2, filters out deletes, and receives the events
 * `told`.
 */
function complaintsOf(told: readonly SeenEvent[], everything = [put("b"), deletion("b"), put("c")]): string[] {
  const watch = { step: 1, key: "\0", end: "\0", prevKv: false };
  const events = (list: readonly SeenEvent[]): Told => ({ kind: "events", at: 5, ms: 0, revision: 2, events: list });
  const observer: WatchLog = { ...watch, filters: [], told: [events(everything)] };
  const begun: Told = { kind: "created", at: 4, revision: 2, life: 1, from: 2 };
  const heard: Told = told.length > 0 ? events(told) : { kind: "progress", at: 5, revision: 2 };
  const watches: WatchLog[] = [{ ...watch, filters: [1], told: [begun, heard] }];
  const compaction = {
    kind: "compact",
    request: { revision: 2, physical: true },
    calledAt: 2,
    returnedAt: 3,
    response: {},
  };
  const history: History = { calls: [compaction as unknown as AnyCall], observer, watches };
  return checkWatches(history, { model: buildModel(observer), compactions: new Compactions(history) });
}

test("checkWatches() allows a watch that filters out deletes to miss a put if the same, compacted revision also deleted the key", () => {
  assert.deepEqual(complaintsOf([put("c")]), []);
  assert.deepEqual(complaintsOf([put("b"), put("c")]), []);
  assert.deepEqual(complaintsOf([], [put("b"), deletion("b")]), []);
});

test("checkWatches() reports a watch that misses a key's final put in the compacted revision", () => {
  assert.match(complaintsOf([put("b")])[0]!, /^watch of step 1: was told/);
  assert.match(complaintsOf([])[0]!, /^watch of step 1: missed .* before progress at 2$/);
});
