// Tests which committed entries `RawNode.applyUnstable` releases before they are stored.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStorage } from "./log/index.ts";
import { MessageType, newMessage } from "./message.ts";
import { RawNode } from "./raw-node.ts";
import { EntryType, emptyConfState, noBytes } from "./types.ts";

/** Returns what a follower first applies of the committed entries 2 to 4, with a permission for entry 3 of term 1. */
function firstApplied({ voters = [1n, 2n, 3n], term = 1, storedCount = 0 }): number[] {
  const entries = [2, 3, 4].map((index) => ({ type: EntryType.normal, index, term, data: noBytes }));
  const storage = new MemoryStorage();
  storage.applySnapshot({ data: noBytes, metadata: { confState: { ...emptyConfState(), voters }, index: 1, term: 1 } });
  storage.append(entries.slice(0, storedCount));

  const random = { below: () => 0 };
  const node = new RawNode({ id: 1n, electionTick: 10, heartbeatTick: 1, storage, random, asyncStorageWrites: true });
  node.applyUnstable({ index: 3, term: 1 });
  node.step({ ...newMessage(MessageType.app, 1n), from: 2n, term, index: 1, logTerm: 1, entries, commit: 4 });
  return node.ready().committedEntries.map(({ index }) => index);
}

test("unstable entries are applied up to the permitted index", () => {
  assert.deepEqual(firstApplied({}), [2, 3]);
});

test("a permission has no effect in a later term, or with two voters", () => {
  assert.deepEqual(firstApplied({ term: 2 }), []);
  assert.deepEqual(firstApplied({ voters: [1n, 2n] }), []);
});

test("stable entries, which may change the voters, are applied first", () => {
  assert.deepEqual(firstApplied({ storedCount: 1 }), [2]);
});
