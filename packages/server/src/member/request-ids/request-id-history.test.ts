import assert from "node:assert/strict";
import { test } from "node:test";
import { type EtcdError, PutRequest } from "@etcd-ts/proto";
import type { Entry } from "@etcd-ts/raft";
import { forwardTypes } from "../../ports/index.ts";
import { tryReadLogRequest } from "../../state/apply/index.ts";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareCluster } from "../testing/index.ts";
import { encodeRequestId, type LogPosition } from "./client-request-id.ts";
import { RequestIdHistory } from "./request-id-history.ts";

/** Returns a put with this ID. It asks for the previous value, so that its result needs the cache. */
function putOf(id: number, position: LogPosition) {
  const message = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1), prevKv: true }));
  return { message, name: encodeRequestId({ id: `${id}`.padStart(32, "0"), position, field: "put", message })! };
}

const isPut = ({ data }: Entry) => tryReadLogRequest(data)?.field === "put";

type Put = ReturnType<typeof putOf>;

/** Proposes a put. Its outcome becomes the revision of the response, or the code of the error. */
function attempt(member: Member, { message, name }: Put) {
  const made: { outcome?: number | string } = {};
  member.propose(
    "put",
    message,
    (error, response) => {
      made.outcome = response?.header?.revision ?? (error as EtcdError).code;
    },
    { name },
  );
  return made;
}

async function fixture(count = 3, options: Partial<MemberOptions> = {}) {
  const cluster = await BareCluster.start(count, options);
  await cluster.until(() => cluster.hosts.every(({ member }) => member!.appliedIndex > count + 1));
  const leaderHost = cluster.leader!;
  const followers = cluster.hosts.filter((host) => host !== leaderHost).map(({ member }) => member!);

  const outcomeOf = async (made: ReturnType<typeof attempt>) => {
    await cluster.until(() => made.outcome !== undefined);
    return made.outcome;
  };
  const pass = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) await cluster.pass(10);
  };
  const leader = leaderHost.member!;
  const send = (member: Member, put: Put) => outcomeOf(attempt(member, put));
  return { cluster, leaderHost, leader, followers, position: leader.local.idHistory.position, outcomeOf, pass, send };
}

test("attempts at all members in the same turn are applied once, and get the same result", async () => {
  const { leader, followers, position, outcomeOf, send } = await fixture();
  const put = putOf(1, position);
  const attempts = [leader, leader, ...followers].map((member) => attempt(member, put));

  for (const made of attempts) assert.equal(await outcomeOf(made), 2);
  assert.equal(await send(followers[0]!, put), 2);
  assert.equal(leader.store.currentRevision, 2);
});

test("a write is applied once, at whatever point its leader is cut off and later returns with its copy", async () => {
  for (let steps = 0; steps < 5; steps++) {
    const { cluster, leader, followers, position, outcomeOf, pass, send } = await fixture();
    const put = putOf(1, position);
    const first = attempt(leader, put);
    for (let step = 0; step < steps; step++) await cluster.pass(1);

    cluster.network.partition([[leader.memberId], followers.map(({ memberId }) => memberId)]);
    assert.equal(await send(followers[0]!, put), 2);
    cluster.network.heal();
    assert.equal(await outcomeOf(first), 2);

    await pass(500);
    assert.equal(leader.store.currentRevision, 2);
  }
});

test("a position from before the window is refused, and an evicted result is reported as lost", async () => {
  const { leader, followers, position, send } = await fixture(3, {
    requestIdLimits: { windowCount: 20, resultBytes: 4_096 },
  });
  const puts: Put[] = [];
  for (let id = 0; id < 21; id++) {
    puts.push(putOf(id, leader.local.idHistory.position));
    await send(leader, puts[id]!);
  }

  assert.equal(await send(followers[0]!, puts[0]!), "requestIdTooOld");
  assert.equal(await send(followers[0]!, putOf(99, position)), "requestIdTooOld");
  assert.equal(await send(followers[0]!, puts[1]!), "requestResultLost");
  assert.equal(await send(followers[0]!, puts[20]!), 22);
  assert.equal(leader.store.currentRevision, 22);
});

test("a position beyond the end of the log is refused", async () => {
  const { leader, position, send } = await fixture(1);
  assert.equal(await send(leader, putOf(1, { ...position, index: position.index + 50 })), "requestIdTooOld");
});

test("a restarted member knows the IDs in its WAL, and accepts a position from before the restart", async () => {
  const { cluster, leaderHost, leader, position, pass, send } = await fixture(1);
  assert.equal(await send(leader, putOf(1, position)), 2);
  await pass(2_000);
  await cluster.kill(leaderHost);
  const restarted = await cluster.run(leaderHost, "existing");

  assert.equal(await send(restarted, putOf(1, position)), "requestResultLost");
  assert.equal(await send(restarted, putOf(2, position)), 3);
});

test("after a restore, a position is refused if the restored data is newer, whatever its index", () => {
  const idHistory = new RequestIdHistory(
    { appliedIndex: 3, currentRevision: 8, compactRevision: 0 },
    { windowCount: 4, resultBytes: 0, seed: 0, clock: { nowMs: () => 0 } },
  );
  idHistory.startAt(3);

  const leader = { term: 2, commit: 100 };
  assert.equal(idHistory.reserve(putOf(1, { index: 50, revision: 7 }).name, leader), false);
  assert.equal(idHistory.reserve(putOf(1, { index: 50, revision: 8 }).name, leader), true);
});

test("a write with an ID never reaches a leader in a form that an earlier release would append", async (t) => {
  const { cluster, followers, position, send } = await fixture();
  const follower = followers[0]!;
  const carry = t.mock.method(cluster.network, "carry");
  const releaseOf = t.mock.method(follower.network, "releaseOf", () => ({ version: "3.7.1", isOurs: false }));
  assert.equal(follower.requests.supportsRequestIds, false);
  assert.equal(await send(follower, putOf(1, position)), "requestIdUnsupported");

  releaseOf.mock.mockImplementation((() => undefined) as never);
  assert.equal(await send(follower, putOf(1, position)), 2);

  const sent = carry.mock.calls.map(({ arguments: [message] }) => message);
  const withPut = sent.filter(({ from, entries }) => from === follower.memberId && entries.some(isPut));
  assert.deepEqual(new Set(withPut.map(({ type }) => type)), new Set([forwardTypes.forwardWithIds]));
});
