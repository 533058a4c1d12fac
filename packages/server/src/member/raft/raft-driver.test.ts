import assert from "node:assert/strict";
import { test } from "node:test";
import {
  EntryType,
  emptyConfState,
  MemoryStorage,
  type Message,
  MessageType,
  newMessage,
  RawNode,
  Role,
} from "@etcd-ts/raft";
import { FakeClock } from "../../ports/testing/index.ts";
import type { LogConsumer } from "../replicated-log.ts";
import { RaftDriver } from "./raft-driver.ts";

const identity = { memberId: 1n, session: 1n, idHistory: { reserve: () => true, release() {} } };
/** Creates the Raft core and the log of member 1, in a cluster whose other voters are `others`. */
function coreAmong(others: readonly bigint[]) {
  const storage = new MemoryStorage();
  const confState = { ...emptyConfState(), voters: [1n, ...others] };
  storage.applySnapshot({ data: new Uint8Array(0), metadata: { confState, index: 1, term: 1 } });
  const random = { below: () => 0 };
  const node = new RawNode({
    id: 1n,
    electionTick: 10,
    heartbeatTick: 1,
    storage,
    applied: 1,
    random,
    checkQuorum: true,
    asyncStorageWrites: true,
  });
  return { node, storage };
}

const noStalls = () => ({ appendBegan() {}, appendEnded() {}, applyBegan() {}, applyEnded() {}, arePeersBusy: false });

/** Creates the driver of a leader, with or without peers. `appended` records the entry count of each log append. */
function leader(others: readonly bigint[] = [], stalls = noStalls()) {
  const clock = new FakeClock();
  const { node, storage } = coreAmong(others);
  const appended: number[] = [];
  const applied: number[] = [];
  /** The commit index at each WAL write that had no entries. */
  const commits: number[] = [];
  /** The commit index at each WAL fsync that had no entries. */
  const synced: number[] = [];
  const failures: string[] = [];
  const sent: Message[] = [];
  /** Completes an append; immediately and successfully unless a test overrides it. */
  const disk = { end: (done: (error?: Error) => void) => done() };
  const member = { steps: [] as string[] };
  const consumer: LogConsumer = {
    appliedIndex: () => 0,
    apply: (entries) => {
      member.steps.push("apply");
      applied.push(...entries.map(({ index }) => index));
    },
    confirmReads() {},
    installSnapshot: () => assert.fail("nobody sent a snapshot"),
  };
  const driver = new RaftDriver({
    node,
    ...identity,
    raftLog: storage,
    unsyncedLimits: { bytesMax: 0, ticksMax: 0 },
    wal: {
      append: (batch, done) => {
        member.steps.push("append");
        if (batch.entries.length > 0) appended.push(batch.entries.length);
        else if (batch.mustSync) synced.push(storage.initialState().hardState.commit);
        else if (batch.mustWrite === true) commits.push(storage.initialState().hardState.commit);
        disk.end(done);
      },
    },
    clock,
    network: {
      releaseOf: () => undefined,
      send: (message) => void sent.push(message),
      flush: () => void member.steps.push("flush"),
    },
    heartbeats: { sending() {} },
    leader: { update() {}, updateTerm() {} },
    stalls,
    consumer: () => consumer,
    sendSnapshot() {},
    onFatal: (error) => void failures.push(error.message),
  });
  driver.run((node) => node.campaign());
  const hear = (from: bigint, type: MessageType, index: number): Message => {
    return { ...newMessage(type, 1n), from, index, term: node.basicStatus().term };
  };
  for (const type of [MessageType.voteResp, MessageType.appResp])
    for (const other of others) driver.run((node) => node.step(hear(other, type, 2)));
  appended.length = 0;
  applied.length = 0;
  synced.length = 0;
  commits.length = 0;
  sent.length = 0;
  const propose = () => void driver.run((node) => node.proposeBatch([Uint8Array.of(1)]));
  return { clock, driver, appended, applied, commits, synced, failures, sent, disk, member, propose, hear };
}

test("the proposals of one event-loop turn are appended together at its end", () => {
  const { clock, driver, appended, propose } = leader();
  for (let i = 0; i < 3; i++) driver.atEndOfTurn(propose);
  assert.deepEqual(appended, []);
  clock.runTurn();
  assert.deepEqual(appended, [3]);
  driver.atEndOfTurn(propose);
  clock.runTurn();
  assert.deepEqual(appended, [3, 1]);
});

test("a commit index and the entries that follow it are sent to each follower in one message", () => {
  const { clock, driver, appended, sent, propose, hear } = leader([2n, 3n]);
  propose();
  sent.length = 0;
  driver.step([hear(2n, MessageType.appResp, 3)]);
  driver.atEndOfTurn(propose);
  clock.runTurn();
  assert.deepEqual(appended, [1, 1]);
  assert.deepEqual(
    sent.map(({ to, index, commit, entries: { length } }) => ({ to, index, commit, length })),
    [2n, 3n].map((to) => ({ to, index: 3, commit: 3, length: 1 })),
  );
});

test("a proposal that is not deferred to the end of the turn is appended at once", () => {
  const { appended, propose } = leader();
  propose();
  propose();
  assert.deepEqual(appended, [1, 1]);
});

test("a proposal that is deferred to the end of the turn is dropped if the driver stops first", () => {
  const { clock, driver, appended, propose } = leader();
  driver.atEndOfTurn(propose);
  driver.stop();
  clock.runTurn();
  assert.deepEqual(appended, []);
});

test("after a log failure, no more entries are applied in the same turn", () => {
  const { clock, driver, applied, failures, disk, propose } = leader();
  let finish = (): void => {};
  disk.end = (done) => {
    finish = done;
  };
  propose();
  disk.end = (done) => done(new Error("no space left"));
  driver.atEndOfTurn(finish);
  driver.atEndOfTurn(propose);
  clock.runTurn();
  assert.deepEqual(failures, ["no space left"]);
  assert.deepEqual(applied, []);
});

test("a new commit index that no entry follows is written to the WAL once, at the next tick, and without an fsync", () => {
  const { driver, appended, applied, commits, synced, propose } = leader();
  propose();
  propose();
  assert.deepEqual([appended, commits, synced, applied], [[1, 1], [], [], [3, 4]]);
  driver.tick();
  driver.tick();
  assert.deepEqual([commits, synced], [[4], []]);
});

/**
 * Returns the leader of three members. Entry 3 is in flight, and each member has since made one proposal, in separate
 * turns.
 */
function withBatchUnderWay({ isBusy, sizeBytes = 1 }: { isBusy: boolean; sizeBytes?: number }) {
  const made = leader([2n, 3n]);
  const { clock, driver, propose, hear } = made;
  clock.seemsBusy = isBusy;
  propose();
  driver.withNextBatch(propose);
  clock.runTurn();
  for (const from of [2n, 3n]) {
    const entries = [{ type: EntryType.normal, term: 0, index: 0, data: new Uint8Array(sizeBytes).fill(Number(from)) }];
    driver.step([{ ...hear(from, MessageType.prop, 0), term: 0, entries }]);
    clock.runTurn();
  }
  return made;
}

test("a leader that is not busy starts a batch while others are in flight", () => {
  assert.deepEqual(withBatchUnderWay({ isBusy: false }).appended, [1, 1, 1, 1]);
});

test("after a commit, a busy leader appends all queued proposals in one batch, and sends them with the commit index", () => {
  const { clock, driver, appended, sent, hear } = withBatchUnderWay({ isBusy: true });
  assert.deepEqual(appended, [1]);
  sent.length = 0;
  driver.step([hear(2n, MessageType.appResp, 3)]);
  clock.runTurn();
  assert.deepEqual(appended, [1, 3]);
  const told = sent
    .filter(({ to }) => to === 3n)
    .map(({ commit, entries }) => [commit, entries.map(({ data }) => data[0])]);
  assert.deepEqual(told, [
    [3, [1]],
    [3, [2, 3]],
  ]);
  assert.equal(clock.pendingTimers, 0);
});

test("a busy leader holds queued proposals for at most 5 ms while it waits for the batch in flight to commit", () => {
  const { clock, appended } = withBatchUnderWay({ isBusy: true });
  clock.advance(5);
  assert.deepEqual(appended, [1, 3]);
});

test("queued proposals are forwarded to a new leader, large ones in separate messages", () => {
  const { clock, driver, sent, hear } = withBatchUnderWay({ isBusy: true, sizeBytes: 40_000 });
  driver.step([{ ...hear(3n, MessageType.heartbeat, 0), term: 9 }]);
  clock.advance(5);
  assert.deepEqual(
    sent.filter(({ type }) => type === MessageType.prop).map(({ to }) => to),
    [3n, 3n, 3n],
  );
});

test("a stopped driver leaves no timer for queued proposals", () => {
  const { clock, driver } = withBatchUnderWay({ isBusy: true });
  driver.stop();
  assert.equal(clock.pendingTimers, 0);
});

test("messages are sent and the WAL write begins before entries are applied", () => {
  const { clock, driver, hear, member } = withBatchUnderWay({ isBusy: true });
  member.steps.length = 0;
  driver.step([hear(2n, MessageType.appResp, 3)]);
  clock.runTurn();
  assert.deepEqual(member.steps, ["flush", "append", "flush", "apply"]);
});

test("a leader sends heartbeats and does not step down while it assumes that its unresponsive peers are busy", () => {
  const stalls = noStalls();
  const { driver, sent } = leader([2n, 3n], stalls);
  const roleAfter = (ticks: number) => {
    for (let i = 0; i < ticks; i++) driver.tick();
    return driver.run((node) => node.basicStatus().role);
  };
  stalls.arePeersBusy = true;
  assert.equal(roleAfter(50), Role.leader);
  assert.equal(sent.filter(({ type }) => type === MessageType.heartbeat).length, 100);
  stalls.arePeersBusy = false;
  assert.notEqual(roleAfter(20), Role.leader);
});

/**
 * Returns the leader of three members, after four batches from the same four writers. Three writers have proposed
 * again.
 */
function withOneWriterMissing({ isBusy }: { isBusy: boolean }) {
  const made = leader([2n, 3n]);
  const { clock, driver, propose, hear } = made;
  clock.seemsBusy = isBusy;
  const write = () => {
    driver.countProposal();
    driver.withNextBatch(propose);
  };
  for (const lastIndex of [6, 10, 14, 18]) {
    for (let i = 0; i < 4; i++) write();
    clock.runTurn();
    driver.step([hear(2n, MessageType.appResp, lastIndex)]);
    clock.runTurn();
  }
  made.appended.length = 0;
  for (let i = 0; i < 3; i++) {
    write();
    clock.runTurn();
  }
  return made;
}

test("a busy leader starts the next batch when all its writers have proposed again, or after 5 ms", () => {
  for (const isBack of [true, false]) {
    const { clock, driver, appended } = withOneWriterMissing({ isBusy: true });
    assert.deepEqual(appended, []);
    if (isBack) driver.countProposal();
    else clock.advance(5);
    clock.runTurn();
    assert.deepEqual([appended, clock.pendingTimers], [[3], 0]);
  }
});

test("resending entries to a lagging follower does not increase the number of writers that the leader waits for", () => {
  const { clock, driver, appended, hear } = withOneWriterMissing({ isBusy: true });
  driver.run((node) => node.reportUnreachable(3n));
  for (let i = 0; i < 5; i++) driver.run((node) => node.step(hear(3n, MessageType.heartbeatResp, 0)));
  driver.countProposal();
  clock.runTurn();
  assert.deepEqual(appended, [3]);
});

test("a leader that is not busy starts a batch at once, without waiting for the writers of the last batch", () => {
  assert.deepEqual(withOneWriterMissing({ isBusy: false }).appended, [1, 1, 1]);
});

/** Returns a leader that is transferring leadership to member 2 when member 3 forwards a proposal. */
function forwardedDuringTransfer() {
  const made = leader([2n, 3n]);
  made.driver.run((node) => node.transferLeader(2n));
  const entries = [{ type: EntryType.normal, term: 0, index: 0, data: Uint8Array.of(7) }];
  made.driver.step([{ ...newMessage(MessageType.prop, 1n), from: 3n, entries }]);
  made.clock.runTurn();
  assert.deepEqual(made.appended, []);
  const electSuccessor = () => {
    const heartbeat = made.hear(2n, MessageType.heartbeat, 0);
    made.driver.step([{ ...heartbeat, term: heartbeat.term + 1 }]);
    made.clock.runTurn();
    made.driver.tick();
    return made.sent.filter(({ type }) => type === MessageType.prop);
  };
  return { ...made, entries, electSuccessor };
}

test("a proposal that is forwarded during a leadership transfer goes to the new leader, once", () => {
  const { entries, electSuccessor } = forwardedDuringTransfer();
  assert.deepEqual(
    electSuccessor().map((message) => [message.from, message.to, message.entries]),
    [[1n, 2n, entries]],
  );
});

test("a proposal that is forwarded during a leadership transfer is appended if the transfer fails", () => {
  const { driver, appended } = forwardedDuringTransfer();
  for (let ticks = 0; ticks < 12; ticks++) driver.tick();
  assert.deepEqual(appended, [1]);
});

test("a forwarded proposal waits for a leader for at most two seconds", () => {
  const { clock, electSuccessor } = forwardedDuringTransfer();
  clock.advance(2_001);
  assert.deepEqual(electSuccessor(), []);
});
