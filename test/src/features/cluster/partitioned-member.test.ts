/**
 * Tests that a partitioned member sends unmodified gRPC clients elsewhere, and still waits if they have nowhere to go.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { EtcdClient, eventually, goEtcdctl, ProcessCluster, runProgram, skipWithout } from "../../harness/index.ts";
import { openArena } from "../../resilience/chaos/index.ts";

const arena = openArena("simulated");
let cluster: ProcessCluster;

before(async () => {
  cluster = await ProcessCluster.start(3, { place: (name) => arena.place(name) });
  await cluster.lead(cluster.member("m2"));
  for (const peer of ["m2", "m3"]) {
    arena.cut("m1", peer);
    arena.cut(peer, "m1");
  }

  // The member ends a stream that requires a leader at the moment at which it starts to refuse.
  const stream = cluster.member("m1").client.stream("Watch.Watch", { hasleader: "true" });
  await once(stream.resume(), "error", { signal: AbortSignal.timeout(30_000) });
});
after(() => cluster.stop());

async function versionOf(key: string): Promise<number> {
  const { kvs } = await cluster.member("m2").client.call("KV.Range", { key: Buffer.from(key) });
  return Number(kvs[0]?.version ?? 0);
}

test("grpc-js with round robin retries each refused write at another member", async (t) => {
  const client = new EtcdClient(`ipv4:${cluster.endpoints}`);
  t.after(() => client.close());

  const memberIds = new Set<string>();
  await eventually("the client is connected to every member", async () => {
    memberIds.add((await client.call("Maintenance.Status", {})).header.memberId);
    return memberIds.size === 3 || undefined;
  });

  for (let count = 0; count < 9; count++)
    await client.call("KV.Put", { key: Buffer.from("js"), value: Buffer.from(String(count)) }, 5_000);
  assert.equal(await versionOf("js"), 9);
});

test("Go's etcdctl with all endpoints writes and reads", { skip: skipWithout("etcdctl") }, async () => {
  const ctl = goEtcdctl.at(cluster.endpoints);

  for (let count = 0; count < 9; count++) {
    assert.equal((await ctl.run("put", "go", "value")).stdout, "OK\n");
    assert.equal((await ctl.run("get", "go")).stdout, "go\nvalue\n");
  }
  assert.equal(await versionOf("go"), 9);
});

test("clients with one endpoint wait for the partition to heal", { skip: skipWithout("etcdctl") }, async () => {
  const { client, endpoint, clientUrl } = cluster.member("m1");
  const js = client.call("KV.Put", { key: Buffer.from("lone js") }, 30_000);
  const go = runProgram("etcdctl", ["--endpoints", endpoint, "--command-timeout", "20s", "put", "lone go", "value"]);

  await eventually("the member has accepted both writes", async () => {
    const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
    return /^etcd_server_proposals_pending 2$/m.test(metrics) || undefined;
  });
  arena.heal();

  await js;
  assert.equal((await go).stdout, "OK\n");
  assert.deepEqual([await versionOf("lone js"), await versionOf("lone go")], [1, 1]);
});
