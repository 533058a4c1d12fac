import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { Lifetime } from "../lifetime.ts";
import type { ReplicatedLog } from "../replicated-log.ts";
import { Proposer } from "./proposer.ts";

function fixture({ countMax = 10, applyLag = 0, entryBytesMax = Number.POSITIVE_INFINITY } = {}) {
  const clock = new FakeClock();
  const batches: number[][] = [];
  const sizes: number[] = [];
  const state = { ready: true, result: "accepted" as "accepted" | "dropped", takenMax: Number.POSITIVE_INFINITY };
  const propose: ReplicatedLog["propose"] = (entries) => {
    batches.push(entries.map((entry) => entry[0]!));
    sizes.push(entries.reduce((sum, { length }) => sum + length, 0));
    return batches.length > state.takenMax ? "dropped" : state.result;
  };
  const lifetime = new Lifetime();
  const givenUp: string[] = [];
  const proposer = new Proposer(
    {
      clock,
      lifetime,
      replicatedLog: {
        applyLag,
        propose,
        withNextBatch: (run) => clock.endOfTurn(run),
      },
      responseTimes: { observe: (field, isOk, tookMs) => void givenUp.push(`${field} ${isOk} ${tookMs}`) },
      leader: {
        get id() {
          return state.ready ? 1n : 0n;
        },
      },
      commitScheduler: { overloaded: false },
      services: { writePause: undefined },
      repeats: { inc() {} },
    },
    { timeoutMs: 1000, countMax, entryBytesMax },
  );
  const outcomes: string[] = [];
  const add = (id: number, isWanted?: () => boolean, sizeBytes = 1) =>
    proposer.add(
      { id: BigInt(id), field: "put", data: new Uint8Array(sizeBytes).fill(id), isWanted },
      (error) => void outcomes.push(`${id}:${error?.message ?? "ok"}`),
    );
  const addSized = (id: number, sizeBytes: number) => add(id, undefined, sizeBytes);
  return { clock, lifetime, givenUp, batches, sizes, state, proposer, outcomes, add, addSized };
}

test("the proposals of one event-loop turn are submitted together, at its end", () => {
  const { clock, batches, add } = fixture();
  add(1);
  add(2);
  assert.deepEqual(batches, []);
  clock.runTurn();
  add(3);
  clock.runTurn();
  assert.deepEqual(batches, [[1, 2], [3]]);
});

test("proposals stay queued while there is no leader, and are submitted in order", () => {
  const { clock, batches, state, proposer, add } = fixture();
  state.ready = false;
  add(1);
  clock.runTurn();
  add(2);
  clock.runTurn();
  assert.deepEqual(batches, []);
  state.ready = true;
  proposer.schedule();
  clock.runTurn();
  assert.deepEqual(batches, [[1, 2]]);
});

test("a batch that the log drops is submitted again", () => {
  const { clock, batches, state, proposer, add } = fixture();
  state.result = "dropped";
  add(1);
  clock.runTurn();
  state.result = "accepted";
  add(2);
  proposer.schedule();
  clock.runTurn();
  assert.deepEqual(batches, [[1], [1, 2]]);
});

test("a proposal that has timed out is not submitted", () => {
  const { clock, batches, state, proposer, outcomes, givenUp, add } = fixture();
  state.ready = false;
  add(1);
  clock.runTurn();
  clock.advance(1000);
  proposer.expire(({ startedMs, wasProposed }) => new Error(`late ${startedMs} ${wasProposed}`));
  state.ready = true;
  add(2);
  clock.runTurn();
  assert.deepEqual(batches, [[2]]);
  assert.deepEqual(outcomes, ["1:late 0 false"]);
  assert.deepEqual(givenUp, ["put false 1000"]);
});

test("a proposal is rejected at once if too many are pending", () => {
  const { batches, clock, outcomes, add } = fixture({ countMax: 1 });
  add(1);
  add(2);
  clock.runTurn();
  assert.deepEqual(batches, [[1]]);
  assert.deepEqual(outcomes, ["2:etcdserver: too many requests"]);
});

test("expire() reports wasProposed for a proposal that timed out after it was submitted to the log", () => {
  const { clock, proposer, outcomes, add } = fixture();
  add(1);
  clock.advance(1000);
  proposer.expire(({ wasProposed }) => new Error(`proposed ${wasProposed}`));
  assert.deepEqual(outcomes, ["1:proposed true"]);
});

test("a proposal whose isWanted() returns false is not submitted, and fails with 'leader changed'", () => {
  const { clock, batches, state, proposer, outcomes, add } = fixture();
  let leads = true;
  state.ready = false;
  add(1, () => leads);
  add(2);
  clock.runTurn();
  leads = false;
  state.ready = true;
  proposer.schedule();
  clock.runTurn();
  assert.deepEqual(batches, [[2]]);
  assert.deepEqual(outcomes, ["1:etcdserver: leader changed"]);
});

test("proposals are split into batches of at most 1 MiB, and a larger proposal gets a batch of its own", () => {
  const { clock, batches, sizes, addSized } = fixture();
  for (const [id, kib] of [500, 500, 100, 2000, 1, 1].entries()) addSized(id, kib * 1024);
  clock.runTurn();
  assert.deepEqual(batches, [[0, 1], [2], [3], [4, 5]]);
  assert.deepEqual(
    sizes.map((size) => size / 1024),
    [1000, 100, 2000, 2],
  );
});

test("a batch has at most 4,096 proposals", () => {
  const { clock, sizes, addSized } = fixture({ countMax: 10_000 });
  for (let id = 0; id < 10_000; id++) addSized(id, 1);
  clock.runTurn();
  assert.deepEqual(sizes, [4096, 4096, 1808]);
});

test("only the batches that the log did not accept are submitted again", () => {
  const { clock, batches, state, proposer, addSized } = fixture();
  state.takenMax = 1;
  for (const id of [1, 2, 3]) addSized(id, 700 * 1024);
  clock.runTurn();
  assert.deepEqual(batches, [[1], [2]]);
  state.takenMax = Number.POSITIVE_INFINITY;
  proposer.schedule();
  clock.runTurn();
  assert.deepEqual(batches.slice(2), [[2], [3]]);
});

test("proposals that time out while there is no leader are removed from the queue, so that client retries do not fill it", () => {
  const { clock, batches, state, proposer, outcomes, addSized } = fixture();
  state.ready = false;
  const mebibytes = 100 * 1024 * 1024;
  for (let id = 0; id < 20; id += 2) {
    addSized(id, mebibytes);
    addSized(id + 1, mebibytes);
    clock.runTurn();
    clock.advance(1000);
    proposer.expire(() => new Error("late"));
  }
  assert.equal(outcomes.filter((outcome) => outcome.endsWith("late")).length, 20);
  for (const id of [20, 21, 22]) addSized(id, mebibytes);
  assert.equal(outcomes.at(-1), "22:etcdserver: too many requests");
  state.ready = true;
  proposer.schedule();
  clock.runTurn();
  assert.deepEqual(batches, [[20], [21]]);
});

test("the callback of a failed proposal may propose again synchronously", () => {
  const { clock, batches, proposer } = fixture();
  const again = () => proposer.add({ id: 2n, data: Uint8Array.of(2) }, () => {});
  proposer.add({ id: 1n, data: Uint8Array.of(1), isWanted: () => false }, again);
  clock.runTurn();
  clock.runTurn();
  assert.deepEqual(batches, [[2]]);
});

test("a proposal is refused when more than 5,000 committed entries wait to be applied, not before", () => {
  const within = fixture({ applyLag: 5_000 });
  within.add(1);
  const beyond = fixture({ applyLag: 5_001 });
  beyond.add(1);
  assert.deepEqual([within.outcomes, beyond.outcomes], [[], ["1:etcdserver: too many requests"]]);
});

test("a proposal of exactly entryBytesMax is accepted, and a larger one fails with 'request is too large'", () => {
  const { addSized, outcomes } = fixture({ entryBytesMax: 10 });
  addSized(1, 10);
  addSized(2, 11);
  assert.deepEqual(outcomes, ["2:etcdserver: request is too large"]);
});

test("an oversized proposal fails with 'too many requests' if the apply lag is also too high, as in etcd", () => {
  const { addSized, outcomes } = fixture({ applyLag: 5_001, entryBytesMax: 10 });
  addSized(1, 11);
  assert.deepEqual(outcomes, ["1:etcdserver: too many requests"]);
});

test("a stopped member accepts no proposals", () => {
  const { add, lifetime, outcomes } = fixture();
  lifetime.isStopping = true;
  add(1);
  assert.deepEqual(outcomes, ["1:etcdserver: server stopped"]);
});
