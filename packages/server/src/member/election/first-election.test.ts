import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { FirstElection } from "./first-election.ts";

const voters = [1n, 2n, 3n].map((id): ReadonlyMember => {
  return { id, name: `m${id}`, peerUrls: [], clientUrls: [], isLearner: false };
});

/**
 * Starts the `FirstElection` of one of three members. The returned `facts` record when it advances ticks or campaigns.
 */
function started({
  memberId = 1n,
  advance = true,
  preVote = true,
  active = [] as bigint[],
  leader = 0n,
  voterCount = 3,
}) {
  const clock = new FakeClock();
  const startMs = clock.nowMs();
  const facts = { active: new Set(active), leader, term: 4, ticks: 0, tickedMs: 0, stoodMs: [] as number[] };
  const first = new FirstElection({
    memberId,
    membership: { voters: voters.slice(0, voterCount) },
    network: { activeSinceMs: (id) => (facts.active.has(id) ? 0 : undefined) },
    clock,
    log: silentLogger,
    options: { initialElectionTickAdvance: advance, electionMs: 1000, heartbeatMs: 100, preVote },
    leaderId: () => facts.leader,
    term: () => facts.term,
    tick: () => {
      facts.ticks++;
      facts.tickedMs = clock.nowMs() - startMs;
    },
    campaign: () => void facts.stoodMs.push(clock.nowMs() - startMs),
  });
  first.start();
  return { clock, facts, first };
}

test("members that are connected to a quorum without a leader campaign in the order of their IDs, the first at once", () => {
  const stood = [1n, 2n, 3n].map((memberId) => {
    const { clock, facts } = started({ memberId });
    clock.advance(400);
    assert.deepEqual(facts.stoodMs, []);
    facts.active = new Set([1n, 2n, 3n]);
    clock.advance(5_000);
    return facts.stoodMs;
  });
  assert.deepEqual(stood, [[410], [460], [510]]);
});

test("if one of two peers is connected, a member campaigns early, without waiting for the disconnected peer's turn to campaign", () => {
  const { clock, facts } = started({ memberId: 3n, active: [2n] });
  clock.advance(1_000);
  assert.deepEqual(facts.stoodMs, [60]);
});

test("a member does not campaign early if an election has already begun", () => {
  const { clock, facts } = started({ memberId: 2n, active: [1n] });
  clock.advance(30);
  facts.term++;
  clock.advance(1_000);
  assert.deepEqual(facts.stoodMs, []);
});

test("without pre-vote there is no early campaign: once both peers are connected, the election timer advances by 8 of 10 ticks", () => {
  const { clock, facts } = started({ preVote: false, active: [2n] });
  clock.advance(400);
  assert.equal(facts.ticks, 0);
  facts.active.add(3n);
  clock.advance(5_000);
  assert.deepEqual([facts.ticks, facts.tickedMs, facts.stoodMs], [8, 410, []]);
});

test("no early campaign starts if --initial-election-tick-advance is off, a leader is known, no peer connects in 5 s, or after stop()", () => {
  const both = [2n, 3n];
  for (const preVote of [true, false]) {
    const off = started({ preVote, advance: false, active: both });
    const led = started({ preVote, active: both, leader: 3n });
    const late = started({ preVote });
    const stopped = started({ preVote, active: both });
    stopped.first.stop();
    for (const { clock } of [off, led, late, stopped]) clock.advance(6_000);
    late.facts.active = new Set(both);
    late.clock.advance(6_000);
    const done = [off, led, late, stopped].map(({ facts }) => facts.ticks + facts.stoodMs.length);
    assert.deepEqual(done, [0, 0, 0, 0]);
  }
});

test("a member does not campaign early if it learns of a leader while it waits for its turn", () => {
  const { clock, facts } = started({ memberId: 2n, active: [1n] });
  clock.advance(30);
  facts.leader = 1n;
  clock.advance(1_000);
  assert.deepEqual(facts.stoodMs, []);
});

test("a member looks for its peers for five seconds, and no longer once it has a leader", () => {
  const alone = started({});
  alone.clock.advance(5_000);
  const led = started({ leader: 2n });
  led.clock.advance(10);
  assert.deepEqual([alone.clock.pendingTimers, led.clock.pendingTimers], [0, 0]);
});

test("neither a learner nor a member that is connected to only half of the voters campaigns early", () => {
  for (const { clock, facts } of [started({ memberId: 4n, active: [1n, 2n, 3n] }), started({ voterCount: 2 })]) {
    clock.advance(1_000);
    assert.deepEqual(facts.stoodMs, []);
  }
});

test("the election timer stops advancing as soon as a leader is known", () => {
  const { clock, facts } = started({ preVote: false, active: [2n, 3n] });
  Object.defineProperty(facts, "leader", { get: () => (facts.ticks < 3 ? 0n : 1n) });
  clock.advance(10);
  assert.equal(facts.ticks, 3);
});

test("a member that never looked for its peers can be stopped", () => {
  assert.doesNotThrow(() => started({ advance: false }).first.stop());
});
