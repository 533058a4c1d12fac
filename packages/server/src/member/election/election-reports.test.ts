// Tests the log lines with which a member explains an election or a transfer.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageType, newMessage, type ProgressStatus } from "@etcd-ts/raft";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { EarlyElection } from "./early-election.ts";
import { FirstElection } from "./first-election.ts";
import { HeartbeatMonitor } from "./heartbeat-monitor.ts";
import { Leadership } from "./leadership.ts";
import { StallGuard } from "./stall-guard.ts";

/** Returns the parts of member 1 of three. All peers are connected. */
function partsOf(leader: bigint) {
  const clock = new FakeClock();
  clock.advance(5000);
  const state = { leader, campaigns: 0, ticks: 0 };
  return {
    state,
    clock,
    log: new RecordedLog(),
    memberId: 1n,
    electionMs: 1000,
    membership: { voters: [1n, 2n, 3n].map((id) => memberOf(id)), member: (id: bigint) => memberOf(id) },
    network: { activeSinceMs: (): number | undefined => 0 },
    leaderId: () => state.leader,
    campaign: () => void state.campaigns++,
    tick: () => void state.ticks++,
    term: () => 1,
  };
}

function leadershipOf(parts: ReturnType<typeof partsOf>): Leadership {
  const progress = new Map([2n, 3n].map((id) => [id, { match: 5 } as ProgressStatus]));
  return new Leadership({
    ...parts,
    timeoutMs: 7000,
    status: () => ({ commit: 5, progress }),
    transfer() {},
    rankOf: () => 1,
  });
}

test("an early election is logged once, starts within a tenth of the timeout, and can be stopped", () => {
  const parts = partsOf(2n);
  const random = { below: (bound: number) => bound - 1 };
  const early = new EarlyElection({
    ...parts,
    random,
    options: { electionMs: 1000, preVote: true },
    forgetLeader() {},
  });
  early.gone(2n);
  early.gone(2n);

  assert.deepEqual(parts.log.take(), [
    ["info: leader refused the connection; starting an election before the timeout", { "leader-member-id": "2" }],
  ]);
  assert.equal(parts.clock.nextTimerMs(), 5099);
  early.stop();
  assert.equal(parts.clock.pendingTimers, 0);
});

test("the first election is logged as a campaign with pre-vote, and as advanced ticks without it", () => {
  const linesWith = (preVote: boolean) => {
    const parts = partsOf(0n);
    new FirstElection({
      ...parts,
      options: { initialElectionTickAdvance: true, electionMs: 1000, heartbeatMs: 100, preVote },
    }).start();
    parts.clock.advance(10);
    return parts.log.take();
  };

  assert.deepEqual(linesWith(true), [["info: initialized peer connections; no leader found, starting an election"]]);
  assert.deepEqual(linesWith(false), [
    [
      "info: initialized peer connections; fast-forwarding election ticks",
      { "forward-ticks": 8, "active-remote-members": 2 },
    ],
  ]);
});

test("a heartbeat is logged as late if it comes more than two intervals after the last one", () => {
  const { clock, log } = partsOf(1n);
  const monitor = new HeartbeatMonitor({ clock, log, heartbeatMs: 100, failures: { inc() {} } });
  for (const ms of [0, 200, 230]) {
    clock.advance(ms);
    monitor.sending(newMessage(MessageType.heartbeat, 2n));
  }

  const fields = {
    to: "2",
    "heartbeat-interval": "100ms",
    "expected-duration": "200ms",
    "exceeded-duration": "30.000ms",
  };
  assert.deepEqual(
    log.take(/failed to send out heartbeat on time/).map((line) => line[1]),
    [fields],
  );
});

test("a stall is logged with its cause, and with whether leadership can move", () => {
  const linesAfter = (hasSuccessor: boolean, pausesMs: number[]) => {
    const parts = partsOf(1n);
    const guard = new StallGuard({
      ...parts,
      isLeader: () => true,
      hasSuccessor: () => hasSuccessor,
      keyCount: () => 0,
      appendProbe: () => 7,
      isStoredByVoter: () => true,
      transferToSuccessor() {},
    });
    guard.appendBegan();
    for (const ms of pausesMs) {
      parts.clock.advance(ms);
      guard.tick();
    }
    return parts.log.take();
  };

  assert.deepEqual(linesAfter(true, [1000]), []);
  assert.deepEqual(linesAfter(true, [600, 401]), [
    [
      "warn: leader stalled for longer than the election timeout; transferring leadership",
      { reason: "a WAL write stalled" },
    ],
  ]);
  assert.deepEqual(linesAfter(false, [1001, 1]), [
    ["warn: the only voting member stalled for longer than the election timeout", { reason: "the event loop stalled" }],
  ]);
});

test("an operator's transfer is recorded, and logged with its duration", async () => {
  const parts = partsOf(1n);
  const leadership = leadershipOf(parts);
  assert.equal(await leadership.moveTo(1n, { isAutomatic: true }), undefined);
  assert.equal(leadership.lastRequested, undefined);

  const moved = leadership.moveTo(2n);
  parts.state.leader = 2n;
  parts.clock.advance(20);
  const ids = { "current-leader-member-id": "1", "transferee-member-id": "2" };
  assert.deepEqual([await moved, leadership.lastRequested], [undefined, { target: 2n, atMs: 5000 }]);
  assert.deepEqual(parts.log.take(), [
    ["info: leadership transfer starting", ids],
    ["info: leadership transfer finished", { ...ids, "took-ms": 20 }],
  ]);
});

test("an automatic transfer is given two election timeouts, and one without a connected successor fails at once", async () => {
  const parts = partsOf(1n);
  const outcomes: unknown[] = [];
  void leadershipOf(parts)
    .moveTo(2n, { isAutomatic: true })
    .then((error) => outcomes.push(error?.message));
  for (const [ms, count] of [
    [1980, 0],
    [20, 1],
  ] as const) {
    parts.clock.advance(ms);
    await drainMicrotasks();
    assert.equal(outcomes.length, count);
  }

  parts.network.activeSinceMs = () => undefined;
  await leadershipOf(parts).transferToSuccessor();
  assert.deepEqual(parts.log.take(/^warn/), [
    ["warn: leadership transfer failed", { error: "etcdserver: unhealthy cluster" }],
  ]);
});
