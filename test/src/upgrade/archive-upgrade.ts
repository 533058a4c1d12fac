/**
 * Upgrades a cluster with an encrypted backup and a replica: the replica first, as the manual says, then the members
 * one at a time.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EtcdClient, services } from "@etcd-ts/client";
import { type ArchiveSource, listArchive, verifyArchive, withArchivePoint } from "@etcd-ts/server/node";
import { type ClusterMember, eventually, ProcessCluster } from "../harness/index.ts";
import { type Release, workingTree } from "./releases.ts";
import { checkRollingUpgrade, logIn } from "./rolling-upgrade.ts";
import { rootPassword } from "./v2-requests.ts";

/** A revision of the primary cluster, and the KV hash at that revision. */
interface Hashed {
  readonly revision: number;
  readonly hash: number;
}

/**
 * Checks that the archive stays one encrypted, unbroken timeline during an upgrade, and that archive and replica match
 * the cluster.
 */
export async function checkArchiveUpgrade(release: Release): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "etcd-upgrade-"));
  const source = { url: `file://${folder}/archive`, keyFile: join(folder, "key") };
  writeFileSync(source.keyFile, randomBytes(32).toString("hex"));
  const key = ["--backup-key-file", source.keyFile];
  const replicas = new ProcessCluster({ flags: ["--replica-of", source.url, ...key] });
  try {
    const replica = await replicas.plan("replica");
    let early!: Hashed;
    return await checkRollingUpgrade(release, {
      flags: ["--backup-url", source.url, "--backup-interval", "200ms", "--backup-snapshot-interval", "5s", ...key],
      async before({ cluster: { members } }) {
        await replicas.run(replica, "new", { binary: join(release.root, "bin/etcd") });
        early = await hashOf(members[0]!);
        await expectOn(replica, early);
        await replica.process!.stop();
        await replicas.run(replica, "new", { binary: join(workingTree, "bin/etcd") });
      },
      async after({ cluster: { members }, supervisor }) {
        const final = await hashOf(members[0]!);
        await expectOn(replica, final);
        await Promise.all(members.map((member) => supervisor.stop(member)));
        await expectInArchive(source, [early, final]);
        expectEncrypted(join(folder, "archive"));
        await promote(replica);
      },
    });
  } finally {
    await replicas.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function hashOf({ client }: ClusterMember, revision = 0): Promise<Hashed> {
  const { header, hash } = await client.call("Maintenance.HashKV", { revision });
  return { revision: revision || Number(header.revision), hash };
}

async function expectOn(replica: ClusterMember, wanted: Hashed): Promise<void> {
  await eventually(`the replica has revision ${wanted.revision}`, async () => {
    await logIn(replica);
    assert.deepEqual(await hashOf(replica, wanted.revision), wanted);
    return true;
  });
}

async function expectInArchive(source: ArchiveSource, points: readonly Hashed[]): Promise<void> {
  assert.equal((await listArchive(source)).length, 1, "the upgrade started another timeline");
  await verifyArchive({ ...source, warn: assert.fail });
  for (const { revision, hash } of points) {
    await withArchivePoint({ ...source, toRevision: revision }, async ({ store, auth }) => {
      const hashed = await store.hashKv(revision);
      assert.deepEqual(["hash" in hashed && hashed.hash, auth.store.isEnabled], [hash, true]);
    });
  }
}

function expectEncrypted(archive: string): void {
  const names = readdirSync(archive, { recursive: true, encoding: "utf8" });
  for (const name of names.filter((one) => /\.(segment|part|checkpoint)$/.test(one)))
    assert.equal(readFileSync(join(archive, name), "latin1").slice(0, 8), "etcdarc\x02", `${name} is not encrypted`);
}

async function promote({ process }: ClusterMember): Promise<void> {
  const client = new EtcdClient({ endpoints: process!.endpoint, auth: { username: "root", password: rootPassword } });
  try {
    await eventually("the replica is promoted", () => client.call(services.Replica.Promote, {}));
    await client.put("promoted", "yes");
  } finally {
    await client.close();
  }
}
