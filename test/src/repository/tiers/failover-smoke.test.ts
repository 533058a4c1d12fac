/** Tests one failover of three real server processes. Needs only Node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { ProcessCluster } from "../../harness/index.ts";

test("three members keep their data and accept writes after the leader is killed, and the old leader catches up on restart", async (t) => {
  const cluster = await ProcessCluster.start(3);
  t.after(() => cluster.stop());
  using client = new EtcdClient({ endpoints: cluster.endpoints.split(",") });
  await client.put("before", "1");

  const killed = await cluster.leader();
  await killed.process?.kill("SIGKILL");

  assert.notEqual(await cluster.leader(), killed);
  assert.equal((await client.get("before"))?.value, "1");
  await client.put("after", "2");

  await cluster.run(killed);
  await cluster.agree();

  const { kvs } = await killed.client.call("KV.Range", { key: Buffer.from("after"), serializable: true });
  assert.equal(String(kvs[0].value), "2");
});
