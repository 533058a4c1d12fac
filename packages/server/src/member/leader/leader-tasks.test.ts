// Tests which expiry tasks a member runs, depending on its role, its services and its peers' releases.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantRequest, Request } from "@etcd-ts/proto";
import type { PeerRelease } from "../../ports/index.ts";
import type { ReadDone } from "../requests/read-queue.ts";
import { BareHost } from "../testing/index.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { V2Expiry } from "./v2-expiry.ts";

async function leaderWithLease(ttl: number) {
  const host = new BareHost();
  const member = await host.start({ leaseCheckpointMs: 1000 });
  const grant = LeaseGrantRequest.encode(LeaseGrantRequest.create({ id: 7n, ttl }));
  await host.done((done) => member.propose("leaseGrant", grant, (error) => done(error)));

  const pass = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) await host.pass(100);
  };
  return { host, member, pass };
}

function override(target: object, key: string, value: unknown): void {
  Object.defineProperty(target, key, { value, configurable: true });
}

for (const [key, value, event] of [
  ["isReadOnly", true, "readOnlyChanged"],
  ["writePause", "paused", "writePauseChanged"],
] as const) {
  test(`a leader expires no lease while ${key} is set, and does so again afterwards`, async () => {
    const { member, pass } = await leaderWithLease(2);

    override(member.local.services, key, value);
    member.events[event].emit();
    await pass(3000);
    assert.deepEqual([member.lessor.size, member.lessor.keepAlive(7n).outcome], [1, "notLeader"]);

    override(member.local.services, key, undefined);
    member.events[event].emit();
    await pass(4000);
    assert.equal(member.lessor.size, 0);
  });
}

test("a leader checkpoints leases only while every peer is known to run this implementation", async (t) => {
  const ours = { version: "3.7.1", isOurs: true };
  const cases: [PeerRelease | undefined, boolean][] = [
    [ours, true],
    [{ ...ours, isOurs: false }, false],
    [undefined, false],
  ];

  for (const [release, expected] of cases) {
    const { member, pass } = await leaderWithLease(60);
    const checkpoint = t.mock.method(member.lessor, "checkpoint");
    override(member.membership, "members", [...member.membership.members, memberOf(2n)]);
    t.mock.method(member.network, "releaseOf", (id: bigint) => (id === 2n ? release : undefined));
    await pass(2500);
    assert.equal(checkpoint.mock.callCount() > 0, expected);
  }
});

test("a leader expires v2 keys through the log", async () => {
  const { host, member, pass } = await leaderWithLease(60);
  const expiration = BigInt(host.clock.wallMs() + 1000) * 1_000_000n;
  await host.done((done) => member.proposeV2(Request.create({ method: "PUT", path: "/1/a", expiration }), done));
  assert.equal(member.v2.hasTtlKeys, true);

  await pass(2000);
  assert.equal(member.v2.hasTtlKeys, false);
});

test("a follower expires v2 keys only under a leader that has no v2 store", async (t) => {
  const member = await new BareHost().start();
  const lead = t.mock.method(V2Expiry.prototype, "lead", () => {});
  override(member.leader, "isSelf", false);

  const counts = [undefined, "3.5.0", "3.6.0"].map((version) => {
    override(member.network, "releaseOf", () => version && { version, isOurs: false });
    member.events.leaderChanged.emit();
    member.events.readOnlyChanged.emit();
    return lead.mock.callCount();
  });
  assert.deepEqual(counts, [0, 0, 1]);
});

test("a leader withdraws its checkpoints if any peer runs Go etcd, but not while a release is only unknown", async (t) => {
  const { member, pass } = await leaderWithLease(60);
  await pass(2500);
  override(member.membership, "members", [...member.membership.members, memberOf(2n), memberOf(3n)]);

  const checkpointsWith = async (third: PeerRelease | undefined) => {
    t.mock.method(member.network, "releaseOf", (id: bigint) => (id === 3n ? third : undefined));
    await pass(1000);
    return member.lessor.withdrawals(9).length;
  };
  assert.deepEqual(
    [await checkpointsWith(undefined), await checkpointsWith({ version: "3.7.1", isOurs: false })],
    [1, 0],
  );
});

test("a member renews no lease after it has lost its leadership, or while its quorum check fails", async (t) => {
  const { member, pass } = await leaderWithLease(60);
  const renewalAfter = async (isSelf: boolean) => {
    override(member.leader, "isSelf", isSelf);
    member.events.leaderChanged.emit();
    await pass(100);
    return member.lessor.keepAlive(7n).outcome;
  };
  assert.deepEqual([await renewalAfter(false), await renewalAfter(true)], ["notLeader", "renewed"]);

  const read = t.mock.method(member.requests, "linearizableRead", (done: ReadDone) => done(new Error("timeout")));
  assert.equal(await renewalAfter(true), "notLeader");

  // The read succeeds, but through the next leader.
  read.mock.mockImplementation((done: ReadDone) => {
    override(member.leader, "isSelf", false);
    done(undefined);
  });
  assert.equal(await renewalAfter(true), "notLeader");
});
