// Tests what the driver of a replica writes and syncs, and that nothing leaves it before the write has completed.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Entry,
  MemoryStorage,
  type Message,
  MessageType,
  newMessage,
  noBytes,
  type Snapshot,
} from "@etcd-ts/raft";
import { forwardTypes } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import type { WalBatch } from "../../storage/wal/index.ts";
import type { LogConsumer } from "../replicated-log.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { changeEntry, emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { RaftReplica, type RaftReplicaParts } from "./raft-replica.ts";

const atEnd = { index: 11, logTerm: 1 };
const twelfth = { ...emptyEntry, index: 12 };

interface FixtureOptions {
  readonly eleventh?: Entry;
  readonly voters?: bigint[];
  readonly raftLog?: MemoryStorage;
  readonly consumer?: Partial<LogConsumer>;
  /** Returns the error with which a WAL write fails at once, if it does. */
  readonly failure?: () => Error | undefined;
}

/**
 * Returns a follower in term 1 whose entry 11 is stored and not committed. Its WAL writes complete only when the test
 * says so.
 */
function fixture({ eleventh = emptyEntry, voters = [1n, 2n, 3n], consumer = {}, ...more }: FixtureOptions = {}) {
  const clock = new FakeClock();
  const raftLog = more.raftLog ?? raftLogOf([eleventh], { voters });
  const config = { id: 1n, electionTick: 10, heartbeatTick: 1, asyncStorageWrites: true, random: { below: () => 0 } };
  const seen = { writes: [] as WalBatch[], sent: [] as Message[], applied: [] as number[], fatal: [] as string[] };
  const leaders: bigint[] = [];
  const pending: ((error?: Error) => void)[] = [];
  const stalls = { appendBegan() {}, appendEnded() {}, applyBegan() {}, applyEnded() {}, arePeersBusy: false };
  const apply = (entries: readonly Entry[]) => void seen.applied.push(...entries.map(({ index }) => index));
  const leader = { id: 0n, isSelf: false, term: 1, sinceMs: undefined, updateTerm() {} };

  const parts: RaftReplicaParts = {
    memberId: 1n,
    session: 1n,
    idHistory: { reserve: () => true, release() {} },
    raftLog,
    unsyncedLimits: { bytesMax: 10_000, ticksMax: 5 },
    wal: {
      append(batch, done) {
        const error = more.failure?.();
        seen.writes.push(batch);
        if (error === undefined) pending.push(done);
        else done(error);
      },
    },
    network: { send: (message) => void seen.sent.push(message), flush() {}, releaseOf: () => undefined },
    heartbeats: { sending() {} },
    clock,
    leader: { ...leader, update: (state) => void leaders.push(state.leader) },
    stalls,
    sendSnapshot() {},
    onFatal: (error) => void seen.fatal.push(error.message),
  };
  const replica = new RaftReplica(parts, { ...config, storage: raftLog });
  const appliedIndex = () => seen.applied.at(-1) ?? 10;
  replica.attach({ appliedIndex, apply, ...consumer } as LogConsumer);

  const receive = (type: keyof typeof MessageType, fields: Partial<Message>) => {
    replica.step([{ ...newMessage(MessageType[type], 1n), from: 2n, term: 1, ...fields }]);
    clock.runTurn();
  };
  const complete = (error?: Error) => {
    for (const done of pending.splice(0)) done(error);
  };
  return { ...seen, leaders, pending, replica, clock, raftLog, stalls, receive, complete };
}

/** Returns the leader of a pair in term 2. Both members have its first entry, 12, and it has no write in flight. */
function leading(options: FixtureOptions = {}) {
  const parts = fixture({ voters: [1n, 2n], ...options });
  parts.replica.campaign();
  parts.complete();
  parts.receive("voteResp", { term: 2 });
  parts.complete();
  parts.receive("appResp", { term: 2, index: 12 });
  parts.complete();

  parts.sent.length = parts.writes.length = 0;
  return parts;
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
  const { replica, writes, applied, receive } = fixture();
  receive("heartbeat", { commit: 11 });
  replica.tick();
  replica.tick();

  assert.deepEqual(applied, [11]);
  assert.deepEqual(writes, [
    { hardState: { term: 1, vote: 0n, commit: 11 }, entries: [], mustSync: false },
    { entries: [], mustSync: false, mustWrite: true },
  ]);
});

test("a membership change is applied only when its commit index is synced", () => {
  const { replica, writes, applied, receive, complete } = fixture({
    eleventh: changeEntry({ type: 1, nodeId: 3n, context: noBytes }),
  });
  receive("heartbeat", { commit: 11 });
  replica.tick();
  assert.deepEqual([writes.map(({ mustSync }) => mustSync), applied, replica.applyLag], [[true], [], 1]);

  complete();
  assert.deepEqual([applied, replica.applyLag], [[11], 0]);
});

test("a failed write is fatal once, and nothing is acknowledged or proposed afterwards", () => {
  const { replica, sent, fatal, writes, receive, complete } = fixture();
  receive("app", { ...atEnd, entries: [twelfth] });
  receive("vote", { index: 12, logTerm: 1, term: 2 });
  complete(new Error("EIO"));
  receive("heartbeat", { term: 2, commit: 11 });
  replica.tick();

  assert.deepEqual([fatal, sent, writes.length], [["EIO"], [], 2]);
  assert.equal(replica.propose([noBytes], undefined), "dropped");
});

test("the failure of the write on a tick is fatal too", () => {
  const { replica, fatal, receive, complete } = fixture();
  receive("heartbeat", { commit: 11 });
  complete();
  replica.tick();
  complete(new Error("EIO"));

  assert.deepEqual(fatal, ["EIO"]);
});

test("a write that completes after the stop is not acknowledged", () => {
  const { replica, sent, receive, complete } = fixture();
  receive("vote", atEnd);
  replica.stop();
  complete();

  assert.deepEqual(sent, []);
});

test("a leader that contradicts the log stops the member with an error instead of a crash", () => {
  const { fatal, receive } = fixture();
  receive("heartbeat", { commit: 99 });
  assert.match(fatal.join(), /entries were lost/);
});

test("a follower does not campaign while its peers may be busy with a mass deletion", () => {
  const { replica, stalls, sent } = fixture();
  stalls.arePeersBusy = true;
  for (let tick = 0; tick < 30; tick++) replica.tick();
  assert.equal(sent.length, 0);

  stalls.arePeersBusy = false;
  for (let tick = 0; tick < 10; tick++) replica.tick();
  assert.equal(sent.length, 2);
});

test("later writes wait for a snapshot's installation, which may fail, or end after the stop", async () => {
  const snapshot: Snapshot = { data: noBytes, metadata: { ...raftLogOf([]).initialState(), index: 20, term: 1 } };
  const install = async (outcome: Promise<void>, isStopped = false) => {
    const parts = fixture({ consumer: { installSnapshot: () => outcome } });
    parts.receive("snap", { snapshot });
    parts.receive("app", { index: 20, logTerm: 1, entries: [{ ...emptyEntry, index: 21 }] });
    assert.equal(parts.writes.length, 0);

    if (isStopped) parts.replica.stop();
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

    if (isStopped) parts.replica.stop();
    await drainMicrotasks();
    parts.clock.runTurn();
    return [parts.writes.length, parts.fatal];
  };

  assert.deepEqual(await pause(Promise.resolve()), [2, []]);
  assert.deepEqual(await pause(Promise.resolve(), true), [1, []]);
  assert.deepEqual(await pause(Promise.reject(new Error("broken"))), [1, ["broken"]]);
});

test("if a write fails after a paused apply, the entries that have waited behind it are not applied", async () => {
  let failure: Error | undefined;
  const { applied, fatal, clock, receive } = fixture({
    raftLog: raftLogOf([emptyEntry, twelfth], { voters: [1n, 2n, 3n] }),
    consumer: { paused: () => Promise.resolve() },
    failure: () => failure,
  });
  receive("heartbeat", { commit: 11 });
  receive("heartbeat", { commit: 12 });

  failure = new Error("broken");
  await drainMicrotasks();
  clock.runTurn();
  assert.deepEqual([applied, fatal], [[11], ["broken"]]);
});

test("a follower whose disk hangs drops the leader's appends before the WAL's queue is full", () => {
  const { writes, sent, receive, complete } = fixture();
  const append = { ...atEnd, entries: [twelfth] };
  for (let probe = 0; probe < 17_000; probe++) receive("app", append);
  receive("heartbeat", {});
  assert.deepEqual([writes.length, sent.at(-1)?.type], [16_384, MessageType.heartbeatResp]);

  complete();
  receive("app", append);
  assert.equal(writes.length, 16_385);
});

const ownRemoval = { id: 0n, type: 1, nodeId: 1n, context: noBytes } as const;

test("the leader of a pair sends its own removal as committed only after its own sync has succeeded", () => {
  const commitsSent = (end: (parts: ReturnType<typeof fixture>) => void) => {
    const parts = leading();
    assert.equal(parts.replica.proposeConfChange(ownRemoval), "accepted");
    assert.deepEqual([parts.sent, parts.writes.map(({ mustSync }) => mustSync)], [[], [true, true]]);

    end(parts);
    return parts.sent.map(({ commit }) => commit);
  };

  assert.deepEqual(
    commitsSent(({ complete }) => complete()),
    [13],
  );
  assert.deepEqual(
    commitsSent(({ complete }) => complete(new Error("EIO"))),
    [],
  );
  assert.deepEqual(
    commitsSent(({ pending }) => pending.pop()!(new Error("EIO"))),
    [],
  );
  assert.deepEqual(
    commitsSent(({ replica, complete }) => [replica.stop(), complete()]),
    [],
  );
});

test("a stopped replica drops a membership change", () => {
  const { replica } = leading();
  replica.stop();
  assert.equal(replica.proposeConfChange(ownRemoval), "dropped");
});

test("a proposal that is bound to a term is dropped in any other term", () => {
  const { replica } = leading();
  assert.deepEqual([replica.propose([noBytes], 1), replica.propose([noBytes], 2)], ["dropped", "accepted"]);
});

test("a replica has unapplied entries until its whole log is applied", () => {
  const { replica, receive } = fixture();
  assert.equal(replica.hasUnapplied, true);

  receive("heartbeat", { commit: 11 });
  assert.equal(replica.hasUnapplied, false);
});

test("a follower reports each change of its leader once, also when it forgets the leader", () => {
  const { replica, leaders, receive } = fixture();
  replica.start([]);
  receive("heartbeat", {});
  receive("heartbeat", {});
  replica.forgetLeader();

  assert.deepEqual(leaders, [2n, 0n]);
});

test("advanceTick() brings an election forward, and a candidate of a pair then asks the witness once", () => {
  const { replica, complete } = fixture({ voters: [1n, 2n] });
  const requests: string[] = [];
  replica.onWitnessRequest(({ type }) => void requests.push(type));
  replica.setWitness(1);
  for (let tick = 0; tick < 15; tick++) {
    replica.advanceTick();
    complete();
  }

  assert.deepEqual(requests, ["vote"]);
});

test("a leader probes an unreachable follower, resumes after a snapshot's result, and transfers its leadership", () => {
  const { replica, raftLog, sent, receive, complete } = leading({ voters: [1n, 2n, 3n] });
  const state = () => replica.status().progress.get(2n)?.state;
  replica.propose([noBytes]);
  complete();
  receive("appResp", { from: 3n, term: 2, index: 13 });
  complete();
  replica.reportUnreachable(2n);
  assert.equal(state(), "probe");

  raftLog.compact(13);
  receive("heartbeatResp", { term: 2 });
  assert.equal(state(), "snapshot");
  replica.reportSnapshot(2n, false);
  assert.equal(state(), "probe");

  replica.transferLeader(2n);
  receive("appResp", { term: 2, index: 13 });
  assert.equal(sent.at(-1)?.type, MessageType.timeoutNow);
});

test("a confirmed read reaches the consumer", () => {
  const reads: unknown[] = [];
  const { replica, receive } = fixture({ consumer: { confirmReads: (states) => void reads.push(...states) } });
  receive("readIndexResp", { index: 11, entries: [emptyEntry] });
  replica.tick();

  assert.deepEqual(reads, [{ index: 11, context: noBytes }]);
});

test("entries that change no hard state are written without one, and a response alone is not synced", () => {
  const { writes, receive } = fixture();
  receive("app", { ...atEnd, entries: [twelfth] });
  receive("app", atEnd);

  assert.deepEqual(writes, [
    { hardState: undefined, entries: [twelfth], mustSync: true },
    { hardState: undefined, entries: [], mustSync: false },
  ]);
});

test("a snapshot is installed with the hard state that it brings", () => {
  const states: unknown[] = [];
  const installSnapshot = async (_snapshot: Snapshot, hardState: unknown) => void states.push(hardState);
  const { raftLog, receive } = fixture({ consumer: { installSnapshot } });
  const { confState } = raftLog.initialState();
  receive("snap", { term: 3, snapshot: { data: noBytes, metadata: { confState, index: 20, term: 2 } } });

  assert.deepEqual(states, [{ term: 3, vote: 0n, commit: 20 }]);
});

test("a lost proposal is repeated only when an entry of a later term has really been applied", () => {
  const repeatsWith = (consumer: Partial<LogConsumer>) => {
    const { replica, receive, complete } = leading({ consumer });
    let repeats = 0;
    replica.propose([noBytes], undefined, { isPending: () => true, takeForResend: () => [], repeat: () => repeats++ });
    receive("app", { term: 3, index: 12, logTerm: 2, entries: [{ ...emptyEntry, index: 13, term: 3 }], commit: 13 });
    complete();
    return repeats;
  };

  assert.deepEqual([repeatsWith({}), repeatsWith({ apply() {} })], [1, 0]);
});

const pendingBatch = { isPending: () => true, takeForResend: () => [], repeat() {} };

test("a new leader resumes its own and its followers' requests with an ID when it has applied its first entry", () => {
  let retries = 0;
  const consumer = { retryProposals: () => void retries++ };
  const { replica, clock, raftLog, receive, complete } = fixture({ voters: [1n, 2n], consumer });
  replica.campaign();
  complete();
  receive("voteResp", { term: 2 });
  replica.step([{ ...newMessage(forwardTypes.forwardWithIds, 1n), from: 2n, logTerm: 2, entries: [emptyEntry] }]);
  clock.runTurn();
  complete();
  assert.equal(replica.propose([noBytes], undefined, { ...pendingBatch, hasRequestId: true }), "dropped");
  assert.deepEqual([raftLog.lastIndex(), retries], [12, 0]);

  receive("appResp", { term: 2, index: 12 });
  complete();
  assert.deepEqual([raftLog.lastIndex(), retries, replica.checksRequestIds], [13, 1, true]);
});

test("a leader that has announced its own removal as committed gives no read an earlier index", () => {
  const { replica, sent, receive } = leading();
  replica.proposeConfChange(ownRemoval);
  receive("readIndex", { term: 0, logTerm: 2, entries: [emptyEntry] });
  replica.tick();

  assert.deepEqual(
    sent.map(({ type, index }) => [type, index]),
    [
      [MessageType.readIndexResp, 13],
      [MessageType.heartbeat, 0],
    ],
  );
});

test("an idle replica writes nothing on a tick, and a stopped one asks for no forward", () => {
  const { replica, writes, sent, receive } = fixture();
  replica.tick();
  assert.deepEqual(writes, []);

  receive("heartbeat", {});
  replica.propose([noBytes], undefined, { ...pendingBatch, hasRequestId: true });
  replica.stop();
  sent.length = 0;
  for (let tick = 0; tick < 3; tick++) replica.tick();
  assert.deepEqual(sent, []);
});

test("the messages that follow a fatal one are not processed", () => {
  const { replica, clock } = fixture();
  const heartbeat = { ...newMessage(MessageType.heartbeat, 1n), from: 2n };
  replica.step([
    { ...heartbeat, term: 1, commit: 99 },
    { ...heartbeat, term: 5 },
  ]);
  clock.runTurn();

  assert.equal(replica.basicStatus().term, 1);
});

test("a broken invariant of the Raft core is thrown, and is not reported as a fault of the log", () => {
  const { fatal, receive } = fixture();
  assert.throws(() => receive("app", { ...atEnd, entries: [{ ...emptyEntry, index: 14 }] }), {
    name: "RaftInvariantError",
  });
  assert.deepEqual(fatal, []);
});

test("appends that arrive together are acknowledged with one message", () => {
  const { replica, clock, sent, complete } = fixture();
  const append = { ...newMessage(MessageType.app, 1n), from: 2n, term: 1, logTerm: 1 };
  replica.step([11, 12].map((index) => ({ ...append, index, entries: [{ ...emptyEntry, index: index + 1 }] })));
  clock.runTurn();
  complete();

  assert.deepEqual(
    sent.map(({ index }) => index),
    [13],
  );
});

test("only the leader can tell a member that it may leave", () => {
  assert.deepEqual([leading().replica.announceDeparture(2n), fixture().replica.announceDeparture(2n)], [true, false]);
});

test("a replica works without a listener for the witness, and with a consumer that does not retry proposals", () => {
  const { replica, receive, complete, raftLog } = fixture({ voters: [1n, 2n] });
  replica.setWitness(1);
  replica.campaign();
  complete();
  for (let tick = 0; tick < 3; tick++) replica.advanceTick();

  receive("voteResp", { term: 2 });
  complete();
  replica.propose([noBytes], undefined, { ...pendingBatch, hasRequestId: true });
  receive("appResp", { term: 2, index: 12 });
  assert.deepEqual([raftLog.lastIndex(), replica.applyLag], [12, 0]);
});

test("a member with an empty log syncs its first term, although it has committed nothing", () => {
  const { writes, receive } = fixture({ raftLog: new MemoryStorage() });
  receive("heartbeat", { term: 2 });
  assert.deepEqual(writes, [{ hardState: { term: 2, vote: 0n, commit: 0 }, entries: [], mustSync: true }]);
});

test("a replica without a consumer has applied nothing, and cannot deliver entries", () => {
  const { replica, receive } = fixture();
  replica.attach(undefined as never);

  assert.equal(replica.hasUnapplied, true);
  assert.throws(() => receive("heartbeat", { commit: 11 }), /a consumer is attached before the log is used/);
});
