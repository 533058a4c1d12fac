/** Installs the Helm chart into a real kube-apiserver, and runs its pods as local processes through scaling, a lost volume and a restore. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openS3, s3Environment } from "../backup/index.ts";
import { eventually, ServerProcess } from "../harness/index.ts";
import { ApiServer } from "../kubernetes/index.ts";
import { makeCa, makeCert } from "../process/index.ts";
import { workingTree } from "../upgrade/index.ts";
import { addressOf, LocalPods } from "./local-pods.ts";
import { deployDir, output } from "./programs.ts";

const chart = join(deployDir, "helm/etcd-ts");
const timeoutMs = 180_000;

/** Values that turn on the optional parts of the templates. */
const variants = [
  "tls.enabled=false,rootPasswordSecret=root,replicas=1,persistence.storageClass=fast,extraArgs={--log-level=warn}",
  "tls.memberSecret=a,tls.adminSecret=b,restore.url=s3://b/p,restore.extraArgs={--to-revision=5}",
];
const backupSecrets = { credentials: s3Environment, "backup-key": { key: "0123456789abcdef".repeat(4) } };

/** Runs the whole scenario in a scratch directory. */
export async function checkChart(dir: string): Promise<void> {
  await output(["helm", "lint", "--strict", chart]);
  await makeCa(dir, "ca");
  await makeCert(dir, "kube-apiserver", "ca");
  const store = await ServerProcess.start({ binary: join(workingTree, "bin/etcd") });
  const apiServer = new ApiServer(dir);
  const s3 = await openS3(dir);
  try {
    await apiServer.start([`http://${store.endpoint}`]);
    const env = { KUBECONFIG: apiServer.writeKubeconfig() };
    const helm = (namespace: string, values: string) =>
      output(["helm", "upgrade", "--install", "etcd", chart, "-n", namespace, "--create-namespace", "--set", values], {
        env,
      });
    for (const [index, values] of variants.entries()) await helm(`variant-${index}`, values);
    const addresses = `tls.extraIPs={${[0, 1, 2, 3, 4].map(addressOf).join()}}`;
    const values = `${addresses},backup.url=${s3.url},backup.credentialsSecret=credentials,backup.keySecret=backup-key`;
    const scale = (replicas: number) => helm("scaled", `replicas=${replicas},${values}`);
    const loadPods = async (namespace: string) => {
      const path = `/api/v1/namespaces/${namespace}/secrets`;
      for (const [name, stringData] of Object.entries(backupSecrets))
        await apiServer.request({ method: "POST", path, body: { metadata: { name }, stringData } });
      return LocalPods.load(apiServer, { dir, namespace });
    };
    const readCa = async () =>
      (await apiServer.request({ path: "/api/v1/namespaces/scaled/secrets/etcd-member" })).body.data["ca.crt"];
    await scale(3);
    const ca = await readCa();
    const keys = await withPods(await loadPods("scaled"), (pods) => operate(pods, scale));
    assert.equal(await readCa(), ca, "an upgrade replaced the CA");
    await helm("restored", `replicas=2,restore.url=${s3.url},${values}`);
    await withPods(await loadPods("restored"), (pods) => restore(pods, keys));
  } finally {
    await s3.stop();
    await apiServer.stop();
    await store.stop();
  }
}

async function withPods<Result>(pods: LocalPods, use: (pods: LocalPods) => Promise<Result>): Promise<Result> {
  try {
    return await use(pods);
  } catch (error) {
    for (const [ordinal, { log }] of pods.pods) console.error(`pod ${ordinal}:\n${log}`);
    throw error;
  } finally {
    await Promise.all([...pods.pods.values()].map((pod) => pod.stop("SIGKILL")));
  }
}

/** Returns the listing of the written keys, once all of them are backed up. */
async function operate(pods: LocalPods, scale: (replicas: number) => Promise<unknown>): Promise<string> {
  const start = async (ordinals: readonly number[], size: number) => {
    for (const ordinal of ordinals) pods.start(ordinal);
    await expectVoters(pods, size);
  };
  await start([0, 1, 2], 3);
  for (const command of ["user add root --no-password", "role add root", "user grant-role root root", "auth enable"])
    await pods.etcdctl(0, ...command.split(" "));

  const written = await whileWriting(pods, async () => {
    await scale(5);
    await start([3, 4], 5);
    await scale(3);
    assert.deepEqual(await Promise.all([pods.delete(3), pods.delete(4)]), [0, 0]);
    await expectVoters(pods, 3);
    // Pod 3 still has the data of the member that was removed.
    await scale(4);
    await start([3], 4);
  });

  // After a full outage, pod 0 comes back first and with an empty volume. It must not bootstrap a second cluster.
  await Promise.all([1, 2, 3].map((ordinal) => pods.delete(ordinal)));
  await pods.loseVolume(0);
  pods.start(0);
  await eventually("pod 0 waits", async () => pods.pods.get(0)!.log.includes("1 of 4 pods") || undefined, timeoutMs);
  await start([1, 2, 3], 4);
  const keys = await writtenKeys(pods, 0);
  assert.deepEqual(
    written.filter((key) => !keys.includes(`${key}\n`)),
    [],
  );
  const { revision } = JSON.parse(await pods.etcdctl(0, "get", "none", "-w", "json")).header;
  const isBackedUp = async () =>
    (await pods.etcdctl(0, "snapshot", "backup-status")).includes(`newest restorable: revision ${revision} `);
  await eventually("every write is backed up", async () => (await isBackedUp()) || undefined, timeoutMs);
  return keys;
}

/** Starts a release that restores the backup. Pod 0's volume is as a kill during an earlier attempt leaves it. */
async function restore(pods: LocalPods, keys: string): Promise<void> {
  mkdirSync(join(pods.volumeOf(0), "data/member"), { recursive: true });
  writeFileSync(join(pods.volumeOf(0), "data/RESTORE_INCOMPLETE"), "");
  for (const ordinal of [0, 1]) pods.start(ordinal);
  await expectVoters(pods, 2);
  assert.equal(await writtenKeys(pods, 1), keys);
  assert.match(await pods.etcdctl(1, "auth", "status"), /Authentication Status: true/);
}

function writtenKeys(pods: LocalPods, ordinal: number): Promise<string> {
  return pods.etcdctl(ordinal, "get", "--prefix", "--keys-only", "written/");
}

/** Resolves when exactly the first `size` pods are voting members, and all are ready. */
async function expectVoters(pods: LocalPods, size: number): Promise<void> {
  const ordinals = Array.from({ length: size }, (_, ordinal) => ordinal);
  const check = async () => {
    for (const ordinal of ordinals) assert.ok(await pods.isReady(ordinal), `pod ${ordinal} is not ready`);
    assert.deepEqual(await votersOf(pods), ordinals);
    return true;
  };
  await eventually(`the cluster has ${size} voting members`, check, timeoutMs);
}

async function votersOf(pods: LocalPods): Promise<number[]> {
  const lines = (await pods.etcdctl(0, "member", "list")).split("\n").filter((line) => line.endsWith("false"));
  return lines.map((line) => Number(/:\/\/127\.0\.0\.1(\d)/.exec(line)![1])).sort();
}

/** Writes while `change` runs, and checks after each write that a majority of the voters runs. Returns the acknowledged keys. */
async function whileWriting(pods: LocalPods, change: () => Promise<void>): Promise<string[]> {
  const written: string[] = [];
  let isChanging = true;
  const write = async () => {
    while (isChanging) {
      const key = `written/${written.length}`;
      // A leader that is removed may drop one request. An election is shorter than the second one's timeout, a lost quorum is not.
      const put = () => pods.etcdctl(0, "put", key, "value", "--command-timeout=20s");
      await put().catch(put);
      written.push(key);
      const voters = await votersOf(pods).catch(() => votersOf(pods));
      const running = voters.filter((ordinal) => pods.pods.get(ordinal)?.isRunning);
      assert.ok(2 * running.length > voters.length, `of the voters ${voters}, only ${running} run`);
    }
  };
  const changed = change().finally(() => {
    isChanging = false;
  });
  await Promise.all([write(), changed]);
  return written;
}
