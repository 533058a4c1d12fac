/** Upgrades of data directories that an earlier release has left in the middle of a recovery. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { bin, type ClusterMember, eventually, ProcessCluster, type Resources, runProgram } from "../harness/index.ts";
import type { Release } from "./releases.ts";
import { lastCommit } from "./releases.ts";

const waitMsMax = 120_000;

/**
 * Checks a release's request for a recovery, its members that wait with later writes, and its stored decision on one.
 */
export async function checkWaitingUpgrade(release: Release, { dir, defer }: Resources): Promise<string> {
  const old = { binary: join(release.root, "bin/etcd") };
  const cluster = await ProcessCluster.start(3, { ...old, parentDir: dir });
  defer(() => cluster.stop());
  const [first, second, survivor] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];

  await put(survivor, "kept");
  await survivor.process!.stop();
  await put(first, "given up");
  await Promise.all([first, second].map(({ process }) => process!.kill("SIGKILL")));

  const oldTool = join(release.root, "bin/etcdutl");
  await runTool(oldTool, survivor, "recover-quorum");
  // Only the last release may run beside this one.
  await cluster.run(survivor, "new", release.commit === lastCommit ? upgrade() : {});
  for (const member of [first, second]) await cluster.spawn(member);
  for (const member of [first, second]) await waitsAs(member, "generation");
  await runTool(oldTool, second, "rejoin");

  await Promise.all(cluster.members.map(({ process }) => process!.kill("SIGKILL")));
  for (const member of cluster.members) await cluster.spawn(member, "new", upgrade());
  await waitsAs(first, "generation");
  await eventually("it lists both histories", () => listsHistories(first, 2), waitMsMax);
  await runTool(bin("etcdutl"), first, "recover", "--keep=cluster");

  for (const member of [first, second]) await expectKeys(member, ["kept"]);
  return "a request and a decision were carried out, and a waiting member went on waiting";
}

/** Checks a pair that waits because a recovery on a copy has fenced its witness, and that recovered cluster. */
export async function checkFencedUpgrade(release: Release, { dir, defer }: Resources): Promise<string> {
  const old = { binary: join(release.root, "bin/etcd"), parentDir: dir };
  const cluster = await ProcessCluster.start(2, { ...old, flags: ["--witness-url", `file://${dir}`] });
  defer(() => cluster.stop());
  const { members } = cluster;
  await put(members[0]!, "kept");
  await eventually("the witness is ready", () => isWitnessReady(members[0]!), waitMsMax);
  await Promise.all(members.map(({ process }) => process!.kill("SIGKILL")));

  const recovered = await ProcessCluster.plan(1, old);
  defer(() => recovered.stop());
  const copy = recovered.members[0]!;
  cpSync(members[0]!.dataDir, copy.dataDir, { recursive: true });
  await recovered.run(copy, "new", { flags: ["--force-new-cluster"] });
  await put(copy, "given up");
  await copy.process!.stop();

  for (const member of members) await cluster.spawn(member);
  for (const member of members) await waitsAs(member, "fenced");
  for (const member of members) await restartUpgraded(cluster, member);
  for (const member of members) await waitsAs(member, "fenced");

  for (const member of members) await runTool(bin("etcdutl"), member, "recover", "--keep=this");
  await put(members[0]!, "later");
  for (const member of members) await expectKeys(member, ["kept", "later"]);

  await recovered.spawn(copy, "new", upgrade());
  await waitsAs(copy, "abandoned");
  return "the fence held until the choice, which then stopped the recovered cluster";
}

function upgrade() {
  return { binary: bin("etcd") };
}

async function restartUpgraded(cluster: ProcessCluster, member: ClusterMember): Promise<void> {
  await member.process!.kill("SIGKILL");
  await cluster.spawn(member, "new", upgrade());
}

async function runTool(tool: string, { dataDir }: ClusterMember, ...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram(tool, [...words, "--data-dir", dataDir], { timeout: waitMsMax });
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

async function listsHistories(member: ClusterMember, count: number): Promise<true | undefined> {
  const listing = await runTool(bin("etcdutl"), member, "recover");
  return listing.match(/^ {2}on .*: revision/gm)?.length === count || undefined;
}

async function isWitnessReady({ endpoint }: ClusterMember): Promise<true | undefined> {
  return (await runProgram(bin("etcdctl"), ["--endpoints", endpoint, "witness", "status"])).code === 0 || undefined;
}

async function waitsAs({ name, clientUrl }: ClusterMember, code: string): Promise<void> {
  const isWaiting = async () => (await (await fetch(`${clientUrl}/readyz`)).text()).includes(`"code":"${code}"`);
  await eventually(`${name} waits as ${code}`, async () => (await isWaiting()) || undefined, waitMsMax);
}

async function put({ client }: ClusterMember, key: string): Promise<void> {
  await eventually(`"${key}" is written`, () => client.call("KV.Put", { key: Buffer.from(key) }, 5_000), waitMsMax);
}

async function expectKeys({ name, client }: ClusterMember, expected: readonly string[]): Promise<void> {
  const all = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) };
  const { kvs } = await eventually(`${name} serves`, () => client.call("KV.Range", all, 5_000), waitMsMax);
  assert.deepEqual(
    kvs.map(({ key }: { key: Uint8Array }) => Buffer.from(key).toString()),
    expected,
  );
}
