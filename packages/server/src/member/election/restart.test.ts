import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { BareCluster } from "../testing/bare-cluster.ts";

const put = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1), value: Uint8Array.of(1) }));

test("three killed members accept writes within a fifth of an election timeout of their restart", async () => {
  const cluster = await BareCluster.start(3, { initialElectionTickAdvance: true });
  for (let round = 0; round < 5; round++) {
    for (const host of cluster.hosts) await cluster.kill(host);
    await cluster.pass(1_000);
    const startedMs = cluster.clock.nowMs();
    await Promise.all(cluster.hosts.map((host) => cluster.run(host)));
    await cluster.until(() => cluster.leader !== undefined);
    const { member } = cluster.leader!;
    const error = await cluster.finish(new Promise((done) => member!.propose("put", put, done)));
    assert.equal(error, undefined);
    const tookMs = cluster.clock.nowMs() - startedMs;
    assert.ok(tookMs <= 200, `it took ${tookMs} ms`);
  }
});

test("a member that restarts repeatedly does not depose a working leader", async () => {
  const cluster = await BareCluster.start(3, { initialElectionTickAdvance: true });
  await cluster.until(() => cluster.leader !== undefined);
  const leader = cluster.leader!;
  const { term } = leader.member!;
  const followers = cluster.hosts.filter((host) => host !== leader);
  for (let round = 0; round < 6; round++) {
    const follower = followers[round % 2]!;
    await cluster.kill(follower);
    await cluster.pass(50 * round);
    await cluster.run(follower);
    await cluster.pass(2_000);
    assert.deepEqual([cluster.leader, leader.member!.term, follower.member!.term], [leader, term, term]);
  }
});
