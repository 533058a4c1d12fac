/**
 * Writes through kube-apiserver during leader kills and a rolling restart. Writes are not retried, and none may fail.
 */
import assert from "node:assert/strict";
import { type CheckContext, type ClusterMember, ProcessCluster } from "../../harness/index.ts";
import { ApiServer } from "./api-server.ts";
import { ConfigMapLoad } from "./config-map-load.ts";
import { prepareMutualTls } from "./mutual-tls.ts";

/** Kills the leader repeatedly while kube-apiserver writes to the two followers. Returns a summary. */
export async function killLeaders(context: CheckContext, kills: number): Promise<string> {
  const cluster = await startCluster(context);
  const victim = cluster.members[0]!;
  const load = await startLoad(context, cluster.members.slice(1));

  for (let kill = 1; kill <= kills; kill++) {
    await cluster.lead(victim);
    await load.expectProgress();
    await victim.process!.kill("SIGKILL");
    await load.expectProgress();
    await cluster.run(victim);
    context.print(`kill ${kill} of ${kills}: ${load.failed} failed writes`);
  }
  return expectNoFailure(load);
}

/** Restarts each member with SIGTERM while kube-apiserver writes to all three. Returns a summary. */
export async function restartMembers(context: CheckContext): Promise<string> {
  const cluster = await startCluster(context);
  const load = await startLoad(context, cluster.members);

  for (const member of cluster.members) {
    assert.equal((await member.process!.stop()).code, 0, `${member.name} did not shut down gracefully`);
    await cluster.run(member);
    await load.expectProgress();
  }
  return expectNoFailure(load);
}

async function startCluster({ dir, defer }: CheckContext): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start(3, await prepareMutualTls(dir, "kube-apiserver"));
  defer(() => cluster.stop());
  return cluster;
}

async function startLoad({ dir, defer }: CheckContext, members: readonly ClusterMember[]): Promise<ConfigMapLoad> {
  const apiServer = new ApiServer(dir);
  defer(() => apiServer.stop());
  await apiServer.start(members.map(({ clientUrl }) => clientUrl));

  const load = new ConfigMapLoad(apiServer);
  defer(() => load.stop());
  await load.expectProgress();
  return load;
}

/** Stops the load, and throws if a write has failed or is lost. Returns a summary. */
export async function expectNoFailure(load: ConfigMapLoad): Promise<string> {
  await load.stop();
  await load.expectNothingLost();
  assert.equal(load.failed, 0, `${load.failed} writes failed`);
  return `${load.acknowledged} writes, none failed or lost`;
}
