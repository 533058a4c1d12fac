// Tests which membership changes `ChangeCommits` holds back, and which appends it turns into commits.
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { type Entry, type Message, MessageType, newMessage, noBytes, RawNode } from "@etcd-ts/raft";
import { changeEntry, emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { ChangeCommits } from "./change-commits.ts";

const removalOf = (nodeId: bigint) => changeEntry({ type: 1, nodeId, context: noBytes });
const change = removalOf(3n);
const from = (first: number, ...entries: Entry[]) => entries.map((entry, at) => ({ ...entry, index: first + at }));

/** Returns the tracker of member 1, whose uncommitted entries begin at index 11. */
function fixture(entries: readonly Entry[], voters = [1n, 2n]) {
  const raftLog = raftLogOf(entries, { voters });
  const node = new RawNode({
    id: 1n,
    electionTick: 10,
    heartbeatTick: 1,
    random: { below: () => 0 },
    storage: raftLog,
  });
  const limits = mock.method(node, "limitCommit");
  const changes = new ChangeCommits({ node, memberId: 1n, raftLog });
  return { changes, node, limit: () => limits.mock.calls.at(-1)?.arguments[0] };
}

test("the commit is limited to just below the first change that no synced commit index covers", () => {
  const { changes, limit } = fixture([emptyEntry, change]);
  assert.deepEqual([limit(), changes.isCoveredBy(11), changes.isCoveredBy(12)], [11, false, true]);
  changes.appended(from(13, emptyEntry, change));

  const limits = [11, 12, 13, 14].map((commit) => {
    changes.synced(commit);
    return limit();
  });
  assert.deepEqual(limits, [11, 13, 13, undefined]);
});

test("an overwritten change no longer limits the commit", () => {
  const { changes, limit } = fixture([change]);
  assert.equal(limit(), 10);

  changes.appended(from(11, emptyEntry));
  assert.equal(limit(), undefined);
});

test("only an append of the current term that covers the leader's own removal from a pair carries its commit", () => {
  const append = { ...newMessage(MessageType.app, 2n), term: 1, index: 11, logTerm: 1 };
  const commitOf = (fields: Partial<Message>, pending = removalOf(1n), voters?: bigint[]) =>
    fixture([pending], voters).changes.asCommitting({ ...append, ...fields })?.commit;
  assert.deepEqual([commitOf({}), commitOf({ entries: from(12, emptyEntry) })], [11, 12]);

  const others = {
    "a heartbeat": commitOf({ type: MessageType.heartbeat }),
    "earlier entries": commitOf({ index: 10 }),
    "entries of an earlier term": commitOf({ term: 2 }),
    "an append to a learner": commitOf({ to: 3n }),
    "the follower's removal": commitOf({}, removalOf(2n)),
    "an update of the leader": commitOf({}, changeEntry({ type: 2, nodeId: 1n, context: Buffer.from("{}") })),
    "three voters": commitOf({}, removalOf(1n), [1n, 2n, 3n]),
    "a pair of other members": commitOf({}, removalOf(1n), [2n, 3n]),
  };
  for (const [name, commit] of Object.entries(others)) assert.equal(commit, undefined, name);
});

test("a change stays pending across later appends, and a committed one is not pending after a restart", () => {
  const { changes, node, limit } = fixture([change]);
  changes.appended([]);
  changes.appended(from(12, emptyEntry));
  assert.equal(limit(), 10);

  const restarted = new ChangeCommits({ node, memberId: 1n, raftLog: raftLogOf([change, emptyEntry], { commit: 11 }) });
  assert.equal(restarted.isCoveredBy(12), false);
});

test("reads cover the highest index that was announced as committed, until the term ends", () => {
  const { changes, node } = fixture([removalOf(1n)]);
  assert.equal(changes.readIndexFor(10), 10);

  for (const index of [13, 12])
    changes.asCommitting({ ...newMessage(MessageType.app, 2n), term: 1, index, logTerm: 1 });
  assert.deepEqual([changes.readIndexFor(10), changes.readIndexFor(14)], [13, 14]);

  node.campaign();
  assert.equal(changes.readIndexFor(10), 10);
});

test("no commit is announced early in a joint configuration", () => {
  const { changes, node } = fixture([removalOf(1n)]);
  node.applyConfChange({ transition: 2, changes: [{ type: 3, nodeId: 4n }], context: noBytes });

  assert.equal(changes.asCommitting({ ...newMessage(MessageType.app, 2n), term: 1, index: 11, logTerm: 1 }), undefined);
});
