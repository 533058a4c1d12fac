import assert from "node:assert/strict";
import { test } from "node:test";
import { type ConfChange, EntryType, encodeConfChange, MemoryStorage } from "@etcd-ts/raft";
import { membershipOf } from "../../member/testing/index.ts";
import { oldWitnessConfChange, witnessConfChange } from "../../state/membership/index.ts";
import { oldWitnessesOf } from "./supersession.ts";

const removal = witnessConfChange({ type: "remove" });

/** Returns the IDs of the old witnesses of a member whose store has a witness, and lacks these committed changes. */
function idsAfter(...changes: ConfChange[]): bigint[] {
  const raftLog = new MemoryStorage();
  const type = EntryType.confChange;
  raftLog.append(changes.map((change, at) => ({ term: 1, index: at + 1, type, data: encodeConfChange(change) })));
  raftLog.setHardState({ term: 1, vote: 0n, commit: changes.length });

  const history = { raftLog, appliedIndex: 0, membership: membershipOf({ hasWitness: true }) };
  return oldWitnessesOf(history).map(({ id }) => id);
}

test("a witness that release 1.1 has removed is an old one, even if the store has missed that in a crash", () => {
  assert.deepEqual(idsAfter({ id: 1n, ...removal }), [5n]);
});

test("a witness is not an old one after a forced removal, or after it was forgotten", () => {
  const forgetting = oldWitnessConfChange({ type: "forget", id: 5n });
  assert.deepEqual(idsAfter({ id: 0n, ...removal }), []);
  assert.deepEqual(idsAfter({ id: 1n, ...removal }, { id: 2n, ...forgetting }), []);
});
