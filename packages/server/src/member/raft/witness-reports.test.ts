// Tests what the link to the witness logs, and when it starts a new epoch.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageType, newMessage, noBytes, type WitnessRequest } from "@etcd-ts/raft";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { WitnessLink, type WitnessLinkParts } from "./witness-link.ts";

const hold: WitnessRequest = { type: "hold", from: 1n, epoch: 4, term: 2, sequence: 1, supporters: [] };

function fixture() {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const reports: unknown[] = [];
  const state = { witnessRole: "none", isLeader: true, proposals: 0, ask: (_request: WitnessRequest) => {} };
  const membership = { witness: { id: 0xan, url: "file:///witness", epoch: 4 }, voters: [1n, 2n] };
  const raft = Object.assign(state, {
    onWitnessRequest: (ask: typeof state.ask) => Object.assign(state, { ask }),
    reportWitness: (_request: WitnessRequest, payload: unknown) => void reports.push(payload),
  });
  const parts = {
    raft,
    membership,
    clock,
    log,
    electionMs: 1000,
    isLeader: () => state.isLeader,
    configure: async () => state.proposals++,
  };
  return { link: new WitnessLink(parts as unknown as WitnessLinkParts), clock, log, state, membership, reports };
}

test("only the first failure of a series of witness requests is logged", async () => {
  const { link, clock, log, state } = fixture();
  const errorsAfter = async (update?: () => Promise<Uint8Array>) => {
    if (update !== undefined) link.connect(update);
    state.ask(hold);
    await drainMicrotasks();
    clock.advance(3000);
    return log
      .take(/^warn: request to the witness failed/)
      .map(([, fields]) => `${fields?.["request"]}: ${fields?.["error"]}`);
  };

  assert.deepEqual(
    [await errorsAfter(), await errorsAfter()],
    [["hold: this member has no client for the witness"], []],
  );
  assert.deepEqual(await errorsAfter(async () => noBytes), []);
  assert.deepEqual(await errorsAfter(() => new Promise(() => {})), ["hold: the request timed out"]);
});

test("holding and releasing the witness are logged once each", () => {
  const { link, log, state } = fixture();
  for (const role of ["none", "recovering", "holding", "holding", "released", "released"]) {
    state.witnessRole = role;
    link.tick();
  }

  assert.deepEqual(log.take(), [
    ["warn: degraded: committing with the witness and only half of the voters", { "witness-id": "a" }],
    ["info: the witness is ready: either half of the voters may fail", { "witness-id": "a" }],
  ]);
});

test("only the leader of an even number of voters proposes a missing epoch, one proposal at a time", async () => {
  const { link, state, membership } = fixture();
  const proposalsWith = async (epoch: number, voters: number, isLeader: boolean) => {
    membership.witness.epoch = epoch;
    membership.voters.length = voters;
    Object.assign(state, { isLeader, proposals: 0 });
    link.tick();
    link.tick();
    await drainMicrotasks();
    return state.proposals;
  };

  assert.deepEqual(
    [await proposalsWith(4, 2, true), await proposalsWith(0, 3, true), await proposalsWith(0, 2, false)],
    [0, 0, 0],
  );
  assert.deepEqual([await proposalsWith(0, 2, true), await proposalsWith(0, 4, true)], [1, 1]);
});

test("a request fails after three election timeouts, and its late result is not reported", async () => {
  const { link, clock, state, reports } = fixture();
  link.connect(async () => noBytes);
  state.ask(hold);
  clock.advance(2999);
  assert.equal(reports.length, 0);

  clock.advance(1);
  await drainMicrotasks();
  assert.deepEqual(reports, [undefined]);
});

test("nothing is reported for a request of another epoch, or after the stop", async () => {
  const { link, clock, state, reports } = fixture();
  state.ask(hold);
  link.stop();
  state.ask({ ...hold, epoch: 3 });

  await drainMicrotasks();
  clock.advance(3000);
  assert.deepEqual(reports, []);
});

test("messages are filtered, requests sent and epochs proposed only while a witness is set", async () => {
  const { link, state, membership, reports } = fixture();
  const messages = [2n, 3n].map((from) => ({ ...newMessage(MessageType.vote, 1n), from }));
  link.admits = ({ from }) => from === 2n;
  assert.deepEqual(link.filter(messages), [messages[0]]);

  Object.assign(membership, { witness: undefined });
  state.ask(hold);
  link.tick();
  await drainMicrotasks();
  assert.deepEqual([link.filter(messages), link.epoch, state.proposals, reports], [messages, 0, 0, []]);
});

test("a client may ask for a longer timeout, and a request that has ended leaves no timer", async () => {
  const { link, clock, log, state } = fixture();
  link.connect(() => Promise.reject("refused"), { timeoutMsMin: 8000 });
  state.ask(hold);
  assert.equal(clock.nextTimerMs(), 8000);

  await drainMicrotasks();
  assert.equal(clock.pendingTimers, 0);
  assert.deepEqual(log.take(), [
    ["warn: request to the witness failed; retrying", { request: "hold", error: "refused" }],
  ]);
});

test("every message is admitted by default, and a stopped link leaves no timer", () => {
  const { link, clock, state } = fixture();
  const messages = [newMessage(MessageType.vote, 1n)];
  state.ask(hold);
  link.stop();

  assert.deepEqual([link.filter(messages), clock.pendingTimers], [messages, 0]);
});

test("a change of the old witnesses is proposed", async () => {
  const { link, state } = fixture();
  assert.deepEqual([await link.changeOld({ type: "clear" }), state.proposals], [undefined, 1]);
});
