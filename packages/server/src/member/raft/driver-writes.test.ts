// Tests what the driver of a follower writes and syncs, and that nothing leaves it before the write has completed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, type Message, MessageType, newMessage, noBytes, RawNode, type Snapshot } from "@etcd-ts/raft";
import { FakeClock } from "../../ports/testing/index.ts";
import type { WalBatch } from "../../storage/wal/index.ts";
import type { LogConsumer } from "../replicated-log.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { changeEntry, emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { RaftDriver } from "./raft-driver.ts";

const atEnd = { index: 11, logTerm: 1 };
const twelfth = { ...emptyEntry, index: 12 };

/** Returns a follower in term 1 whose entry 11 is stored and not committed. Its WAL writes complete only when the test says so. */
function fixture({ eleventh = emptyEntry, consumer = {} }: { eleventh?: Entry; consumer?: Partial<LogConsumer> } = {}) {
  const clock = new FakeClock();
  const raftLog = raftLogOf([eleventh]);
  const config = { id: 1n, electionTick: 10, heartbeatTick: 1, asyncStorageWrites: true, random: { below: () => 0 } };
  const seen = { writes: [] as WalBatch[], sent: [] as Message[], applied: [] as number[], fatal: [] as string[] };
  const pending: ((error?: Error) => void)[] = [];
  const stalls = { appendBegan() {}, appendEnded() {}, applyBegan() {}, applyEnded() {}, arePeersBusy: false };
  const apply = (entries: readonly Entry[]) => void seen.applied.push(...entries.map(({ index }) => index));

  const driver = new RaftDriver({
    node: new RawNode({ ...config, storage: raftLog }),
    memberId: 1n,
    session: 1n,
    named: { reserve: () => true, release() {} },
    raftLog,
    wal: { append: (batch, done) => void (seen.writes.push(batch) && pending.push(done)), hold: () => undefined },
    network: { send: (message) => void seen.sent.push(message), flush() {}, releaseOf: () => undefined },
    heartbeats: { sending() {} },
    clock,
    leader: { update() {}, updateTerm() {} },
    stalls,
    consumer: () =>
      ({
        appliedIndex: () => seen.applied.at(-1) ?? 10,
        apply,
        hasPendingProposals: () => false,
        ...consumer,
      }) as LogConsumer,
    sendSnapshot() {},
    onFatal: (error) => void seen.fatal.push(error.message),
  });

  const receive = (type: keyof typeof MessageType, fields: Partial<Message>) => {
    driver.step([{ ...newMessage(MessageType[type], 1n), from: 2n, term: 1, ...fields }]);
    clock.runTurn();
  };
  const complete = (error?: Error) => {
    for (const done of pending.splice(0)) done(error);
  };
  return { ...seen, driver, clock, raftLog, stalls, receive, complete };
}

test("a new term, a vote in the known term, and entries are each synced before the response leaves", () => {
  for (const [type, fields] of [
    ["app", { ...atEnd, term: 2 }],
    ["vote", atEnd],
    ["app", { ...atEnd, entries: [twelfth] }],
  ] as [keyof typeof MessageType, Partial<Message>][]) {
    const { writes, sent, receive, complete } = fixture();
    receive(type, fields);
    assert.deepEqual([writes.map(({ mustSync }) => mustSync), sent.length], [[true], 0]);

    complete();
    assert.equal(sent.length, 1);
  }
});

test("a commit index alone is not synced, and reaches the page cache with the next tick", () => {
  const { driver, writes, applied, receive } = fixture();
  receive("heartbeat", { commit: 11 });
  driver.tick();
  driver.tick();

  assert.deepEqual(applied, [11]);
  assert.deepEqual(writes, [
    { hardState: { term: 1, vote: 0n, commit: 11 }, entries: [], mustSync: false },
    { entries: [], mustSync: false, mustWrite: true },
  ]);
});

test("a membership change is applied only when its commit index is synced", () => {
  const { driver, writes, applied, receive, complete } = fixture({
    eleventh: changeEntry({ type: 1, nodeId: 3n, context: noBytes }),
  });
  receive("heartbeat", { commit: 11 });
  driver.tick();
  assert.deepEqual([writes.map(({ mustSync }) => mustSync), applied, driver.applyLag], [[true], [], 1]);

  complete();
  assert.deepEqual([applied, driver.applyLag], [[11], 0]);
});

test("a failed write is fatal once, and nothing is acknowledged or proposed afterwards", () => {
  const { driver, sent, fatal, writes, receive, complete } = fixture();
  receive("app", { ...atEnd, entries: [twelfth] });
  receive("vote", { index: 12, logTerm: 1, term: 2 });
  complete(new Error("EIO"));
  receive("heartbeat", { term: 2, commit: 11 });
  driver.tick();

  assert.deepEqual([fatal, sent, writes.length], [["EIO"], [], 2]);
  assert.equal(driver.propose([noBytes], undefined), "dropped");
});

test("the failure of the write on a tick is fatal too", () => {
  const { driver, fatal, receive, complete } = fixture();
  receive("heartbeat", { commit: 11 });
  complete();
  driver.tick();
  complete(new Error("EIO"));

  assert.deepEqual(fatal, ["EIO"]);
});

test("a write that completes after the stop is not acknowledged", () => {
  const { driver, sent, receive, complete } = fixture();
  receive("vote", atEnd);
  driver.stop();
  complete();

  assert.deepEqual(sent, []);
});

test("a leader that contradicts the log stops the member with an error instead of a crash", () => {
  const { fatal, receive } = fixture();
  receive("heartbeat", { commit: 99 });
  assert.match(fatal.join(), /entries were lost/);
});

test("a follower does not campaign while its peers may be busy with a mass deletion", () => {
  const { driver, stalls, sent } = fixture();
  stalls.arePeersBusy = true;
  for (let tick = 0; tick < 30; tick++) driver.tick();
  assert.equal(sent.length, 0);

  stalls.arePeersBusy = false;
  for (let tick = 0; tick < 10; tick++) driver.tick();
  assert.equal(sent.length, 2);
});

test("later writes wait for a snapshot's installation, which may fail, or end after the stop", async () => {
  const snapshot: Snapshot = { data: noBytes, metadata: { ...raftLogOf([]).initialState(), index: 20, term: 1 } };
  const install = async (outcome: Promise<void>, isStopped = false) => {
    const parts = fixture({ consumer: { installSnapshot: () => outcome } });
    parts.receive("snap", { snapshot });
    parts.receive("app", { index: 20, logTerm: 1, entries: [{ ...emptyEntry, index: 21 }] });
    assert.equal(parts.writes.length, 0);

    if (isStopped) parts.driver.stop();
    await drainMicrotasks();
    return [parts.writes.map(({ entries }) => entries.length), parts.raftLog.firstIndex(), parts.fatal];
  };

  assert.deepEqual(await install(Promise.resolve()), [[0, 1], 21, []]);
  assert.deepEqual(await install(Promise.resolve(), true), [[], 11, []]);
  assert.deepEqual(await install(Promise.reject("broken")), [[], 11, ["broken"]]);
});

test("later writes wait for a paused apply, which may fail, or end after the stop", async () => {
  const pause = async (outcome: Promise<void>, isStopped = false) => {
    const parts = fixture({ consumer: { paused: () => outcome } });
    parts.receive("heartbeat", { commit: 11 });
    parts.receive("app", { ...atEnd, entries: [twelfth] });
    assert.equal(parts.writes.length, 1);

    if (isStopped) parts.driver.stop();
    await drainMicrotasks();
    parts.clock.runTurn();
    return [parts.writes.length, parts.fatal];
  };

  assert.deepEqual(await pause(Promise.resolve()), [2, []]);
  assert.deepEqual(await pause(Promise.resolve(), true), [1, []]);
  assert.deepEqual(await pause(Promise.reject(new Error("broken"))), [1, ["broken"]]);
});

test("a follower whose disk hangs drops the leader's appends before the WAL's queue is full", () => {
  const { writes, receive, complete } = fixture();
  const append = { ...atEnd, entries: [twelfth] };
  for (let probe = 0; probe < 5_000; probe++) receive("app", append);
  assert.equal(writes.length, 4096);

  complete();
  receive("app", append);
  assert.equal(writes.length, 4097);
});
