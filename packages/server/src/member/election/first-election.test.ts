import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { FirstElection } from "./first-election.ts";

const voters = [1n, 2n, 3n].map((id): ReadonlyMember => {
  return { id, name: `m${id}`, peerUrls: [], clientUrls: [], isLearner: false };
});

/** A member of three, and when it let ticks pass or stood for election. */
function started({ memberId = 1n, advance = true, preVote = true, active = [] as bigint[], leader = 0n }) {
  const clock = new FakeClock();
  const startMs = clock.nowMs();
  const facts = { active: new Set(active), leader, term: 4, ticks: 0, tickedMs: 0, stoodMs: [] as number[] };
  const first = new FirstElection({
    memberId,
    membership: { voters },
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

test("connected with a quorum, a member that hears no leader stands at once, those with higher ids in turn after it", () => {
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

test("who is not there has no turn, and one peer of two is enough", () => {
  const { clock, facts } = started({ memberId: 3n, active: [2n] });
  clock.advance(1_000);
  assert.deepEqual(facts.stoodMs, [60]);
});

test("an election that began before a member's turn is left alone", () => {
  const { clock, facts } = started({ memberId: 2n, active: [1n] });
  clock.advance(30);
  facts.term++;
  clock.advance(1_000);
  assert.deepEqual(facts.stoodMs, []);
});

test("without pre-vote nobody stands early: once two peers are connected all ticks but two are let pass, once", () => {
  const { clock, facts } = started({ preVote: false, active: [2n] });
  clock.advance(400);
  assert.equal(facts.ticks, 0);
  facts.active.add(3n);
  clock.advance(5_000);
  assert.deepEqual([facts.ticks, facts.tickedMs, facts.stoodMs], [8, 410, []]);
});

test("nothing is done when the flag is off, when there is a leader, when nobody comes within 5s, or after a stop", () => {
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
