import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { V2Expiry } from "./v2-expiry.ts";

/** Returns a `V2Expiry` whose proposals stay pending until the test calls their callbacks in `proposed`. */
function expiry() {
  const clock = new FakeClock();
  const proposed: (() => void)[] = [];
  const leader = new V2Expiry({
    clock,
    v2: { hasTtlKeys: true },
    propose: (_request, done) => void proposed.push(done),
  });
  return { clock, proposed, leader };
}

test("a SYNC request is proposed twice a second, unless the last one is pending", () => {
  const { clock, proposed, leader } = expiry();
  leader.lead();
  clock.advance(2_000);
  assert.equal(proposed.length, 1);
  proposed[0]!();
  clock.advance(500);
  assert.equal(proposed.length, 2);
});

test("a re-elected leader does not wait for a SYNC request of its earlier term", () => {
  const { clock, proposed, leader } = expiry();
  leader.lead();
  clock.advance(500);
  leader.follow();
  leader.lead();
  clock.advance(500);
  assert.equal(proposed.length, 2);
  // The timeout of the lost proposal must not affect the new one.
  proposed[0]!();
  clock.advance(500);
  assert.equal(proposed.length, 2);
});

test("a leader has one timer however often it is told to lead, and a follower has none", () => {
  const { clock, leader } = expiry();
  leader.lead();
  leader.lead();
  assert.equal(clock.pendingTimers, 1);

  leader.follow();
  assert.equal(clock.pendingTimers, 0);
});

test("no SYNC request is proposed while no key has a TTL", () => {
  const clock = new FakeClock();
  new V2Expiry({ clock, v2: { hasTtlKeys: false }, propose: () => assert.fail("proposed") }).lead();
  clock.advance(2_000);
  assert.equal(clock.pendingTimers, 1);
});
