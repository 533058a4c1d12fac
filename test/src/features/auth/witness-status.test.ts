/** Tests `etcdctl witness status` with a password, on a member that has lost its quorum. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import { diagnosticLogin } from "@etcd-ts/server";
import { bin, type ClusterMember, etcdctl, ProcessCluster, runProgram } from "../../harness/index.ts";

test("without a quorum, root can read the witness's status with a password, but cannot change the witness", async (t) => {
  const cluster = await ProcessCluster.plan(2, { flags: ["--bcrypt-cost=4"] });
  t.after(() => cluster.stop());
  await cluster.runAll();

  const [lost, survivor] = cluster.members as [ClusterMember, ClusterMember];
  const ctl = etcdctl.at(`${lost.endpoint},${survivor.endpoint}`);
  for (const command of ["user add root:secret", "user add tenant:t", "user grant-role root root", "auth enable"])
    assert.equal((await ctl.run(command)).code, 0);

  const client = new EtcdClient({ endpoints: [survivor.endpoint] });
  t.after(() => client.close());
  const login = { name: "root", password: "secret" };

  // A linearizable read makes sure that the survivor has applied `auth enable`.
  await runProgram(bin("etcdctl"), [`--endpoints=${survivor.endpoint}`, "--user=root:secret", "get", "key"]);
  await lost.process!.kill();

  const [root, tenant, wrong, { token }] = await Promise.all([
    ctl.run("--user=root:secret witness status"),
    ctl.run("--user=tenant:t witness status"),
    ctl.run("--user=root:wrong witness status"),
    client.call(services.Auth.Authenticate, login, { metadata: { [diagnosticLogin.key]: "true" } }),
  ]);
  assert.equal(root.stdout, "state: none\n");
  assert.match(tenant.stderr, /permission denied/);
  assert.match(wrong.stderr, /authentication failed/);

  const options = { metadata: { token }, timeoutMs: 2_000 };
  const isUncovered = (error: Error) => /no leader/.test(`${error.message} ${String(error.cause)}`);
  await Promise.all([
    assert.rejects(client.call(services.Witness.Set, { url: `file://${cluster.dir}` }, options), isUncovered),
    assert.rejects(client.call(services.Witness.Remove, {}, options), isUncovered),
    assert.rejects(client.call(services.Witness.Forget, { folder: "etcd-witness-1" }, options), isUncovered),
  ]);
});
