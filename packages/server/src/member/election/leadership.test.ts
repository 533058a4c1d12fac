import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProgressStatus } from "@etcd-ts/raft";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { Leadership } from "./leadership.ts";

/**
 * Returns the `Leadership` of leader 1, with voters 2 and 3 and learner 4. All are up to date, and 2 connected
 * before 3.
 */
function fixture() {
  const clock = new FakeClock();
  clock.advance(1_000);
  const state = { leader: 1n, commit: 100, transfers: [] as bigint[], rankOf: (_id: bigint): number => 1 };
  const matches = new Map([
    [1n, 100],
    [2n, 100],
    [3n, 100],
    [4n, 100],
  ]);
  const since = new Map([
    [2n, 10],
    [3n, 20],
    [4n, 5],
  ]);
  const obedient = new Set([2n, 3n]);
  const members = [1n, 2n, 3n, 4n].map(
    (id): ReadonlyMember => ({ id, name: "", peerUrls: [], clientUrls: [], isLearner: id === 4n }),
  );
  const membership = {
    members,
    voters: members.filter(({ isLearner }) => !isLearner),
    member: (id: bigint) => members.find((one) => one.id === id),
  };
  const log = new RecordedLog();
  const leadership = new Leadership({
    memberId: 1n,
    membership,
    network: { activeSinceMs: (id) => since.get(id) },
    clock,
    log,
    timeoutMs: 7_000,
    electionMs: 1_000,
    leaderId: () => state.leader,
    rankOf: (id) => state.rankOf(id),
    status: () => ({
      commit: state.commit,
      progress: new Map([...matches].map(([id, match]) => [id, { match } as ProgressStatus])),
    }),
    transfer: (target) => {
      state.transfers.push(target);
      const takeOver = () => {
        state.leader = target;
      };
      if (obedient.has(target)) clock.setTimer(50, takeOver);
    },
  });
  /** Advances the clock until the promise settles. */
  const finish = async <T>(promise: Promise<T>): Promise<T> => {
    let settled = false;
    const watched = promise.finally(() => {
      settled = true;
    });
    for (let round = 0; round < 1_000 && !settled; round++) {
      clock.advance(20);
      for (let hop = 0; hop < 10; hop++) await undefined;
    }
    assert.ok(settled, "waited in vain");
    return watched;
  };
  return { clock, log, state, matches, since, obedient, leadership, finish, membership };
}

test("leadership goes to the voter that has been connected longest, if all have the committed entries", async () => {
  const { state, matches, leadership, finish } = fixture();
  matches.set(2n, 150).set(3n, 170);
  await finish(leadership.transferToSuccessor());
  assert.deepEqual([state.transfers, state.leader], [[2n], 2n]);
});

test("as the next leader, a voter with more committed entries is preferred to one that has been connected longer", async () => {
  const { state, matches, leadership, finish } = fixture();
  matches.set(2n, 99);
  await finish(leadership.transferToSuccessor());
  assert.deepEqual(state.transfers, [3n]);
});

test("leadership never goes to a disconnected member or a learner", async () => {
  const { state, since, leadership, finish } = fixture();
  since.delete(2n);
  await finish(leadership.transferToSuccessor());
  assert.deepEqual(state.transfers, [3n]);
  state.leader = 1n;
  since.delete(3n);
  await finish(leadership.transferToSuccessor());
  assert.deepEqual([state.transfers, state.leader], [[3n], 1n]);
});

test("if a leadership transfer does not finish within an election timeout, the next candidate is tried", async () => {
  const { state, clock, obedient, leadership, finish } = fixture();
  obedient.delete(2n);
  await finish(leadership.transferToSuccessor());
  assert.deepEqual([state.transfers, state.leader], [[2n, 3n], 3n]);
  assert.ok(clock.nowMs() <= 1_000 + 1_000 + 200);
});

test("transferToSuccessor() resolves even if no candidate takes over, and concurrent calls share one promise", async () => {
  const { state, obedient, leadership, finish } = fixture();
  obedient.clear();
  const first = leadership.transferToSuccessor();
  assert.equal(leadership.transferToSuccessor(), first);
  await finish(first);
  assert.deepEqual([state.transfers, state.leader], [[2n, 3n], 1n]);
});

test("transferToSuccessor() does nothing on a follower", async () => {
  const { state, leadership, finish } = fixture();
  state.leader = 3n;
  await finish(leadership.transferToSuccessor());
  assert.deepEqual(state.transfers, []);
});

test("moveTo() transfers leadership to the given member, or returns the reason why it cannot", async () => {
  const { state, obedient, leadership, finish } = fixture();
  const textOf = async (target: bigint) => (await finish(leadership.moveTo(target)))?.message;
  assert.equal(await textOf(4n), "etcdserver: bad leader transferee");
  assert.equal(await textOf(9n), "etcdserver: bad leader transferee");
  assert.equal(await textOf(1n), undefined);
  assert.deepEqual(state.transfers, []);
  obedient.delete(2n);
  assert.equal(await textOf(2n), "etcdserver: request timed out, leader transfer took too long");
  assert.equal(await textOf(3n), undefined);
  assert.equal(await textOf(2n), "etcdserver: not leader");
});

test("a higher rank breaks a tie between successors, and rank 0 is chosen only if no other voter is connected", async () => {
  const { state, matches, since, leadership, finish } = fixture();
  const handOver = async () => {
    state.leader = 1n;
    await finish(leadership.transferToSuccessor());
    return state.leader;
  };
  state.rankOf = (id) => (id === 3n ? 5 : 1);
  assert.equal(await handOver(), 3n);
  matches.set(3n, 99);
  assert.equal(await handOver(), 2n);
  state.rankOf = (id) => (id === 3n ? 1 : 0);
  assert.equal(await handOver(), 3n);
  since.delete(3n);
  assert.equal(await handOver(), 2n);
});

test("leadership moves away from a member before its removal only if that member leads", async () => {
  for (const [leader, removed, transfers, newLeader] of [
    [1n, 2n, [], 1n],
    [1n, 1n, [2n], 2n],
    [2n, 2n, [1n], 1n],
  ] as const) {
    const { state, obedient, leadership, finish } = fixture();
    state.leader = leader;
    obedient.add(1n);
    await finish(leadership.release(removed));
    assert.deepEqual([state.transfers, state.leader], [transfers, newLeader]);
  }
});

test("a voter waits an election timeout to take over from a leader that is being removed, and a learner does not try", async () => {
  const { clock, state, membership, leadership, finish } = fixture();
  state.leader = 2n;
  await finish(leadership.release(2n));
  assert.equal(clock.nowMs(), 2_000);

  membership.voters.shift();
  await finish(leadership.release(2n));
  assert.deepEqual(state.transfers, [1n]);
});

test("the only connected voter is tried twice, and only failed transfers are logged as warnings", async () => {
  const { log, state, since, obedient, leadership, finish } = fixture();
  since.delete(3n);
  obedient.clear();
  await finish(leadership.transferToSuccessor());
  obedient.add(2n);
  await finish(leadership.transferToSuccessor());

  const error = "etcdserver: request timed out, leader transfer took too long";
  assert.deepEqual(state.transfers, [2n, 2n, 2n]);
  assert.deepEqual(log.take(/^warn/), Array(2).fill(["warn: leadership transfer failed", { error }]));
});

test("the only voter attempts no transfer", async () => {
  const { log, membership, leadership, finish } = fixture();
  membership.voters.length = 1;
  await finish(leadership.transferToSuccessor());
  assert.deepEqual(log.take(), []);
});

test("the successor is neither the leader itself nor a voter of unknown progress, and success does not count against it", async () => {
  const { state, matches, since, leadership, finish } = fixture();
  since.set(1n, 0).set(2n, 30);
  for (const isKnown of [true, true, false]) {
    if (!isKnown) matches.delete(3n);
    state.leader = 1n;
    await finish(leadership.transferToSuccessor());
  }
  assert.deepEqual(state.transfers, [3n, 3n, 2n]);
});

test("an operator's transfer fails after the request timeout, or as soon as its target is disconnected", async () => {
  for (const isConnected of [true, false]) {
    const { clock, since, obedient, leadership, finish } = fixture();
    obedient.clear();
    if (!isConnected) since.delete(2n);

    assert.match(String(await finish(leadership.moveTo(2n))), /leader transfer took too long/);
    assert.equal(Math.round(clock.nowMs() / 1000) - 1, isConnected ? 7 : 0);
  }
});

test("a voter stops waiting as soon as it has taken over from a leader that is being removed", async () => {
  const { clock, state, obedient, leadership, finish } = fixture();
  state.leader = 2n;
  obedient.add(1n);
  await finish(leadership.release(2n));
  assert.ok(clock.nowMs() < 1_200, `${clock.nowMs()} ms`);
});

test("after a stall, leadership goes only to a voter that has stored the probe", async () => {
  const { state, matches, leadership, finish } = fixture();
  matches.set(3n, 101);
  await finish(leadership.transferToSuccessor(101));
  assert.deepEqual(state.transfers, [3n]);
});
