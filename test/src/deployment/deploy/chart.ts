/**
 * Installs the Helm chart into a real kube-apiserver, and runs its pods as local processes. These scenarios start and
 * kill pods in a fixed order, which a kubelet does not allow. The suite `kubelet` has the ordinary tasks.
 */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { ApiServer } from "../../compatibility/kubernetes/index.ts";
import { openS3, s3Environment } from "../../features/backup/index.ts";
import { ServerProcess } from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { buildRelease, workingTree } from "../../upgrade/index.ts";
import { ChartRelease } from "./chart-release.ts";
import { checkRefusedChanges, checkRefusedMoves, checkRendering, checkSecrets } from "./chart-values.ts";
import { until } from "./local-pods.ts";
import { imagePath } from "./programs.ts";

/**
 * Release 1.0.0, from which the chart is upgraded. The upgrade suite uses the same hash, and so the same cached build
 * directory.
 */
const firstChart = { commit: "0fb3d1fb", hasAuth: true, isStoreMigrated: false };

/**
 * A scenario's environment: the URL of an S3 server, and a function that runs code with a Helm release in a new
 * namespace.
 */
interface Stage {
  readonly s3Url: string;
  release<Result>(namespace: string, use: (release: ChartRelease) => Promise<Result>): Promise<Result>;
}

/** The scenarios by title; each takes a scratch directory. */
export const chartChecks = {
  "chart: values, scaling, a stale and a lost volume, backup and restore": staged(scaleAndRestore),
  "chart: a failed join, a new password, kubectl scale, TLS turned on, quorum loss": staged(({ release }) =>
    release("plain", async (plain) => {
      await joinAfterFailures(plain);
      await scaleDownAfterNewPassword(plain);
      await loseVolumeAfterKubectlScale(plain);
      await turnTlsOn(plain);
      await recoverQuorum(plain);
    }),
  ),
  "chart: upgrade from 1.0.0 in place": staged(async ({ release }) => {
    for (const tls of [true, false]) await release(`upgraded-${tls}`, (old) => upgradeInPlace(old, tls));
  }),
  "chart: the choice of the backup": staged(({ release, s3Url }) => release("kept", (kept) => keepBackup(kept, s3Url))),
};

function staged(scenario: (stage: Stage) => Promise<void>): (dir: string) => Promise<void> {
  return async (dir) => {
    await makeCa(dir, "ca");
    await makeCert(dir, "kube-apiserver", "ca");
    const store = await ServerProcess.start({ binary: join(workingTree, "bin/etcd") });
    const api = new ApiServer(dir);
    const s3 = await openS3(dir);
    try {
      await api.start([`http://${store.endpoint}`]);
      await scenario({ s3Url: s3.url, release: (namespace, use) => ChartRelease.run(api, { dir, namespace }, use) });
    } finally {
      await s3.stop();
      await api.stop();
      await store.stop();
    }
  };
}

async function scaleAndRestore({ release, s3Url }: Stage): Promise<void> {
  await checkRendering();
  await release("secrets", checkSecrets);
  await release("changes", checkRefusedChanges);
  await release("bitnami", checkRefusedMoves);
  const others = "tls.memberSecret=a,tls.adminSecret=b,persistence.storageClass=fast,extraArgs={--log-level=warn}";
  await release("variant", (variant) =>
    variant.helm(`${others},restore.url=s3://b/p,restore.extraArgs={--to-revision=5}`),
  );
  const install = (target: ChartRelease, values: string) => installWithBackup(target, { values, s3Url });
  const keys = await release("scaled", async (scaled) => {
    await install(scaled, "replicas=3");
    return scale(scaled);
  });
  await release("restored", async (restored) => {
    await install(restored, `replicas=2,restore.url=${s3Url}`);
    // Make pod 0's volume look as if an earlier restore had been killed halfway.
    mkdirSync(join(restored.pods.volumeOf(0), "data/member/store"), { recursive: true });
    writeFileSync(join(restored.pods.volumeOf(0), "data/RESTORE_INCOMPLETE"), "");
    await restored.grow([0, 1], 2);
    await restored.expectKeys(1, keys);
    await restored.expectAuth(1);
    // Although `restore.url` is still set, a pod that loses its volume must not restore the backup again.
    await restored.helm("replicas=3");
    await restored.grow([2], 3);
    await restored.pods.etcdctl(0, "put", "later", "value");
    await restored.pods.loseVolume(0);
    await restored.grow([0], 3);
    await restored.expectKeys(0, ["later"]);
  });
}

/** Checks the choice `backup` on pod 0 after the other pod has lost its volume. */
async function keepBackup(release: ChartRelease, s3Url: string): Promise<void> {
  const { pods } = release;
  await installWithBackup(release, { values: "replicas=2", s3Url });
  await release.grow([0, 1], 2);
  await pods.etcdctl(0, "put", "later", "value");
  await awaitBackup(release);
  await pods.loseVolume(1);

  writeFileSync(join(pods.volumeOf(0), "data/recover-quorum"), "backup\n");
  await pods.pods.get(0)!.process.stop();
  await pods.logged(0, "Restored revision");
  await release.grow([1], 2);
  await release.expectKeys(1, ["later"]);
}

async function installWithBackup(release: ChartRelease, { values, s3Url }: { values: string; s3Url: string }) {
  await release.setSecret("credentials", s3Environment);
  await release.setSecret("backup-key", { key: "0123456789abcdef".repeat(4) });
  await release.helm(`${values},backup.url=${s3Url},backup.credentialsSecret=credentials,backup.keySecret=backup-key`);
}

async function awaitBackup({ pods }: ChartRelease): Promise<void> {
  const { revision } = JSON.parse(await pods.etcdctl(0, "get", "none", "-w", "json")).header;
  const isBackedUp = async () =>
    (await pods.etcdctl(0, "snapshot", "backup-status")).includes(`newest restorable: revision ${revision} `);
  await until("every write is backed up", async () => (await isBackedUp()) || undefined);
}

/**
 * Scales the cluster up and down under writes, then to zero and back. Returns the written keys once they are backed up.
 */
async function scale(release: ChartRelease): Promise<string[]> {
  const { pods } = release;
  const ca = (await release.dataOf("secrets/etcd-member"))!["ca.crt"];
  await release.grow([0, 1, 2], 3);
  await release.expectAuth();
  const written = await release.whileWriting(async () => {
    await release.helm("replicas=5");
    await release.grow([3, 4], 5);
    await release.helm("replicas=3");
    assert.deepEqual(await Promise.all([pods.delete(3), pods.delete(4)]), [0, 0]);
    await release.expectVoters(3);
    // Pod 3's volume still has the data of its removed member. Scale up so that it rejoins, then kill it and scale down
    // while it is down.
    await release.helm("replicas=4");
    await release.grow([3], 4);
    await pods.kill(3);
    await release.helm("replicas=3");
    await release.expectVoters(3);
  });
  assert.equal((await release.dataOf("secrets/etcd-member"))!["ca.crt"], ca, "an upgrade replaced the CA");

  const ids = await release.memberIds();
  await pods.scale(0);
  await Promise.all([0, 1, 2].map((ordinal) => pods.delete(ordinal)));
  await pods.scale(3);
  await release.grow([0, 1, 2], 3);
  assert.deepEqual(await release.memberIds(), ids);
  await release.expectKeys(0, written);
  await awaitBackup(release);
  await expectHealthy(release);
  return written;
}

/**
 * Waits until `doctor` passes. It skips the fsync check, because the disk of a busy test machine may really be slow.
 */
async function expectHealthy({ pods }: ChartRelease): Promise<string> {
  return until("doctor finds nothing", () => pods.etcdctl(0, "doctor", "--skip=fsync"));
}

/**
 * Checks that a new pod still joins the cluster after it is killed twice: right after it became a learner, and again
 * while the cluster is down.
 */
async function joinAfterFailures(release: ChartRelease): Promise<void> {
  const { pods } = release;
  await release.setSecret("root", { password: "old" });
  await release.helm("replicas=1,tls.enabled=false,rootPasswordSecret=root");
  await release.grow([0], 1);
  await release.expectAuth();
  await pods.etcdctl(0, "put", "first", "value");
  await release.helm("replicas=2");
  await pods.start(1);
  await pods.logged(1, "joining a cluster as a learner");
  await pods.kill(0, 1);
  await pods.start(1);
  await pods.logged(1, "starting");
  await pods.kill(1);
  await release.grow([1, 0], 2);
}

/** Changes root's password, then scales down while the running pods still have the old one in their environment. */
async function scaleDownAfterNewPassword(release: ChartRelease): Promise<void> {
  const { pods } = release;
  await pods.exec(0, ["sh", "-c", "echo new | etcdctl user passwd root --interactive=false"]);
  await release.setSecret("root", { password: "new" });
  await release.helm("replicas=1");
  assert.equal(await pods.delete(1), 0);
  await pods.roll(1);
  await release.expectVoters(1);
}

/**
 * Scales to three pods with `kubectl scale`, so Helm's values still specify one replica. After a full outage, pod 0
 * comes back first with an empty volume, and must not bootstrap a second cluster.
 */
async function loseVolumeAfterKubectlScale(release: ChartRelease): Promise<void> {
  const { pods } = release;
  await pods.scale(3);
  await release.grow([1, 2], 3);
  await pods.kill(1, 2);
  await pods.loseVolume(0);
  await pods.start(0);
  await pods.logged(0, "waiting to join a cluster");
  await release.grow([1, 2], 3);
  await release.expectKeys(0, ["first"]);
}

async function turnTlsOn(release: ChartRelease): Promise<void> {
  const ids = await release.memberIds();
  await release.helm("replicas=3,tls.enabled=true");
  await release.pods.roll(3);
  await release.expectVoters(3);
  assert.deepEqual(await release.memberIds(), ids);
  const isSecure = async () => !(await release.pods.etcdctl(0, "member", "list")).includes("http:") || undefined;
  await until("all members advertise https", isSecure);
  await expectHealthy(release);
}

/**
 * Checks quorum recovery from pod 0, after pod 1 has lost its volume and pod 2 is down. Pod 2 later returns with its
 * old data.
 */
async function recoverQuorum(release: ChartRelease): Promise<void> {
  const { pods } = release;
  await pods.kill(2);
  await pods.loseVolume(1);
  await pods.start(1);
  await pods.logged(1, "waiting to join a cluster");
  await pods.exec(0, ["touch", "/var/lib/etcd/data/recover-quorum"]);
  await pods.pods.get(0)!.process.stop();
  await release.expectVoters(2);
  await pods.etcdctl(0, "put", "recovered", "value");
  await release.grow([2], 3);
  const ids = await release.memberIds();
  await pods.kill(0, 1, 2);
  await release.grow([0, 1, 2], 3);
  assert.deepEqual(await release.memberIds(), ids, "the recovery took effect again");
  for (const ordinal of [0, 1, 2]) await release.expectKeys(ordinal, ["first", "recovered"]);
}

/** Installs the chart, script and server of release 1.0.0, and upgrades them in place. */
async function upgradeInPlace(release: ChartRelease, hasTls: boolean): Promise<void> {
  const { pods } = release;
  const { root } = await buildRelease(firstChart);
  await release.setSecret("root", { password: "secret" });
  await release.helm(
    hasTls ? "replicas=3" : "tls.enabled=false,rootPasswordSecret=root",
    join(root, "deploy/helm/etcd-ts"),
  );
  pods.image = [join(root, "bin"), process.env["PATH"]].join(delimiter);
  await release.grow([0, 1, 2], 3);
  await release.enableAuth("secret");
  await pods.etcdctl(0, "put", "old", "value");
  const ids = await release.memberIds();

  await assert.rejects(release.helm("replicas=5"), /scale after the rollout/);
  await release.helm("replicas=3");
  assert.ok(await release.dataOf("configmaps/etcd-scripts"), "the old pods have lost their scripts");
  pods.image = imagePath;
  await pods.roll(3);
  await release.expectVoters(3);
  assert.deepEqual(await release.memberIds(), ids);
  assert.deepEqual(
    readdirSync(join(pods.volumeOf(1), "data")).filter((name) => name.startsWith("removed")),
    [],
  );

  await release.helm("replicas=3");
  assert.equal(await release.dataOf("configmaps/etcd-scripts"), undefined);
  await pods.loseVolume(0);
  await release.grow([0], 3);
  await release.expectKeys(0, ["old"]);
}
