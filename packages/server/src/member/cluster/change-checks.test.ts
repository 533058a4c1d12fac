// Tests the checks that protect the quorum from membership changes, and the forwarding of promotions, with scripted
// peers.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { EtcdError } from "@etcd-ts/proto";
import { ConfChangeType, type Status } from "@etcd-ts/raft";
import type { PeerResponse } from "../../ports/index.ts";
import { FakeClock, RecordedLog, RecordedMetrics } from "../../ports/testing/index.ts";
import {
  computeMemberId,
  encodeConfigChangeContext,
  encodeLearnerAddition,
  encodeMember,
  encodeMembers,
  encodeRemovalCause,
  type ReadonlyMember,
} from "../../state/membership/index.ts";
import { createCounters } from "../member-metrics.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { memberOf, responseOf } from "../testing/scripted-peers.ts";
import { MembershipChanges, type ProposedChange } from "./membership-changes.ts";

const unstarted = { name: "", clientUrls: [] };
const newVoter = { peerUrls: ["http://new:2380"], isLearner: false };
const three = [1n, 2n, 3n].map((id) => memberOf(id));
const withLearner = [...three, memberOf(4n, { isLearner: true })];
const codeOf = (outcome: unknown) => (outcome instanceof Error ? (outcome as EtcdError).code : "ok");

/**
 * Returns the changes of member 1, which leads. At time 0, each peer has been connected for a minute and has all 100
 * entries.
 */
function fixture(members: readonly ReadonlyMember[], strict = true) {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const metrics = new RecordedMetrics();
  const since = new Map(members.slice(1).map(({ id }) => [id, -60_000]));
  const progress = new Map(members.map(({ id }) => [id, { match: 100 }]));
  const raft = { leader: 1n, term: 2, progress };
  const voters = members.filter(({ isLearner }) => !isLearner);
  const membership = { members, voters, member: (id: bigint) => members.find((one) => one.id === id) };
  const proposed: ProposedChange[] = [];
  const responses: PeerResponse[] = [];

  const changes = new MembershipChanges({
    maxLearners: 1,
    keepsLastVoter: true,
    memberId: 1n,
    membership,
    network: {
      activeSinceMs: (id) => since.get(id),
      request: async (id, { method, path }) => {
        assert.equal(`${id} ${method} ${path}`, "2 POST /members/promote/4");
        return responses.shift() ?? Promise.reject(new Error("unreachable"));
      },
    },
    clock,
    log,
    counters: createCounters(metrics),
    strict,
    timeoutMs: 1000,
    status: () => raft as unknown as Status,
    leaderId: () => raft.leader,
    releaseLeadership: async () => {},
    configure: async (change) => members.slice(0, proposed.push(change)),
  });
  return { changes, clock, log, metrics, since, raft, membership, proposed, responses };
}

test("a member is added only if the voters that were connected for over five seconds are a quorum afterwards", async () => {
  const { changes, since, log } = fixture(three);
  since.set(2n, -5001);
  assert.equal(codeOf(await changes.add(newVoter)), "ok");

  since.set(2n, -5000).delete(3n);
  assert.equal(codeOf(await changes.add(newVoter)), "unhealthy");
  const unhealthy = ["2: connected for 5000 ms", "3: not connected"];
  const fields = { "local-member-id": "1", error: "etcdserver: unhealthy cluster", "members-not-healthy": unhealthy };
  assert.deepEqual(log.take(), [["warn: rejecting member add request", fields]]);
});

test("a voter is not added while too few members have started, but a learner is", async () => {
  const members = [memberOf(1n), memberOf(2n, unstarted)];
  assert.equal(codeOf(await fixture(members).changes.add(newVoter)), "memberNotEnoughStarted");
  assert.equal(codeOf(await fixture(members).changes.add({ ...newVoter, isLearner: true })), "ok");
  assert.equal(codeOf(await fixture(members, false).changes.add(newVoter)), "ok");
});

test("a connected voter is removed only if the rest keep a quorum, and one that is down or a learner always", async () => {
  const { changes, since, log } = fixture(withLearner);
  assert.equal(codeOf(await changes.remove(2n)), "ok");

  since.delete(3n);
  const outcomes = await Promise.all([1n, 2n, 3n, 4n].map((id) => changes.remove(id)));
  assert.deepEqual(outcomes.map(codeOf), ["unhealthy", "unhealthy", "ok", "ok"]);
  assert.deepEqual(log.takeTexts(), Array(2).fill("warn: rejecting member remove request"));
});

test("a started voter is not removed while too few others have started, unless the checks are off", async () => {
  const members = three.with(2, memberOf(3n, unstarted));
  assert.equal(codeOf(await fixture(members).changes.remove(2n)), "memberNotEnoughStarted");
  assert.equal(codeOf(await fixture(members, false).changes.remove(2n)), "ok");
});

test("a removal records whether an operator or the leader decided on it", async () => {
  const { changes, proposed } = fixture(three);
  await changes.remove(2n);
  await changes.remove(2n, { isAutomatic: true });
  await changes.remove(2n, { isAutomatic: true, cause: "operator" });

  const causes = (["operator", "automatic", "operator"] as const).map(encodeRemovalCause);
  assert.deepEqual(
    proposed.map(({ context }) => context),
    causes,
  );
});

test("an automatic change is wanted only while the leader, the term and the members stay the same", async () => {
  const upsets: ((parts: ReturnType<typeof fixture>) => unknown)[] = [
    ({ raft }) => Object.assign(raft, { leader: 2n }),
    ({ raft }) => raft.term++,
    ({ membership }) => Object.assign(membership, { members: three }),
  ];

  for (const upset of upsets) {
    const parts = fixture(withLearner);
    await parts.changes.addLearner(memberOf(5n, { isLearner: true }));
    await parts.changes.promote(4n, { isAutomatic: true });
    await parts.changes.promote(4n);
    const wanted = () => parts.proposed.map(({ check }) => check && check() === undefined);

    assert.deepEqual(wanted(), [true, true, undefined]);
    upset(parts);
    assert.deepEqual(wanted(), [false, false, undefined]);
  }
});

test("a learner is promoted once it has 90 % of the leader's log, and each outcome is counted", async () => {
  const { changes, raft, metrics, log } = fixture(withLearner);
  raft.progress.set(4n, { match: 89 });
  const early = (await changes.promote(4n)) as EtcdError;
  raft.progress.set(4n, { match: 90 });

  assert.deepEqual([early, await changes.promote(4n), await changes.promote(9n)].map(codeOf), [
    "learnerNotReady",
    "ok",
    "memberNotFound",
  ]);
  assert.equal(metrics.value("etcd_server_learner_promote_successes"), 1);
  assert.equal(metrics.value("etcd_server_learner_promote_failures", { Reason: early.message }), 1);
  assert.deepEqual(log.takeTexts(), Array(2).fill("warn: rejecting promote learner"));
});

test("a learner is not promoted while too few voters have started, unless the checks are off", async () => {
  const members = withLearner.with(1, memberOf(2n, unstarted)).with(2, memberOf(3n, unstarted));
  assert.equal(codeOf(await fixture(members).changes.promote(4n)), "memberNotEnoughStarted");
  assert.equal(codeOf(await fixture(members, false).changes.promote(4n)), "ok");
});

test("a follower forwards a promotion, and retries until the leader gives a result or the time is up", async () => {
  const forward = async (leader: bigint, ...responses: PeerResponse[]) => {
    const parts = fixture(withLearner);
    Object.assign(parts.raft, { leader, progress: new Map() });
    parts.responses.push(...responses);
    assert.equal(codeOf(await parts.changes.promote(4n, { isAutomatic: true })), "notLeader");

    const outcome = parts.changes.promote(4n);
    for (let ms = 0; ms < 1000; ms += 100) await drainMicrotasks().then(() => parts.clock.advance(100));
    assert.deepEqual(parts.log.take(), []);
    assert.equal(
      parts.metrics.value("etcd_server_learner_promote_failures", { Reason: "etcdserver: not leader" }),
      undefined,
    );
    return outcome;
  };
  const retried = [responseOf(200, "{"), responseOf(500, "etcdserver: not leader\n"), responseOf(500, "other")];

  assert.deepEqual(await forward(2n, ...retried, responseOf(200, encodeMembers(three))), three);
  assert.equal(codeOf(await forward(2n, responseOf(404, "membership: ID not found\n"))), "memberNotFound");
  assert.equal(
    codeOf(await forward(2n, responseOf(412, "membership: can only promote a learner member"))),
    "memberNotLearner",
  );
  assert.deepEqual([await forward(2n), await forward(0n)].map(codeOf), ["timeout", "noLeader"]);
});

test("a proposed change carries only the fields of the member that it sets", async () => {
  const { changes, clock, proposed } = fixture(withLearner);
  const { peerUrls } = newVoter;
  await changes.add(newVoter);
  await changes.addLearner(memberOf(5n, { isLearner: true }));
  await changes.update(2n, peerUrls);
  await changes.promote(4n);

  const id = computeMemberId(peerUrls, { token: "", unixSeconds: clock.wallMs() / 1000 });
  const promoted = memberOf(4n, { ...unstarted, peerUrls: [] });
  assert.deepEqual(
    proposed.map(({ type, nodeId, context }) => [type, nodeId, context]),
    [
      [ConfChangeType.addNode, id, encodeMember(memberOf(id, { ...unstarted, peerUrls }))],
      [ConfChangeType.addLearnerNode, 5n, encodeLearnerAddition(memberOf(5n, { isLearner: true }), 1)],
      [ConfChangeType.updateNode, 2n, encodeMember(memberOf(2n, { ...unstarted, peerUrls }))],
      [ConfChangeType.addNode, 4n, encodeConfigChangeContext({ member: promoted, isPromote: true })],
    ],
  );
});

test("one peer URL that no peer could connect to makes the whole list invalid", async () => {
  const { changes } = fixture(three);
  const peerUrls = ["http://new:2380", "http://new:99999"];
  const outcomes = [await changes.add({ peerUrls, isLearner: false }), await changes.update(2n, peerUrls)];
  assert.deepEqual(outcomes.map(codeOf), ["memberBadUrls", "memberBadUrls"]);
});

test("the removal of an unknown member is proposed, so that applying it reports the error", async () => {
  assert.equal(codeOf(await fixture(three).changes.remove(9n)), "ok");
});

test("a cluster with one voter may add a second, although no peer is connected", async () => {
  assert.equal(codeOf(await fixture([memberOf(1n)]).changes.add(newVoter)), "ok");
});
