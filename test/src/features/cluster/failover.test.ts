/** Tests that writes survive failovers and restarts in a cluster of three real processes. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { CountedWriters, eventually, ProcessCluster, type WriteCounts, writeThrough } from "../../harness/index.ts";

let cluster: ProcessCluster;
before(async () => {
  cluster = await ProcessCluster.start(3, { flags: ["--enable-v2"] });
});
after(() => cluster.stop());

function assertExactlyOnce({ errors, appliedTwice, lost }: WriteCounts): void {
  assert.deepEqual({ errors, appliedTwice, lost }, { errors: [], appliedTwice: 0, lost: 0 });
}

for (const signal of ["SIGKILL", "SIGSTOP"] as const) {
  test(`writes on the followers succeed exactly once when the leader gets ${signal}`, async () => {
    assertExactlyOnce(await writeThrough(cluster, { victim: await cluster.leader(), signal }));
  });
}

test("a gRPC, JSON or v2 write is never applied if its client cancels it while waiting for a failover", async (t) => {
  const leader = await cluster.leader();
  const { client, clientUrl } = cluster.members.find((member) => member !== leader)!;
  await eventually("the client is connected", () => client.call("Maintenance.Status", {}));
  const putOnEveryApi = async (key: string, timeoutMs: number) => {
    const signal = AbortSignal.timeout(timeoutMs);
    const results = await Promise.allSettled([
      client.call("KV.Put", { key: Buffer.from(key) }, timeoutMs),
      fetch(`${clientUrl}/v3/kv/put`, { method: "POST", body: JSON.stringify({ key: btoa(key) }), signal }),
      fetch(`${clientUrl}/v2/keys/${key}?value=v`, { method: "PUT", signal }),
    ]);
    return results.filter(({ status }) => status === "fulfilled").length;
  };
  const appliedCountOf = async (key: string) => {
    const { kvs } = await client.call("KV.Range", { key: Buffer.from(key) });
    const { ok } = await fetch(`${clientUrl}/v2/keys/${key}`);
    return Number(kvs[0]?.version ?? 0) + Number(ok);
  };
  await putOnEveryApi("warm-up", 10_000);

  // The other follower is frozen too until the writes are canceled, so that no election can come first.
  const third = cluster.members.find((member) => member !== leader && member.client !== client)!;
  for (const member of [leader, third]) void member.process!.kill("SIGSTOP");
  t.after(() => void leader.process!.kill("SIGCONT"));
  const abandoned = putOnEveryApi("abandoned", 200).finally(() => void third.process!.kill("SIGCONT"));
  assert.deepEqual(await Promise.all([abandoned, putOnEveryApi("awaited", 10_000)]), [0, 3]);

  assert.equal(await appliedCountOf("awaited"), 3);
  assert.equal(await appliedCountOf("abandoned"), 0);
});

test("during a rolling restart, no request fails for a client that has all endpoints, even with requireLeader", async (t) => {
  const urls = cluster.members.map(({ clientUrl }) => clientUrl);
  const clients = urls.map((_, at) => new EtcdClient({ endpoints: [...urls.slice(at), ...urls.slice(0, at)] }));
  const writers = new CountedWriters(
    clients.flatMap((client) => [
      (key: string) => client.put(key, ""),
      (key: string) => client.put(key, "", { requireLeader: true }),
      (key: string) => client.put(key, "").then(() => client.get(key, { requireLeader: true })),
    ]),
  );
  t.after(async () => {
    await writers.stop();
    for (const client of clients) client.close();
  });

  for (const member of cluster.members) {
    await writers.expectProgress();
    await member.process!.stop();
    await cluster.run(member);
  }
  assertExactlyOnce(await writers.count(cluster.members[0]!.client));
});
