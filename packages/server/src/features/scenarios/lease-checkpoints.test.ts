/** Tests that a lease checkpoint never shortens an acknowledged renewal, with whole members on fakes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantRequest } from "@etcd-ts/proto";
import { FakeCluster, FakeJournalCluster } from "../testing/index.ts";

const id = 7n;
const ttl = 8;
const options = { leaseCheckpointMs: 5_000 };

/** Starts a single member, and grants a lease that gets one checkpoint before it expires. */
async function fixture(cluster: FakeCluster) {
  const host = cluster.add("a");
  const member = await cluster.run(host);
  await cluster.finish(member.published());
  const grant = LeaseGrantRequest.encode({ id, ttl });
  await cluster.finish(new Promise((done) => member.propose("leaseGrant", grant, done)));

  /** Renews the lease, and kills the member in the turn of the response. Returns the lease's TTL after a restart. */
  const renewAndRestart = async () => {
    const renewal = member.cluster.leases.renew(id).then((renewed) => cluster.kill(host).then(() => renewed));
    assert.equal(await cluster.finish(renewal), ttl);

    const restarted = await cluster.run(host);
    await cluster.finish(restarted.published());
    const lease = await cluster.finish(restarted.cluster.leases.timeToLive(id, { keys: false }));
    return lease instanceof Error ? assert.fail(lease) : (lease?.ttl ?? -1);
  };
  return { member, renewAndRestart };
}

for (const Cluster of [FakeCluster, FakeJournalCluster]) {
  test(`a renewal after a checkpoint survives a crash (${Cluster.name})`, async () => {
    const cluster = new Cluster(options);
    const { member, renewAndRestart } = await fixture(cluster);
    await cluster.until(() => member.state.lessor.withdrawals(1).length > 0);
    for (let step = 0; step < 30; step++) await cluster.pass(10);

    assert.ok((await renewAndRestart()) >= ttl - 1);
  });

  test(`a renewal withdraws a checkpoint that is proposed but not committed (${Cluster.name})`, async (t) => {
    const cluster = new Cluster(options);
    const { member } = await fixture(cluster);
    const { requests, state } = member;

    // Delay the leader's proposals, in order, as a slow quorum does.
    const delayed: Parameters<typeof requests.proposeWhileLeading>[] = [];
    const slow = t.mock.method(requests, "proposeWhileLeading", (...call: (typeof delayed)[0]) => delayed.push(call));
    await cluster.until(() => delayed.some(([field]) => field === "leaseCheckpoint"));
    const renewal = member.cluster.leases.renew(id);
    for (let step = 0; step < 10; step++) await cluster.pass(10);
    slow.mock.restore();
    for (const call of delayed) requests.proposeWhileLeading(...call);

    assert.equal(await cluster.finish(renewal), ttl);
    for (let step = 0; step < 10; step++) await cluster.pass(10);
    assert.deepEqual(state.lessor.withdrawals(1), []);
  });
}
