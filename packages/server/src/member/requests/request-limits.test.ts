// Tests the exact limits of the proposer, the commit scheduler and the quota's usage.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type EtcdError, etcdError, Request } from "@etcd-ts/proto";
import { FakeClock } from "../../ports/testing/index.ts";
import { Lifetime } from "../lifetime.ts";
import type { Submission } from "../replicated-log.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { CommitScheduler, commitSchedule } from "./commit-scheduler.ts";
import { type Proposal, Proposer } from "./proposer.ts";
import { QuotaUsage } from "./quota-usage.ts";

/** Returns a proposer whose entries may have ten bytes. `add` returns the code of an immediate refusal. */
function proposerOf() {
  const clock = new FakeClock();
  const state = {
    applyLag: 0,
    writePause: undefined as string | undefined,
    repeats: 0,
    overloaded: false,
    checksRequestIds: true,
  };
  const submissions: Submission[] = [];
  const observed: unknown[] = [];
  const outcomes: (Error | undefined)[] = [];
  const replicatedLog = Object.assign(state, {
    withNextBatch: (run: () => void) => clock.endOfTurn(run),
    propose: (_batch: unknown, _term?: number, submission?: Submission) =>
      submissions.push(submission!) > 0 ? "accepted" : "dropped",
  });
  const proposer = new Proposer(
    {
      clock,
      replicatedLog,
      lifetime: new Lifetime(),
      leader: { id: 1n },
      commitScheduler: state,
      services: state,
      responseTimes: { observe: (...args) => void observed.push(args) },
      repeats: { inc: (by = 1) => void Object.assign(state, { repeats: state.repeats + by }) },
    },
    { timeoutMs: 1000, countMax: 100, entryBytesMax: 10 },
  );

  let id = 0n;
  const add = (sizeBytes: number, fields: Partial<Proposal> = {}) => {
    const before = outcomes.length;
    proposer.add({ id: ++id, data: new Uint8Array(sizeBytes), ...fields }, (error) => outcomes.push(error));
    return (outcomes[before] as EtcdError | undefined)?.code;
  };
  return { proposer, clock, state, submissions, observed, outcomes, add };
}

test("a member's own requests may have 64 KiB, whatever the limit for those of clients", () => {
  const { add } = proposerOf();
  assert.deepEqual([add(10, { field: "put" }), add(11, { field: "put" })], [undefined, "requestTooLarge"]);

  for (const field of [
    "clusterMemberAttrSet",
    "clusterVersionSet",
    "downgradeInfoSet",
    "leaseRevoke",
    "leaseCheckpoint",
    "compaction",
    "alarm",
  ] as const) {
    assert.deepEqual([add(65_536, { field }), add(65_537, { field })], [undefined, "requestTooLarge"], field);
  }
});

test("proposals are refused beyond 5,000 unapplied entries, and with its reason during a pause of writes", () => {
  const { add, state, outcomes } = proposerOf();
  state.applyLag = 5000;
  assert.equal(add(1), undefined);
  state.applyLag++;
  assert.equal(add(1), "requestTooManyRequests");

  Object.assign(state, { applyLag: 0, writePause: "why" });
  assert.deepEqual([add(1, { field: "authenticate" }), add(1, { field: "put" })], [undefined, "writesPaused"]);
  assert.deepEqual(outcomes.at(-1), etcdError("writesPaused", { detail: "why" }));
});

test("a batch is pending while any of its proposals is, and only those that are still awaited are resent", () => {
  const { proposer, clock, state, submissions, add } = proposerOf();
  add(1);
  add(2);
  add(3, { isAwaited: (isLate) => !isLate });
  clock.runTurn();
  const [batch] = submissions as [Submission];
  const settle = (id: bigint) => proposer.pending.settle(id, { error: undefined, response: undefined });

  settle(1n);
  assert.deepEqual([batch.isPending(), batch.takeForResend(), state.repeats], [true, [new Uint8Array(2)], 1]);
  settle(2n);
  settle(3n);
  assert.equal(batch.isPending(), false);
});

test("a lost batch is submitted again, except for the proposals that were bound to a leader's term", () => {
  const { clock, state, submissions, outcomes, add } = proposerOf();
  add(1, { term: 2 });
  add(2);
  clock.runTurn();
  for (const submission of submissions.splice(0)) submission.repeat();
  clock.runTurn();

  assert.deepEqual([outcomes, submissions.length, state.repeats], [[etcdError("leaderChanged")], 1, 1]);
});

test("a v3 request that times out is recorded as a failure with its latency", () => {
  const { proposer, clock, observed, add } = proposerOf();
  clock.advance(500);
  add(1, { field: "put" });
  add(1);
  clock.advance(1000);

  assert.deepEqual([proposer.expire(() => etcdError("timeout")), observed], [2, [["put", false, 1000]]]);
});

test("writes that are staged during a commit get a commit of their own, and each commit is timed", async () => {
  for (const stagedBytes of [0, 1]) {
    const clock = new FakeClock();
    const seconds: number[] = [];
    const backend = { stagedBytes, commit: async () => clock.advance(250) };
    const durationSeconds = { observe: (value: number) => void seconds.push(value) };
    clock.advance(5000);
    await new CommitScheduler(
      { backend, clock, durationSeconds, onCommitted() {}, onFatal() {} },
      commitSchedule,
    ).commit();

    clock.advance(commitSchedule.delayMaxMs);
    await drainMicrotasks();
    assert.deepEqual([seconds[0], seconds.length], [0.25, 1 + stagedBytes]);
  }
});

test("the quota counts used pages and staged writes, without spare pages, and free pages only if the disk is nearly full", () => {
  const usage = new QuotaUsage({
    get: () => undefined,
    put() {},
    sizeBytes: 1000,
    sizeInUseBytes: 600,
    stagedBytes: 20,
    spareBytes: 100,
  });
  assert.equal(usage.bytes, 520);

  usage.discount = (bytes) => bytes / 2;
  assert.equal(usage.bytes, 260);
  usage.countsFreePages = true;
  assert.equal(usage.bytes, 920);
});

test("a batch has proposals of one term only", () => {
  const { clock, submissions, add } = proposerOf();
  for (const term of [undefined, 2, 2, 3]) add(1, { term });
  clock.runTurn();
  assert.equal(submissions.length, 3);
});

test("the queue holds 256 MiB, including repeated proposals, and timed-out proposals free their share", () => {
  const { proposer, clock, state, submissions } = proposerOf();
  const large = new Uint8Array(64 * 1024 * 1024);
  let id = 100n;
  const room = () => {
    const before = proposer.pending.count;
    for (let i = 0; i < 5; i++) proposer.add({ id: id++, data: large }, () => {}, Infinity);
    return proposer.pending.count - before;
  };
  assert.equal(room(), 4);

  clock.runTurn();
  submissions[0]!.repeat();
  assert.equal(room(), 3);

  // From now on, the log takes no batch.
  Object.assign(state, { propose: () => "dropped" });
  clock.advance(1000);
  assert.equal(room(), 0);
  proposer.expire(() => etcdError("timeout"));
  assert.equal(room(), 4);
});

test("a batch has request IDs if any of its proposals has one, and a proposal with an ID fails if the leader ignores IDs", () => {
  const { clock, state, submissions, outcomes, add } = proposerOf();
  for (const checksRequestIds of [true, false]) {
    state.checksRequestIds = checksRequestIds;
    add(1);
    add(1, { hasRequestId: true });
    clock.runTurn();
  }

  assert.deepEqual(
    submissions.map(({ hasRequestId }) => hasRequestId),
    [true, false],
  );
  assert.deepEqual(outcomes, [etcdError("requestIdUnsupported")]);
});

test("proposals wait while the store is overloaded, and are late once the oldest has waited for over 100 ms", () => {
  const latenessAfter = (waitMs: number) => {
    const { proposer, clock, state, submissions, add } = proposerOf();
    const lateness: boolean[] = [];
    clock.advance(5000);
    state.overloaded = true;
    add(1);
    clock.advance(waitMs);
    assert.equal(submissions.length, 0);

    state.overloaded = false;
    add(1, { isAwaited: (isLate) => lateness.push(isLate) > 0 });
    proposer.tick();
    clock.runTurn();
    return lateness;
  };

  assert.deepEqual([latenessAfter(100), latenessAfter(101)], [[false], [true]]);
});

test("a repeated proposal always counts as late, and is cancelled if its client has gone", () => {
  const { clock, submissions, outcomes, add } = proposerOf();
  const lateness: boolean[] = [];
  add(1, { isAwaited: (isLate) => lateness.push(isLate) < 3 });
  clock.runTurn();
  submissions[0]!.repeat();
  clock.runTurn();

  assert.deepEqual([lateness, outcomes], [[false, true, true], [etcdError("canceled")]]);
});

test("the log is asked for one batch at a time, and for none while nothing is queued", (t) => {
  const { proposer, clock, add } = proposerOf();
  const asked = t.mock.method(clock, "endOfTurn");
  proposer.tick();
  assert.equal(asked.mock.callCount(), 0);

  add(1);
  add(1);
  assert.equal(asked.mock.callCount(), 1);
});

test("a batch may have exactly 1 MiB", () => {
  const { proposer, clock, submissions } = proposerOf();
  for (const id of [1n, 2n]) proposer.add({ id, data: new Uint8Array(2 ** 19) }, () => {}, Infinity);
  clock.runTurn();

  assert.equal(submissions.length, 1);
});

test("the decoded form of a v2 proposal is kept for its entry", () => {
  const { proposer, add } = proposerOf();
  const data = Uint8Array.of(1);
  const request = Request.create({});
  add(1, { data, request });

  assert.equal(proposer.pending.requestOf(1n, data), request);
});

test("a proposal stays queued when an older one times out", () => {
  const { proposer, clock, state, submissions, add } = proposerOf();
  state.overloaded = true;
  add(1);
  clock.advance(1000);
  add(1);
  proposer.expire(() => etcdError("timeout"));

  state.overloaded = false;
  clock.runTurn();
  assert.equal(submissions.length, 1);
});
