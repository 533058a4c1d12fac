// Tests the exact messages and repetitions of `ProposalTracker`, against a Raft core whose status the test sets.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type BasicStatus, type Message, newMessage, noBytes, type ProposeResult } from "@etcd-ts/raft";
import { forwardTypes, type PeerRelease } from "../../ports/index.ts";
import { emptyEntry } from "../testing/log-entries.ts";
import { ProposalTracker } from "./proposal-tracker.ts";

const usualReleaseOf = (id: bigint): PeerRelease | undefined =>
  id === 2n ? { version: "3.7.0", isOurs: true, acceptsForwards: true } : undefined;

/**
 * Returns the tracker of member 1 in term 2. Member 2 accepts numbered forwards, and the release of member 3 is
 * unknown.
 */
function fixture(leader: bigint, releaseOf = usualReleaseOf) {
  const status: BasicStatus = {
    id: 1n,
    term: 2,
    vote: 0n,
    commit: 5,
    leader,
    role: "follower",
    applied: 5,
    transferee: 0n,
  };
  const core = { result: "accepted" as ProposeResult, batches: 0, checkedBatches: 0 };
  const proposeBatch = () => {
    core.batches++;
    return core.result;
  };
  const sent: Message[] = [];
  const tracker = new ProposalTracker({
    memberId: 1n,
    session: 7n,
    node: { basicStatus: () => status, proposeBatch },
    network: { releaseOf },
    appender: {
      proposeBatch: () => {
        core.checkedBatches++;
        return proposeBatch();
      },
    },
    send: (message) => void sent.push(message),
  });

  const repeated: string[] = [];
  const ended = new Set<string>();
  const propose = (name = "", hasRequestId = false) =>
    tracker.propose([noBytes], {
      hasRequestId,
      isPending: () => !ended.has(name),
      takeForResend: () => [noBytes],
      repeat: () => void repeated.push(name),
    });
  /** Ticks once, and returns the sequence numbers of each query. */
  const tick = () => {
    sent.length = 0;
    tracker.tick();
    return sent.splice(0).map(({ entries }) => entries.map(({ index }) => index));
  };
  return { tracker, status, core, sent, repeated, ended, propose, tick };
}

test("a batch is dropped without a leader, forwarded to a leader that accepts forwards, and otherwise left to Raft", () => {
  const outcomeWith = (leader: bigint, result: ProposeResult = "accepted") => {
    const { core, sent, propose } = fixture(leader);
    core.result = result;
    return `${propose()}: ${core.batches} proposed, ${sent.length} forwarded`;
  };

  assert.equal(outcomeWith(0n), "dropped: 0 proposed, 0 forwarded");
  assert.equal(outcomeWith(1n), "accepted: 1 proposed, 0 forwarded");
  assert.equal(outcomeWith(1n, "dropped"), "dropped: 1 proposed, 0 forwarded");
  assert.equal(outcomeWith(2n), "accepted: 0 proposed, 1 forwarded");
  assert.equal(outcomeWith(3n), "accepted: 1 proposed, 0 forwarded");
});

test("a batch is repeated once, newest first, when an entry of a later term is applied", () => {
  for (const leader of [1n, 2n]) {
    const { tracker, status, repeated, ended, propose } = fixture(leader);
    for (const name of ["done", "a", "b"]) propose(name);
    ended.add("done");
    tracker.applied(2);
    tracker.applied(2);
    assert.equal(repeated.length, 0);

    status.term = 3;
    propose("c");
    tracker.applied(3);
    assert.deepEqual(repeated, ["b", "a"]);
    tracker.applied(4);
    assert.deepEqual(repeated, ["b", "a", "c"]);
  }
});

test("a follower asks about the pending batches of its term from their second tick on, at most 4,096 at once", () => {
  const { status, ended, propose, tick } = fixture(2n);
  propose("a");
  assert.deepEqual(tick(), []);
  propose("b");
  assert.deepEqual([tick(), tick()], [[[0]], [[0, 1]]]);
  ended.add("a");
  assert.deepEqual(tick(), [[1]]);

  for (let i = 0; i < 4096; i++) propose();
  tick();
  assert.equal(tick()[0]?.length, 4096);

  for (const other of [{ leader: 0n }, { leader: 1n }, { leader: 2n, term: 3 }]) {
    Object.assign(status, other);
    assert.deepEqual(tick(), []);
  }
});

test("only the batches that the leader reports as missing for this process are sent again", () => {
  const { tracker, sent, propose, tick } = fixture(2n);
  propose();
  propose();
  tick();
  tick();
  const missing = { ...newMessage(forwardTypes.missing, 1n), logTerm: 2, entries: [{ ...emptyEntry, index: 1 }] };

  tracker.resend({ ...missing, vote: 8n });
  assert.equal(sent.length, 0);
  tracker.resend({ ...missing, vote: 7n });
  assert.deepEqual(
    sent.map(({ index, rejectHint }) => ({ sequence: index, firstWanted: rejectHint })),
    [{ sequence: 1, firstWanted: 0 }],
  );
});

test("a leader checks only its batches with an ID, and a follower forwards them in their own type, whatever the leader", () => {
  const routeOf = (leader: bigint, hasRequestId: boolean) => {
    const { core, sent, propose } = fixture(leader);
    propose("a", hasRequestId);
    return [core.checkedBatches, ...sent.map(({ type }) => type)];
  };

  assert.deepEqual([routeOf(1n, false), routeOf(1n, true), routeOf(2n, false)], [[0], [1], [0, forwardTypes.forward]]);
  for (const leader of [2n, 3n]) assert.deepEqual(routeOf(leader, true), [0, forwardTypes.forwardWithIds]);
});

test("request IDs count as checked unless another member leads that is known to ignore them", () => {
  const earlier = { version: "3.7.0", isOurs: true };
  const checks = [0n, 1n, 2n].map((leader) => fixture(leader, () => earlier).tracker.checksRequestIds);
  assert.deepEqual([...checks, fixture(3n).tracker.checksRequestIds], [true, true, false, true]);
});

test("a forward names its term, its session and the commit index, and carries no term for Raft", () => {
  const { sent, propose } = fixture(2n);
  propose();

  const entries = [{ ...emptyEntry, term: 0 }];
  assert.deepEqual(sent, [
    { ...newMessage(forwardTypes.forward, 2n), from: 1n, logTerm: 2, vote: 7n, commit: 5, entries },
  ]);
});

test("a batch is not repeated if a snapshot has been installed since, or if it has ended in its own term", () => {
  const { tracker, repeated, ended, propose } = fixture(2n);
  propose("before");
  tracker.snapshotInstalled();
  propose("after");
  tracker.applied(3);
  assert.deepEqual(repeated, ["after"]);

  propose("applied");
  ended.add("applied");
  tracker.applied(2);
  assert.deepEqual(repeated, ["after"]);
});
