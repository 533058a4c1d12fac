import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { ElectionRetry } from "./election-retry.ts";

/** Returns the `ElectionRetry` of a voter, with a random source that always returns the middle of the range. */
function fixture({ preVote = true, mayStand = true } = {}) {
  const clock = new FakeClock();
  const facts = { leader: 2n, campaigns: 0, mayStand, onCampaign() {} };
  const retry = new ElectionRetry({
    clock,
    random: { below: (bound) => Math.floor(bound / 2) },
    options: { electionMs: 1000, preVote },
    leaderId: () => facts.leader,
    mayStand: () => facts.mayStand,
    campaign: () => {
      facts.campaigns++;
      facts.onCampaign();
    },
  });
  const lose = () => {
    facts.leader = 0n;
    retry.changed();
  };
  return { clock, facts, retry, lose };
}

test("a member without a leader campaigns again within half an election timeout", () => {
  const { clock, facts, lose } = fixture();
  lose();
  clock.advance(324);
  assert.equal(facts.campaigns, 0);
  clock.advance(1);
  assert.equal(facts.campaigns, 1);
  clock.advance(325);
  assert.equal(facts.campaigns, 2);
});

test("a member retries a campaign at most eight times, and the count resets once there is a leader", () => {
  const { clock, facts, retry, lose } = fixture();
  lose();
  for (let i = 0; i < 50; i++) clock.advance(325);
  assert.equal(facts.campaigns, 8);
  facts.leader = 3n;
  retry.changed();
  lose();
  clock.advance(325);
  assert.equal(facts.campaigns, 9);
});

test("a new term restarts the campaign retry delay, so a member that has just voted does not disturb the election", () => {
  const { clock, facts, retry, lose } = fixture();
  lose();
  clock.advance(300);
  retry.changed();
  clock.advance(300);
  assert.equal(facts.campaigns, 0);
});

test("a member stops retrying its campaign once a leader is known", () => {
  const { clock, facts, retry, lose } = fixture();
  lose();
  facts.leader = 3n;
  retry.changed();
  clock.advance(5_000);
  assert.equal(facts.campaigns, 0);
});

test("ElectionRetry starts no campaign on a learner, or without pre-vote", () => {
  for (const options of [{ mayStand: false }, { preVote: false }]) {
    const { clock, facts, lose } = fixture(options);
    lose();
    for (let i = 0; i < 10; i++) clock.advance(500);
    assert.equal(facts.campaigns, 0);
  }
});

test("a retry is dropped if a leader is known when it is due, and a stopped member leaves no timer", () => {
  const { clock, facts, retry, lose } = fixture();
  lose();
  facts.leader = 3n;
  clock.advance(325);
  assert.deepEqual([facts.campaigns, clock.pendingTimers], [0, 0]);

  lose();
  retry.stop();
  assert.equal(clock.pendingTimers, 0);
});

test("a campaign that changes the role leaves one retry, and one that wins at once leaves none", () => {
  for (const [leader, timers] of [
    [0n, 1],
    [1n, 0],
  ] as const) {
    const { clock, facts, retry, lose } = fixture();
    facts.onCampaign = () => {
      facts.leader = leader;
      retry.changed();
    };
    lose();
    clock.advance(325);
    assert.equal(clock.pendingTimers, timers);
  }
});
