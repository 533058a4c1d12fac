/** Checks of the chart that each need a release with values of their own. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { s3Environment } from "../../features/backup/index.ts";
import type { Resources } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { deployDir, output } from "../deploy/index.ts";
import { etcdctlOf } from "./chart-changes.ts";
import { type Cluster, nodeAddress, until } from "./cluster.ts";
import { chartDir, Release, testValues } from "./release.ts";

const minioUrl = `http://${nodeAddress}:9000`;
const smallQuota = "extraArgs={--quota-backend-bytes=4000000}";

/** Release 1.4.0, from whose chart and image a release is upgraded. */
export const previousRelease = { commit: "44ee9d71", hasAuth: true, isStoreMigrated: false };

/** The checks by name. Each may return a summary. */
export const chartFeatures: Record<string, (cluster: Cluster, resources: Resources) => Promise<unknown>> = {
  "NOSPACE clears after a delete": async (cluster, resources) => {
    const release = await Release.open(cluster, resources);
    await release.install(`--set=replicas=1,${smallQuota}`);

    const fill = "for n in 1 2 3 4 5 6 7 8; do head -c 1000000 /dev/urandom | etcdctl put large/$n || exit; done";
    await assert.rejects(release.kubectl("exec", "etcd-0", "--", "sh", "-c", fill), /database space exceeded/);

    await release.etcdctl(0, "del", "--prefix", "large/");
    await until("a put succeeds", () => release.etcdctl(0, "put", "small", "value"));
  },

  "with a fixed retention, NOSPACE clears after a compaction": async (cluster, resources) => {
    const release = await Release.open(cluster, resources);
    await release.install(`--set=replicas=1,autoCompactionRetention=1h,${smallQuota}`);

    const fill = "for n in 1 2 3 4 5 6 7 8; do head -c 1000000 /dev/urandom | etcdctl put large || exit; done";
    await assert.rejects(release.kubectl("exec", "etcd-0", "--", "sh", "-c", fill), /database space exceeded/);

    const { header } = JSON.parse(await release.etcdctl(0, "del", "large", "--write-out=json"));
    await release.etcdctl(0, "compact", "--physical", String(header.revision));
    await until("a put succeeds", () => release.etcdctl(0, "put", "small", "value"));
  },

  "two replicas and a witness on MinIO": async (cluster, resources) => {
    await startMinio(cluster, resources);
    const release = await openWithCredentials(cluster, resources);
    await release.install("--set=replicas=2,witness.url=s3://bucket/witness,witness.credentialsSecret=s3");
    const isReady = async () => /tolerates 1 failure/.test(await release.etcdctl(0, "doctor", "--skip=fsync"));
    await until("the witness is ready", async () => (await isReady()) || undefined);

    return release.whileWriting(await release.target({ hasTls: true }), async () => {
      // On a cordoned node, the pod's replacement cannot start.
      await release.kubectl("cordon", "node1");
      try {
        await release.kubectl("delete", "pod/etcd-0");
        await until("the survivor writes", () => release.etcdctl(1, "put", "alone", "value"));
      } finally {
        await release.kubectl("uncordon", "node1");
      }
      await release.settle();
    });
  },

  "backup and restore on MinIO": async (cluster, resources) => {
    await startMinio(cluster, resources);
    const original = await openWithCredentials(cluster, resources);
    await original.install("--set=replicas=1,backup.url=s3://bucket/backup,backup.credentialsSecret=s3");

    const { header } = JSON.parse(await original.etcdctl(0, "put", "key", "value", "--write-out=json"));
    await until("the write is backed up", async () => {
      const status = await original.etcdctl(0, "snapshot", "backup-status");
      return status.includes(`newest restorable: revision ${header.revision} `) || undefined;
    });
    await original.close();

    const restored = await openWithCredentials(cluster, resources);
    await restored.install("--set=replicas=2,restore.url=s3://bucket/backup,backup.credentialsSecret=s3");
    assert.equal(await restored.etcdctl(1, "get", "key"), "key\nvalue\n");
  },

  "a deleted namespace returns from its backup on MinIO": checkDeletedNamespace,

  "an upgrade from 1.4.0 after kubectl scale": async (cluster, resources) => {
    const release = await Release.open(cluster, resources);
    const oldChart = await previousChart(resources);
    await release.helm("install", "etcd", oldChart, `--set=${testValues},image.tag=previous,replicas=1`);
    await release.settle();
    await release.kubectl("scale", "statefulset/etcd", "--replicas=3");
    await release.expectVoters(3);
    await release.settle();

    return release.whileWriting(await release.target({ hasTls: true }), async () => {
      await release.helm("upgrade", "etcd", chartDir, "--reuse-values", "--set=image.tag=current");
      await release.settle();
      await release.expectVoters(3);
    });
  },

  "an upgrade from 1.4.0 with kubectl apply keeps the CA": async (cluster, resources) => {
    const release = await Release.open(cluster, resources);
    const flags = `--set=image.tag=previous --namespace=${release.namespace}`;
    await release.sync({}, { chart: await previousChart(resources), flags });
    const target = await release.target({ hasTls: true });

    const upgrade = async () => {
      await release.sync({ auth: { prune: true, users: { app: { roles: ["root"] } } } });
    };
    const summary = await release.whileWriting(target, upgrade, { isPlanned: true });

    const app = await release.target({ hasTls: true, user: "app" });
    assert.equal(app.tls!.ca, target.tls!.ca);
    await release.whileWriting(app, async () => {});
    return summary;
  },

  "the values for Milvus": async (cluster, resources) => {
    const release = await Release.open(cluster, resources, "milvus-etcd");
    await release.install(`--values=${deployDir}/helm/examples/milvus.yaml`);

    // Milvus uses gRPC without credentials, and reads the status of its endpoints.
    const target = await release.target({ hasTls: false });
    const status = () => cluster.run("etcdctl", `--endpoints=${target.endpoint}`, "endpoint", "status", "-w", "json");
    return release.whileWriting(target, async () => assert.match(await status(), /"dbSizeQuota":4294967296/));
  },
};

/** Deletes a namespace, applies the same files again, and then applies them to a second namespace. */
async function checkDeletedNamespace(cluster: Cluster, resources: Resources): Promise<void> {
  await startMinio(cluster, resources);
  const release = await openWithCredentials(cluster, resources);
  const applications = ["shop", "report"];
  const roles = Object.fromEntries(applications.map((name) => [name, [{ access: "readwrite", prefix: name }]]));
  const users = Object.fromEntries(applications.map((name) => [name, { roles: [name] }]));
  const backup = { url: "s3://bucket/namespace", credentialsSecret: "s3" };
  const values = { backup, auth: { prune: true, roles, users } };
  const run = async (name: string, ...args: string[]) => cluster.run(...(await etcdctlOf(release, name)), ...args);
  const status = () => release.etcdctl(0, "snapshot", "backup-status");

  await release.sync(values);
  for (const name of applications) await run(name, "put", name, "kept");
  await until(
    "the writes are backed up",
    async () => (await status()).includes("restorable: revision 3 ") || undefined,
  );

  await cluster.run("kubectl", "delete", "namespace", release.namespace, "--timeout=5m");
  await cluster.run("kubectl", "create", "namespace", release.namespace);
  await release.createVolumes([0, 1, 2]);
  await addCredentials(release);

  // Each application reads from the start, and its first response must have its key.
  const firstReads = applications.map((name) => until(`${name} reads`, () => run(name, "get", name)));
  const [reads] = await Promise.all([Promise.all(firstReads), release.sync(values)]);
  assert.deepEqual(reads, ["shop\nkept\n", "report\nkept\n"]);
  await release.expectVoters(3);

  const second = await openWithCredentials(cluster, resources);
  await second.sync({ ...values, replicas: 1 }, { settles: false });
  await until(
    "the second cluster waits",
    async () => /another cluster still writes/.exec(await second.kubectl("logs", "etcd-0")) ?? undefined,
  );
  await run("shop", "put", "shop", "later");
  await status();

  await release.kubectl("delete", "secrets", "--selector=app.kubernetes.io/name=etcd-ts");
  await until(
    "the setup pod refuses a new CA",
    async () => /the cluster is running/.exec(await release.kubectl("logs", "deployment/etcd-setup")) ?? undefined,
  );
}

/** Returns the path of an archive with the previous release's chart. */
async function previousChart({ dir }: Resources): Promise<string> {
  const path = join(dir, "chart.tgz");
  await output(["git", "archive", `--output=${path}`, `${previousRelease.commit}:deploy/helm`], { cwd: workingTree });
  return path;
}

/** Starts MinIO with an empty bucket on the node. */
async function startMinio(cluster: Cluster, { dir }: Resources): Promise<void> {
  await cluster.run("mkdir", join(dir, "bucket"));
  const variables = [
    `MINIO_ROOT_USER=${s3Environment.AWS_ACCESS_KEY_ID}`,
    `MINIO_ROOT_PASSWORD=${s3Environment.AWS_SECRET_ACCESS_KEY}`,
    "MINIO_UPDATE=off",
    "MINIO_BROWSER=off",
  ];
  cluster.spawn([...variables, "minio", "server", dir, `--address=${new URL(minioUrl).host}`]);
  await until("MinIO serves", () => cluster.run("curl", "--fail", `${minioUrl}/minio/health/cluster`));
}

/** Opens a release whose namespace has the secret `s3`, with MinIO's address and credentials. */
async function openWithCredentials(cluster: Cluster, resources: Resources): Promise<Release> {
  const release = await Release.open(cluster, resources);
  await addCredentials(release);
  return release;
}

async function addCredentials(release: Release): Promise<void> {
  const variables = {
    ...s3Environment,
    AWS_ENDPOINT_URL: minioUrl,
    AWS_REGION: "us-east-1",
    AWS_EC2_METADATA_DISABLED: "true",
  };
  const literals = Object.entries(variables).map(([name, value]) => `--from-literal=${name}=${value}`);
  await release.kubectl("create", "secret", "generic", "s3", ...literals);
}
