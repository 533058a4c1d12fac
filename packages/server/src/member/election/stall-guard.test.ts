import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { StallGuard } from "./stall-guard.ts";

function fixture() {
  const clock = new FakeClock();
  const state = { isLeader: true, voters: 3, given: 0, isProbeStored: true, keys: 3_000_000 };
  const guard = new StallGuard({
    clock,
    log: silentLogger,
    electionMs: 1_000,
    isLeader: () => state.isLeader,
    hasSuccessor: () => state.voters > 1,
    keyCount: () => state.keys,
    appendProbe: () => 7,
    isStoredByVoter: () => state.isProbeStored,
    transferToSuccessor: () => void state.given++,
  });
  const append = () => guard.appendBegan();
  const finish = () => guard.appendEnded();
  /** Advances the clock, with a tick every 100 ms. */
  const pass = (ms: number) => {
    for (let at = 0; at < ms; at += 100) {
      clock.advance(100);
      guard.tick();
    }
  };
  return { clock, state, guard, append, finish, pass };
}

test("a leader whose disk hangs for longer than an election timeout transfers leadership", () => {
  const { state, append, pass } = fixture();
  append();
  pass(1_000);
  assert.equal(state.given, 0);
  pass(100);
  assert.equal(state.given, 1);
});

test("a leader that is the only voter starts no leadership transfer when its disk hangs", () => {
  const { state, append, pass } = fixture();
  state.voters = 1;
  append();
  pass(3_000);
  assert.equal(state.given, 0);
});

test("the leadership transfer is retried once per election timeout while the leader's disk hangs", () => {
  const { state, append, finish, pass } = fixture();
  append();
  pass(3_100);
  assert.equal(state.given, 3);
  state.isLeader = false;
  pass(5_000);
  assert.equal(state.given, 3);
  state.isLeader = true;
  finish();
  pass(5_000);
  assert.equal(state.given, 3);
});

test("a slow disk that still completes writes does not count as hung", () => {
  const { state, append, finish, pass } = fixture();
  for (let round = 0; round < 10; round++) {
    append();
    append();
    pass(900);
    finish();
  }
  assert.equal(state.given, 0);
});

test("a leader stalled by a mass deletion stays leader and assumes its peers are busy too, but not after other slow entries", () => {
  for (const deleted of [3_000_000, 1]) {
    const { clock, state, guard, pass } = fixture();
    guard.applyBegan();
    clock.advance(4_000);
    state.keys -= deleted;
    guard.applyEnded();
    pass(7_900);
    assert.deepEqual([state.given, guard.arePeersBusy], deleted > 1 ? [0, true] : [0, false]);
    pass(100);
    assert.equal(guard.arePeersBusy, false);
  }
});

test("after deleting 20,000 keys, the peers count as busy for twice as long as the deletion took", () => {
  const { clock, state, guard } = fixture();
  clock.advance(5_000);
  guard.applyBegan();
  state.keys -= 20_000;
  clock.advance(300);
  guard.applyEnded();

  clock.advance(599);
  assert.equal(guard.arePeersBusy, true);
  clock.advance(1);
  assert.equal(guard.arePeersBusy, false);
});

test("a hung write is timed from its own start, however long the disk was idle and however many writes follow", () => {
  const { state, append, pass } = fixture();
  pass(5_000);
  for (let writes = 0; writes < 10; writes++) {
    append();
    pass(100);
  }
  assert.equal(state.given, 0);

  pass(100);
  assert.equal(state.given, 1);
});

test("a quick mass deletion does not shorten the time for which the peers are busy with a slow one", () => {
  const { clock, state, guard } = fixture();
  for (const tookMs of [1_000, 10]) {
    guard.applyBegan();
    state.keys -= 20_000;
    clock.advance(tookMs);
    guard.applyEnded();
  }
  clock.advance(1_900);
  assert.equal(guard.arePeersBusy, true);
});

test("a leader stays through a stall of all disks, even if its own is the last to recover", () => {
  const { state, append, finish, pass } = fixture();
  state.isProbeStored = false;
  append();
  pass(2_000);
  state.isProbeStored = true;
  pass(200);
  finish();
  pass(2_000);
  assert.equal(state.given, 0);
});

test("a leader that is still the leader after its event loop stalled stays, even if a write was in flight", () => {
  const { clock, state, append, pass } = fixture();
  append();
  clock.advance(5_000);
  pass(900);
  assert.equal(state.given, 0);
});
