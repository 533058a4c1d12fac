/**
 * Tests operator scenarios for the witness on loopback: choosing a store, mistakes, recovery, and use together with
 * other features.
 */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { openWitnessStore } from "@etcd-ts/server/node";
import { witnessStoreContract } from "@etcd-ts/server/testing";
import { bin, type ClusterMember, eventually, type ProcessCluster, ServerProcess } from "../../harness/index.ts";
import { attempt, memberFlags, openS3, printed, snapshot } from "../backup/index.ts";
import { openMinio } from "./minio.ts";
import { expectStatus, withCluster } from "./with-cluster.ts";

/**
 * Checks that MinIO meets the witness store's contract and is accepted, and that rclone, without conditional writes, is
 * refused.
 */
export async function runStores(dir: string): Promise<void> {
  const [minio, rclone] = await Promise.all([openMinio(dir), openS3(dir)]);
  try {
    for (const [at, one] of witnessStoreContract.entries())
      await one.run(() => openWitnessStore(minio.urlAt(minio.port, `contract${at}`), { ownDirs: [] }), assert);
    await withCluster({ flags: ["--witness-url", rclone.url] }, async ({ members: [first] }) => {
      await expectStatus(first!, /state: none.*does not enforce conditional writes/s);
      await ctl(first!, `witness set ${rclone.url}`, [1, /does not enforce conditional writes/]);
      await ctl(first!, `witness set ${minio.urlAt(minio.port).replace("bucket", "typo")}`, [1, /NoSuchBucket/]);
      await ctl(first!, `witness set ${minio.urlAt(minio.port)}`, [0, /state: ready/]);
      await ctl(first!, "witness remove", [0, /Witness removed/]);
      await ctl(first!, "witness status", [1, /^state: none\nold witness: \S+ at s3:\S+\n$/]);
    });
  } finally {
    await Promise.all([minio.stop(), rclone.stop()]);
  }
}

/**
 * Tests a cloned member, a deleted witness record, and quorum recovery after the loss of the member that holds the
 * witness.
 */
export async function runMistakes(dir: string): Promise<void> {
  const folder = join(dir, "witness");
  const url = `file://${folder}`;
  mkdirSync(folder);
  await withCluster({ flags: ["--witness-url", url] }, async (cluster) => {
    const [first, second] = cluster.members as [ClusterMember, ClusterMember];
    await expectStatus(first, /state: ready/);
    await refuseClone(cluster, join(dir, "clone"));

    for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
    await ctl(second, "witness status", [1, /state: not-ready.*record .* is missing/s]);
    await ctl(second, `witness set ${url}`, [0, /state: ready/]);

    await second.process?.kill();
    await printed(first.endpoint, "put only first", /OK/);
    await ctl(first, "witness remove", [1, /only 1 of 2 voters are connected/]);
    await first.process?.kill();
    await cluster.spawn(second, "existing");
    await expectStatus(second, /state: stopped.*holds the witness/s);
    await ctl(second, "put only second", [1, /./]);
    await second.process?.kill();
    await cluster.run(first);
    await ctl(first, "get only", [0, /first/]);

    await first.process?.kill();
    assert.equal(
      (await attempt("etcdutl", ["recover", "--keep=this", "--data-dir", cluster.dataDirOf(second)])).code,
      0,
    );
    await cluster.run(second);
    await ctl(second, "get only", [0, /^$/]);
    await expectStatus(second, /^url: /m);
  });
}

/**
 * Checks that a cluster restored from a backup has no witness, and that a lost member of the original cluster can be
 * replaced.
 */
export async function runBackup(dir: string): Promise<void> {
  const url = `file://${dir}/witness`;
  const archive = `file://${dir}/archive`;
  mkdirSync(join(dir, "witness"));
  await withCluster({ flags: ["--witness-url", url, "--backup-url", archive] }, async (cluster) => {
    const [first, second] = cluster.members as [ClusterMember, ClusterMember];
    await expectStatus(first, /state: ready/);
    const { header } = await second.client.call("Maintenance.Status", {});
    await second.process?.kill();
    await printed(first.endpoint, "put written degraded", /OK/);
    await printed(first.endpoint, "snapshot backup-status", /newest restorable: revision [2-9]/);
    const dataDir = join(dir, "restored");
    await snapshot("restore", archive, "--data-dir", dataDir, ...memberFlags("n1", { n1: "http://127.0.0.1:1" }));
    const restored = await ServerProcess.start({ binary: bin("etcd"), dataDir });
    await printed(restored.endpoint, "get written", /degraded/)
      .then(() => printed(restored.endpoint, "witness status", /^state: none\n$/))
      .finally(() => restored.stop());

    await ctl(first, `member remove ${BigInt(header.memberId).toString(16)}`, [0, /removed/]);
    cluster.forget(second);
    const third = await cluster.plan("m3");
    await ctl(first, `member add m3 --peer-urls ${third.peerUrl}`, [0, /added/]);
    await cluster.run(third, "existing");
    await expectStatus(third, /state: ready/);
    await first.process?.kill();
    await printed(third.endpoint, "get written", /degraded/);
  });
}

/**
 * Checks that in a two-member cluster bootstrapped with `--join`, the preferred leader rejoins automatically after
 * losing its disk, and becomes leader again.
 */
export async function runJoin(dir: string): Promise<void> {
  mkdirSync(join(dir, "witness"));
  const flags = ["--witness-url", `file://${dir}/witness`];
  const flagsOf = (name: string) => ["--leader-priority", name === "m2" ? "1" : "0"];

  await withCluster({ bootstrapExpect: 2, flags, flagsOf }, async (cluster) => {
    const other = cluster.member("m1");
    const preferred = cluster.member("m2");
    await expectStatus(other, /state: ready/);

    await preferred.process!.kill();
    rmSync(preferred.dataDir, { recursive: true });
    await printed(other.endpoint, "put written degraded", /OK/);
    await printed(other.endpoint, "doctor", /critical \(witness\)/);

    await cluster.spawn(preferred);
    await eventually(
      "the preferred member leads",
      async () => (await cluster.leader()) === preferred || undefined,
      90_000,
    );
    await printed(other.endpoint, "doctor --skip fsync", /OK: The cluster tolerates 1 failure/);

    await other.process!.kill();
    await printed(preferred.endpoint, "get written", /degraded/);
  });
}

/**
 * Checks that an added Go etcd member is reported, becomes healthy once the witness is removed, and then makes
 * `witness set` fail.
 */
export async function runMixed(dir: string): Promise<void> {
  const url = `file://${dir}`;
  await withCluster({ count: 0, flags: ["--strict-reconfig-check=false"] }, async (cluster) => {
    const first = await cluster.plan("m1");
    const second = await cluster.plan("m2");
    await Promise.all([first, second].map((member) => cluster.run(member, "new", { flags: ["--compat", "3.4"] })));
    await ctl(first, `witness set ${url}`, [0, /state: ready/]);
    const go = await cluster.plan("go");
    await ctl(first, `member add go --peer-urls ${go.peerUrl}`, [0, /added/]);
    await cluster.spawn(go, "existing", { binary: "etcd" });
    await expectStatus(first, /member .* runs Go etcd/);
    await ctl(first, "witness remove", [0, /Witness removed/]);
    await go.process?.waitUntilHealthy(60_000);
    await ctl(first, `witness set ${url}`, [1, /member go .* runs Go etcd/]);
  });
}

/**
 * Checks that a copy of a member, started on other ports while the cluster is down, reports that it is a clone and
 * rejects writes.
 */
async function refuseClone(cluster: ProcessCluster, dataDir: string): Promise<void> {
  const original = cluster.members[0]!;
  await original.process?.kill("SIGTERM");
  cpSync(cluster.dataDirOf(original), dataDir, { recursive: true });
  await cluster.run(original);
  await expectStatus(original, /state: ready/);
  await Promise.all(cluster.members.map(({ process }) => process?.kill()));
  const clone = await ServerProcess.spawn({ binary: bin("etcd"), dataDir });
  try {
    await printed(clone.endpoint, "witness status", /is a clone or a restored copy/);
    assert.equal((await attempt("etcdctl", ["--endpoints", clone.endpoint, "put", "in", "clone"])).code, 1);
  } finally {
    await clone.kill();
  }
  await Promise.all(cluster.members.map((member) => cluster.run(member)));
  await expectStatus(original, /state: ready/);
}

/** Runs `etcdctl` once, and checks its exit code and output. */
async function ctl(member: ClusterMember, line: string, [code, pattern]: readonly [number, RegExp]): Promise<void> {
  const ran = await attempt("etcdctl", ["--endpoints", member.endpoint, ...line.split(" ")]);
  assert.match(ran.output, pattern);
  assert.equal(ran.code, code, ran.output);
}
