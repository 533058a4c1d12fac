/** Tests the operations of `etcdctl downgrade` in a complete cluster on fakes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BareCluster } from "../testing/bare-cluster.ts";

test("a downgrade needs a valid target and cannot be enabled twice, and it lowers the cluster version until it is cancelled", async () => {
  const cluster = await BareCluster.start(3);
  await cluster.until(() => cluster.leader !== undefined);
  const { downgrades } = cluster.hosts.find((host) => host !== cluster.leader)!.member!.cluster;
  const refusalOf = async (call: Promise<Error | undefined>) => (await cluster.finish(call))?.message;
  const versions = () => cluster.hosts.map(({ member }) => member!.membership.clusterVersion);
  const areAll = (version: string) => () => versions().every((one) => one === version);
  await cluster.until(areAll("3.7.0"));

  for (const version of ["", "3", "v3.6", "3.6.x", "3.6.0.1"])
    assert.equal(await refusalOf(downgrades.validate(version)), "etcdserver: wrong downgrade target version format");
  for (const version of ["3.5", "3.7.0", "3.8", "2.6.0"])
    assert.equal(await refusalOf(downgrades.enable(version)), "etcdserver: invalid downgrade target version");
  for (const version of ["3.6", "3.6.0", "3.6.5"])
    assert.equal(await refusalOf(downgrades.validate(version)), undefined);
  assert.equal(await refusalOf(downgrades.cancel()), undefined, "as etcd, which only logs that there is none");

  assert.equal(await refusalOf(downgrades.enable("3.6")), undefined);
  const inProcess = "etcdserver: cluster has a downgrade job in progress";
  assert.equal(await refusalOf(downgrades.enable("3.6")), inProcess);
  await cluster.until(areAll("3.6.0"));
  for (const { member } of cluster.hosts)
    assert.deepEqual(member!.membership.downgrade, { enabled: true, targetVersion: "3.6.0" });

  assert.equal(await refusalOf(downgrades.cancel()), undefined);
  await cluster.until(areAll("3.7.0"));
});
