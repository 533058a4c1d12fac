/**
 * A Kubernetes control plane through an upgrade and a corrupt store. Three members of the latest release, with mutual TLS and
 * authentication, serve a real kube-apiserver under load. They are upgraded one at a time; on the way one member's store is corrupted and
 * rebuilt from its peers. No acknowledged write may be lost, and the hashes must be equal.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  type ClusterMember,
  eventually,
  numberOption,
  ProcessCluster,
  parseOptions,
  SeededRandom,
} from "../harness/index.ts";
import { buildRelease, releasedCommits, workingTree } from "../upgrade/index.ts";
import { ApiServer } from "./api-server.ts";
import { ConfigMapLoad } from "./config-map-load.ts";
import { type Etcdctl, etcdctlAsRoot, prepareMutualTls } from "./mutual-tls.ts";

const runFile = promisify(execFile);
const pageBytes = 4096;

/** Runs the scenario and prints its steps; returns the exit code. `--seed N` chooses the corrupted bytes. */
export async function main(args: readonly string[]): Promise<number> {
  const random = new SeededRandom(numberOption(parseOptions(args, ["seed"]), "seed", 1));
  const release = await buildRelease(releasedCommits.at(-1)!);
  const dir = mkdtempSync(join(tmpdir(), "etcd-kubernetes-"));
  const cluster = await ProcessCluster.plan(3, await prepareMutualTls(dir, "kube-apiserver"));
  const etcdctl = etcdctlAsRoot(dir);
  const apiServer = new ApiServer(dir);
  let load: ConfigMapLoad | undefined;
  try {
    await cluster.runAll({ binary: join(release.root, "bin/etcd") });
    await enableAuth(cluster.member("m1"), etcdctl);
    await apiServer.start(cluster.members.map(({ clientUrl }) => clientUrl));
    load = new ConfigMapLoad(apiServer);
    await load.expectProgress();
    console.log(`kube-apiserver writes to three members of ${release.commit}`);
    for (const [index, member] of cluster.members.entries()) {
      assert.equal((await member.process!.stop()).code, 0, `${member.name} did not shut down gracefully`);
      await cluster.run(member);
      await load.expectProgress();
      console.log(`${member.name} is upgraded`);
      if (index !== 1) continue;
      await corruptAndRebuild(cluster, { member, random });
      await load.expectProgress();
    }
    await load.stop();
    await apiServer.waitUntilReady();
    const hash = await compareMembers(cluster, { etcdctl, names: await load.expectNothingLost() });
    console.log(
      `ok: ${load.acknowledged} acknowledged writes, none lost; ${load.failed} failed; hash ${hash} on all members`,
    );
    return 0;
  } catch (error) {
    console.error(cluster.logs);
    console.error(error);
    return 1;
  } finally {
    await apiServer.stop();
    await load?.stop();
    await cluster.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Both users log in by the common name of their certificate. kube-apiserver compacts, which takes the role root. */
async function enableAuth(member: ClusterMember, etcdctl: Etcdctl): Promise<void> {
  await etcdctl(member, ["role", "add", "root"]);
  for (const user of ["root", "kube-apiserver"]) {
    await etcdctl(member, ["user", "add", user, "--no-password"]);
    await etcdctl(member, ["user", "grant-role", user, "root"]);
  }
  await etcdctl(member, ["auth", "enable"]);
}

async function corruptAndRebuild(
  cluster: ProcessCluster,
  { member, random }: { readonly member: ClusterMember; readonly random: SeededRandom },
): Promise<void> {
  await member.process!.stop();
  const store = join(member.dataDir, "member/store");
  const files = readdirSync(store, { recursive: true, encoding: "utf8" }).map((name) => join(store, name));
  const [file = ""] = files.sort((left, right) => statSync(right).size - statSync(left).size);
  // One byte in every page of the second half: a single one might land in free space.
  const content = readFileSync(file);
  for (let page = Math.floor(content.length / pageBytes / 2); (page + 1) * pageBytes <= content.length; page++)
    content[page * pageBytes + random.below(pageBytes)]! ^= 0xff;
  writeFileSync(file, content);

  const corrupt = await cluster.spawn(member);
  await eventually(`${member.name} exits on its corrupt store`, async () => !corrupt.alive || undefined, 60_000);
  assert.deepEqual(await corrupt.exited, { code: 1, signal: null });
  for (const expected of [file, "etcdutl rebuild"])
    assert.ok(corrupt.output.includes(expected), `the error does not name ${expected}`);
  console.log(`${member.name} exits with code 1 on its corrupt store, and names the file and the repair`);

  await runFile(join(workingTree, "bin/etcdutl"), ["rebuild", "--data-dir", member.dataDir]);
  await cluster.run(member);
  console.log(`${member.name} is rebuilt from its peers`);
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
  // kube-apiserver goes on writing and compacting, so the hashes are taken at one revision, and again if a compaction came between.
  return eventually("all members have the same hash", async () => {
    const { header } = JSON.parse(await etcdctl(cluster.members[0]!, ["get", "none", "-w", "json"]));
    const args = ["endpoint", "hashkv", "--rev", String(header.revision), "-w", "json"];
    const outputs = await Promise.all(cluster.members.map((member) => etcdctl(member, args)));
    const hashes = outputs.map((output): number => JSON.parse(output)[0].HashKV.hash);
    assert.equal(new Set(hashes).size, 1, `the hashes are ${hashes.join(", ")}`);
    return hashes[0];
  });
}
