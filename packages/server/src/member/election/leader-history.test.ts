import assert from "node:assert/strict";
import { test } from "node:test";
import { grpcCodes } from "@etcd-ts/proto";
import { FakeClock } from "../../ports/testing/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { LeaderHistory } from "./leader-history.ts";

const timeout = "etcdserver: request timed out";
const leaderFailed = `${timeout}, possibly due to previous leader failure`;
const connectionLost = `${timeout}, possibly due to connection lost`;

function fixture({ unknownDeadlines = false } = {}) {
  const clock = new FakeClock();
  const activeSince = new Map<bigint, number>();
  const state = { leader: 2n };
  const members = [1n, 2n, 3n].map(
    (id): ReadonlyMember => ({ id, name: "", peerUrls: [], clientUrls: [], isLearner: false }),
  );
  const history = new LeaderHistory({
    memberId: 1n,
    membership: { members },
    network: { activeSinceMs: (id) => activeSince.get(id) },
    clock,
    electionMs: 1_000,
    unknownDeadlines,
    leaderId: () => state.leader,
  });
  const textAt = (startedMs: number) => history.timeoutError({ startedMs, wasProposed: true }).text;
  return { clock, members, activeSince, state, history, textAt };
}

test("a timeout is attributed to a leader failure if the request began less than two election timeouts before the last election", () => {
  const { clock, activeSince, history, textAt } = fixture();
  activeSince.set(2n, 0);
  clock.advance(10_000);
  history.elected();
  assert.deepEqual([8_000, 8_001, 9_999, 10_000].map(textAt), [timeout, leaderFailed, leaderFailed, timeout]);
});

test("a follower reports a timeout as 'connection lost' unless it was connected to the leader before the request began", () => {
  const { activeSince, textAt } = fixture();
  assert.equal(textAt(50), connectionLost);
  activeSince.set(2n, 50).set(3n, 0);
  assert.deepEqual([textAt(50), textAt(51)], [connectionLost, timeout]);
});

test("the leader reports a timeout as 'connection lost' unless it was connected to a quorum before the request began", () => {
  const { activeSince, state, textAt } = fixture();
  state.leader = 1n;
  assert.equal(textAt(50), connectionLost);
  activeSince.set(3n, 10);
  assert.equal(textAt(50), timeout);
});

test("without a leader, a request that was proposed and timed out gets the generic timeout error, which names no cause", () => {
  const { state, textAt } = fixture();
  state.leader = 0n;
  assert.equal(textAt(50), timeout);
});

test("a request that was never proposed because there is no leader fails with 'context deadline exceeded', as in etcd", () => {
  const { state, history } = fixture();
  const textOf = () => history.timeoutError({ startedMs: 50, wasProposed: false }).text;
  assert.equal(textOf(), connectionLost);
  state.leader = 0n;
  assert.equal(textOf(), "context deadline exceeded");
});

test("under 3.4, a request that was never proposed for lack of a leader fails with code Unknown, which 3.4 clients do not retry", () => {
  const codeWith = (unknownDeadlines: boolean) => {
    const { state, history } = fixture({ unknownDeadlines });
    state.leader = 0n;
    return history.timeoutError({ startedMs: 50, wasProposed: false }).grpc;
  };
  assert.deepEqual([codeWith(false), codeWith(true)], [grpcCodes.deadlineExceeded, grpcCodes.unknown]);
});

test("onMissing() calls its listener once each time the cluster has had no leader for three election timeouts", () => {
  const { clock, state, history } = fixture();
  let told = 0;
  const end = history.onMissing(() => told++);
  const pass = (ms: number) => {
    for (let at = 0; at < ms; at += 100) {
      history.tick();
      clock.advance(100);
    }
  };
  state.leader = 0n;
  pass(3_000);
  assert.equal(told, 0);
  pass(9_000);
  assert.equal(told, 1);
  state.leader = 2n;
  pass(100);
  state.leader = 0n;
  pass(3_100);
  assert.equal(told, 2);
  end();
  state.leader = 2n;
  pass(100);
  state.leader = 0n;
  pass(9_000);
  assert.equal(told, 2);
});

test("onMissing() does not call its listener if the cluster has no leader for less than three election timeouts", () => {
  const { clock, state, history } = fixture();
  history.onMissing(() => assert.fail("told"));
  for (let round = 0; round < 40; round++) {
    state.leader = round % 2 === 0 ? 0n : 2n;
    for (let at = 0; at < 2_500; at += 100) {
      history.tick();
      clock.advance(100);
    }
  }
  assert.equal(clock.nowMs(), 100_000);
});

test("awaitLeader() waits for the next leader, but only until one election timeout after the last leader was lost", () => {
  const { clock, state, history } = fixture();
  const seen: bigint[] = [];
  const wait = () => history.awaitLeader(() => void seen.push(state.leader));
  state.leader = 0n;
  assert.equal(wait(), false, "there has never been a leader");

  history.elected();
  assert.equal(wait(), true);
  history.elected();
  state.leader = 3n;
  clock.runTurn();
  assert.deepEqual(seen, [3n]);

  state.leader = 0n;
  history.tick();
  clock.advance(999);
  assert.equal(wait(), true);
  history.tick();
  assert.deepEqual(seen, [3n]);

  clock.advance(1);
  history.tick();
  assert.deepEqual(seen, [3n, 0n]);
  assert.equal(wait(), false);
});

test("awaitLeaderOrMissing() resumes when a leader is elected, or after three election timeouts without one", () => {
  const { clock, state, history } = fixture();
  let resumedCount = 0;
  const tickAfter = (durationMs: number): number => {
    clock.advance(durationMs);
    history.tick();
    return resumedCount;
  };

  state.leader = 0n;
  history.awaitLeaderOrMissing(() => resumedCount++);
  assert.deepEqual([0, 2_900].map(tickAfter), [0, 0]);
  state.leader = 2n;
  assert.equal(tickAfter(100), 1);

  state.leader = 0n;
  history.awaitLeaderOrMissing(() => resumedCount++);
  assert.deepEqual([0, 2_900, 100, 100].map(tickAfter), [1, 1, 1, 2]);
  assert.equal(history.awaitLeaderOrMissing(assert.fail), false);
});

test("at most 100,000 calls wait for a leader, and they resume in the turn of its election", () => {
  const { clock, state, history } = fixture();
  history.elected();
  clock.advance(5_000);
  state.leader = 0n;
  history.tick();

  let resumedCount = 0;
  const resume = () => void resumedCount++;
  for (let i = 0; i < 100_000; i++) history.awaitLeader(resume);
  assert.equal(history.awaitLeader(resume), false);

  history.elected();
  state.leader = 2n;
  clock.runTurn();
  assert.equal(resumedCount, 100_000);
});

test("the leader of four members needs two connected peers for a quorum", () => {
  const { members, activeSince, state, textAt } = fixture();
  members.push({ ...members[0]!, id: 4n });
  state.leader = 1n;
  const texts = [2n, 3n].map((id) => {
    activeSince.set(id, 10);
    return textAt(50);
  });

  assert.deepEqual(texts, [connectionLost, timeout]);
});

test("a leader is missing from three election timeouts after its loss until the next one is known", () => {
  const { clock, state, history } = fixture();
  const isMissingAfter = (ms: number, leader = 0n) => {
    clock.advance(ms);
    state.leader = leader;
    history.tick();
    return history.isMissing;
  };

  const missing = [history.isMissing, isMissingAfter(500), isMissingAfter(2999), isMissingAfter(1)];
  assert.deepEqual([...missing, isMissingAfter(1, 2n)], [false, false, false, true, false]);
});

test("at most 100,000 calls wait until a leader is missing, and an election resumes them in its turn", () => {
  const { clock, history } = fixture();
  history.elected();
  assert.equal(clock.turnPending, false);

  let resumedCount = 0;
  const resume = () => void resumedCount++;
  for (let i = 1; i < 100_000; i++) history.awaitLeaderOrMissing(resume);
  assert.deepEqual([history.awaitLeaderOrMissing(resume), history.awaitLeaderOrMissing(resume)], [true, false]);

  history.elected();
  clock.runTurn();
  assert.equal(resumedCount, 100_000);
});

test("an election resumes both kinds of waiting calls", () => {
  const { clock, history } = fixture();
  const resumed: string[] = [];
  history.elected();
  history.awaitLeader(() => resumed.push("leader"));
  history.awaitLeaderOrMissing(() => resumed.push("or missing"));
  history.elected();
  clock.runTurn();

  assert.deepEqual(resumed, ["leader", "or missing"]);
});
