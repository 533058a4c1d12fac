/**
 * Disaster recovery test. Three members under load go through two leader kills and two outages of the backup
 * destination. Then they are killed, and their data directories are destroyed. The restored cluster must have the
 * original's hash, and every write acknowledged more than 2 s before the kill. Restores to random revisions and times
 * must match the model.
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { KeyValue, RangeRequest } from "@etcd-ts/proto";
import { withArchivePoint } from "@etcd-ts/server/node";
import { type ClusterMember, eventually, ProcessCluster, type SeededRandom } from "../../harness/index.ts";
import { memberFlags, snapshot } from "./commands.ts";
import { type Destination, s3Environment } from "./destinations.ts";
import { type Acknowledged, type Change, modelAt, readChanges, WriteLoad } from "./write-load.ts";

const lossMsMax = 2_000;
/** Maximum time by which a member may apply a write after the client saw it acknowledged. It allows for an election. */
const applyDelayMsMax = 4_000;

/** The destination, the number of random points to restore, and the random number generator. */
export interface DisasterOptions {
  readonly destination: Destination;
  readonly points: number;
  readonly random: SeededRandom;
}

/** Runs the disaster recovery scenario, and returns a one-line summary. */
export async function runDisaster({ destination, points, random }: DisasterOptions): Promise<string> {
  const { url } = destination;
  const flags = ["--backup-url", url, "--backup-snapshot-interval", "3s", "--log-level", "info"];
  const cluster = await ProcessCluster.start(3, { flags });
  const load = new WriteLoad(cluster, random);
  try {
    for (const killsDuringOutage of [false, true])
      await injectFaults(cluster, { destination, load, killsDuringOutage });
    await sleep(lossMsMax + 500);
    // Keep one follower running, as the reference for the original cluster's history. It cannot add to the backup,
    // because the destination is stopped.
    const leader = await cluster.leader();
    const witness = cluster.members.find((member) => member !== leader)!;
    const destroyedMs = Date.now();
    await Promise.all([
      destination.stop(),
      ...cluster.members.map((member) => member !== witness && member.process!.kill()),
    ]);
    await load.stop();
    const safe = load.acknowledged.filter(({ ackedMs }) => ackedMs < destroyedMs - lossMsMax);
    const revision = Math.max(...safe.map((write) => write.revision));
    const { hash } = await witness.client.call("Maintenance.HashKV", { revision });
    const changes = await readChanges(witness.client, revision);
    await witness.process!.kill();
    for (const member of cluster.members) {
      assert.ok(
        !Object.values(s3Environment)
          .slice(0, 2)
          .some((secret) => member.process!.output.includes(secret)),
      );
      rmSync(cluster.dataDirOf(member), { recursive: true });
    }
    await destination.start();
    const written = new Set(changes.map((change) => `${change.key}=${change.value}@${change.revision}`));
    assert.deepEqual(
      safe.filter((write) => !written.has(`${write.pair}@${write.revision}`)),
      [],
    );
    assert.doesNotMatch(await snapshot("verify", url), /warning/);
    await checkPoints(url, { changes, safe, points, random });
    await checkRestoredCluster(cluster, { url, revision, hash });
    return (
      `${safe.length} acknowledged writes restored, hash ${hash} at revision ${revision}; ` +
      `${points} points equal the model`
    );
  } catch (error) {
    for (const { name, process } of cluster.members)
      console.error(name, process?.output.match(/^.*backup.*$/gm)?.slice(-15));
    throw error;
  } finally {
    await load.stop();
    await cluster.stop();
  }
}

async function metricOf({ ports }: ClusterMember, name: string): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${ports[0]}/metrics`)).text();
  return Number(new RegExp(`^etcd_backup_${name} (.*)$`, "m").exec(metrics)?.[1]);
}

interface Faults {
  readonly destination: Destination;
  readonly load: WriteLoad;
  readonly killsDuringOutage: boolean;
}

async function injectFaults(cluster: ProcessCluster, { destination, load, killsDuringOutage }: Faults): Promise<void> {
  const expectWrites = (count = load.acknowledged.length + 40) =>
    eventually("writes are acknowledged", async () => load.acknowledged.length >= count || undefined);
  const killLeader = async () => {
    const leader = await cluster.leader();
    await leader.process!.kill();
    await expectWrites();
    await cluster.run(leader);
  };
  await expectWrites();
  if (!killsDuringOutage) await killLeader();
  await destination.stop();
  await eventually(
    "the outage shows in the metrics",
    async () => (await metricOf(await cluster.leader(), "failing")) === 1 || undefined,
  );
  await (killsDuringOutage ? killLeader() : expectWrites());
  await destination.start();
  const { revision } = load.acknowledged.at(-1)!;
  await eventually("the backup resumes", async () => {
    const leader = await cluster.leader();
    return (
      ((await metricOf(leader, "newest_restorable_revision")) >= revision &&
        (await metricOf(leader, "failing")) === 0) ||
      undefined
    );
  });
}

interface Points extends Omit<DisasterOptions, "destination"> {
  readonly changes: readonly Change[];
  readonly safe: readonly Acknowledged[];
}

async function checkPoints(url: string, { changes, safe, points, random }: Points): Promise<void> {
  const everything = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
  for (let count = 0; count < points; count++) {
    const write = random.pick(safe);
    const target = count % 2 === 0 ? { toRevision: write.revision } : { toTimeMs: write.sentMs };
    let isLate = false;
    const warn = () => {
      isLate = true;
    };
    await withArchivePoint({ url, ...target, warn }, async ({ store }, { revision }) => {
      const kvs = (store.range(everything) as { kvs: Uint8Array[] }).kvs.map((bytes) => KeyValue.decode(bytes));
      const keys = kvs.map(({ key, value, modRevision }) => `${text(key)}=${text(value)}@${modRevision}`).sort();
      if (revision <= changes.at(-1)!.revision)
        assert.deepEqual(keys, modelAt(changes, revision), `revision ${revision}`);
      if (target.toTimeMs === undefined) return assert.equal(revision, target.toRevision);
      const tooNew = safe.filter((one) => one.sentMs > write.sentMs && one.revision <= revision);
      const lost = safe.filter(
        (one) => !isLate && one.ackedMs < write.sentMs - applyDelayMsMax && one.revision > revision,
      );
      assert.deepEqual({ tooNew, lost }, { tooNew: [], lost: [] }, `time ${write.sentMs}`);
    });
  }
}

/**
 * Restores all members from the backup and starts them. Then checks that they have the original cluster's hash, and
 * that they back up to a second timeline.
 */
async function checkRestoredCluster(
  cluster: ProcessCluster,
  { url, revision, hash }: { url: string; revision: number; hash: number },
) {
  const { members } = cluster;
  const peerUrls = Object.fromEntries(members.map(({ name, peerUrl }) => [name, peerUrl]));
  for (const member of members) {
    await snapshot(
      "restore",
      url,
      "--bump-revision",
      "0",
      "--data-dir",
      cluster.dataDirOf(member),
      ...memberFlags(member.name, peerUrls),
    );
  }
  await Promise.all(members.map((member) => cluster.run(member)));
  for (const { client } of members) {
    assert.equal((await eventually("a hash", () => client.call("Maintenance.HashKV", { revision }))).hash, hash);
  }
  await eventually(
    "a second timeline",
    async () => /\(default\), branched from/.test(await snapshot("list", url)) || undefined,
  );
}
