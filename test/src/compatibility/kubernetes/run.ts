/**
 * Tests a Kubernetes control plane with an upgrade and a corrupt store. Three members of the latest release, with
 * mutual TLS and authentication, serve a real kube-apiserver under load. They are upgraded one at a time; on the way
 * one member's store is corrupted and rebuilt from its peers. No acknowledged write may be lost, and the hashes must be
 * equal. `failover.ts` and `behind-proxy.ts` have the other checks.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  type CheckContext,
  type ClusterMember,
  defineSuite,
  eventually,
  kubeApiServer,
  ProcessCluster,
  SeededRandom,
  sendAuthSetup,
} from "../../harness/index.ts";
import { buildRelease, releasedCommits, workingTree } from "../../upgrade/index.ts";
import { ApiServer } from "./api-server.ts";
import { compareLists, failBehindProxy } from "./behind-proxy.ts";
import { ConfigMapLoad } from "./config-map-load.ts";
import { killLeaders, restartMembers } from "./failover.ts";
import { type Etcdctl, etcdctlAsRoot, prepareMutualTls } from "./mutual-tls.ts";

const runFile = promisify(execFile);
const pageBytes = 4096;

/**
 * Runs the scenarios, and returns the exit code. `--seed N` chooses the corrupted bytes, and `--kills N` the number of
 * kills and of freezes.
 */
export const main = defineSuite({
  name: "kubernetes",
  options: { seed: 1, kills: 10 },
  checks: ({ options }) => [
    {
      name: "rolling upgrade and rebuild",
      needs: [kubeApiServer],
      timeoutMs: 20 * 60_000,
      run: (context) => upgradeUnderLoad(context, new SeededRandom(options.seed)),
    },
    {
      name: "failover by leader kills",
      needs: [kubeApiServer],
      timeoutMs: 20 * 60_000,
      run: (context) => killLeaders(context, options.kills),
    },
    { name: "failover by rolling restart", needs: [kubeApiServer], timeoutMs: 20 * 60_000, run: restartMembers },
    {
      name: "proxy through kills and freezes",
      needs: [kubeApiServer],
      timeoutMs: 30 * 60_000,
      run: (context) => failBehindProxy(context, options.kills),
    },
    { name: "proxy and the latency of lists", needs: [kubeApiServer], timeoutMs: 20 * 60_000, run: compareLists },
  ],
});

async function upgradeUnderLoad({ dir, defer, print }: CheckContext, random: SeededRandom): Promise<string> {
  const release = await buildRelease(releasedCommits.at(-1)!);
  const cluster = await ProcessCluster.plan(3, await prepareMutualTls(dir, "kube-apiserver"));
  const etcdctl = etcdctlAsRoot(dir);
  defer(() => cluster.stop());
  await cluster.runAll({ binary: join(release.root, "bin/etcd") });
  // kube-apiserver needs the role root to compact.
  await sendAuthSetup(cluster.member("m1").client, [{ name: "root" }, { name: "kube-apiserver" }]);

  const apiServer = new ApiServer(dir);
  await apiServer.start(cluster.members.map(({ clientUrl }) => clientUrl));
  const load = new ConfigMapLoad(apiServer);
  defer(() => load.stop());
  defer(() => apiServer.stop());
  await load.expectProgress();
  print(`kube-apiserver writes to three members of ${release.commit}`);

  for (const [index, member] of cluster.members.entries()) {
    assert.equal((await member.process!.stop()).code, 0, `${member.name} did not shut down gracefully`);
    await cluster.run(member);
    await load.expectProgress();
    print(`${member.name} is upgraded`);

    if (index !== 1) continue;
    await corruptAndRebuild(cluster, { member, random });
    await load.expectProgress();
    print(`${member.name} refused its corrupt store, and is rebuilt from its peers`);
  }

  await load.stop();
  await apiServer.waitUntilReady();
  const hash = await compareMembers(cluster, { etcdctl, names: await load.expectNothingLost() });
  return `${load.acknowledged} acknowledged writes, none lost; ${load.failed} failed; hash ${hash} on all members`;
}

async function corruptAndRebuild(
  cluster: ProcessCluster,
  { member, random }: { readonly member: ClusterMember; readonly random: SeededRandom },
): Promise<void> {
  await member.process!.stop();
  const store = join(member.dataDir, "member/store");
  const files = readdirSync(store, { recursive: true, encoding: "utf8" }).map((name) => join(store, name));
  const [file = ""] = files.sort((left, right) => statSync(right).size - statSync(left).size);
  // Flip one byte in every page of the file's second half, because a single flipped byte might land in free space.
  const content = readFileSync(file);
  for (let page = Math.floor(content.length / pageBytes / 2); (page + 1) * pageBytes <= content.length; page++)
    content[page * pageBytes + random.below(pageBytes)]! ^= 0xff;
  writeFileSync(file, content);

  const corrupt = await cluster.spawn(member);
  await eventually(`${member.name} exits on its corrupt store`, async () => !corrupt.alive || undefined, 60_000);
  assert.deepEqual(await corrupt.exited, { code: 1, signal: null });
  for (const expected of [file, "etcdutl rebuild"])
    assert.ok(corrupt.output.includes(expected), `the error does not name ${expected}`);

  await runFile(join(workingTree, "bin/etcdutl"), ["rebuild", "--data-dir", member.dataDir]);
  await cluster.run(member);
}

/** Throws unless every member holds exactly these ConfigMaps, has no alarm, and has the same hash; returns the hash. */
async function compareMembers(
  cluster: ProcessCluster,
  { etcdctl, names }: { readonly etcdctl: Etcdctl; readonly names: readonly string[] },
): Promise<number> {
  const prefix = "/registry/configmaps/default/";
  for (const member of cluster.members) {
    const keys = (await etcdctl(member, ["get", "--prefix", "--keys-only", prefix])).split("\n").filter(Boolean);
    assert.deepEqual(keys, names.map((name) => prefix + name).sort(), `${member.name} holds other ConfigMaps`);
    assert.equal(await etcdctl(member, ["alarm", "list"]), "");
  }
  // kube-apiserver keeps writing and compacting, so take all hashes at one revision, and retry if a compaction happens
  // between them.
  return eventually("all members have the same hash", async () => {
    const { header } = JSON.parse(await etcdctl(cluster.members[0]!, ["get", "none", "-w", "json"]));
    const args = ["endpoint", "hashkv", "--rev", String(header.revision), "-w", "json"];
    const outputs = await Promise.all(cluster.members.map((member) => etcdctl(member, args)));
    const hashes = outputs.map((output): number => JSON.parse(output)[0].HashKV.hash);
    assert.equal(new Set(hashes).size, 1, `the hashes are ${hashes.join(", ")}`);
    return hashes[0];
  });
}
