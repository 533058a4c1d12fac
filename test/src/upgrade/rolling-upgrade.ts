/**
 * Upgrades three members of a release to the working tree, one at a time, under v2 and v3 writes. It passes through each mix with an old
 * and with a new leader, and has snapshots sent in both directions.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterMember, eventually, ProcessCluster, snapshotsSentBy } from "../harness/index.ts";
import { type Release, workingTree } from "./releases.ts";
import { requestV2, rootPassword } from "./v2-requests.ts";
import { WriteLoad } from "./write-load.ts";

const upgraded = join(workingTree, "bin/etcd");
const snapshotCount = 40;

/** The cluster under test, and what runs against it. */
interface Stage {
  readonly release: Release;
  readonly cluster: ProcessCluster;
  readonly load: WriteLoad;
  readonly lease: string;
}

/** A feature that is in use during the upgrade: its flags, and its checks on the old and on the upgraded cluster. */
export interface Feature {
  readonly flags: readonly string[];
  before(cluster: ProcessCluster): Promise<void>;
  after(cluster: ProcessCluster): Promise<void>;
}

/** Runs the upgrade; throws when a write is rejected or lost, or the members differ. Returns a summary. */
export async function checkRollingUpgrade(release: Release, feature?: Feature): Promise<string> {
  const keys = mkdtempSync(join(tmpdir(), "etcd-upgrade-"));
  writeFileSync(join(keys, "jwt"), "signing key of the upgrade suite");
  const flags = [
    "--snapshot-count",
    String(snapshotCount),
    "--snapshot-catchup-entries",
    "10",
    ...(feature?.flags ?? []),
  ];
  // Unlike simple tokens, these stay valid when a member restarts.
  const jwt = `jwt,priv-key=${join(keys, "jwt")},sign-method=HS256,ttl=1h`;
  if (release.hasAuth) flags.push("--auth-token", jwt, "--bcrypt-cost", "4");
  const cluster = new ProcessCluster({ binary: join(release.root, "bin/etcd"), flags });
  let load: WriteLoad | undefined;
  try {
    for (const name of ["m1", "m2", "m3"]) await cluster.plan(name);
    await Promise.all(cluster.members.map((member) => cluster.run(member)));
    if (release.hasAuth) await enableAuth(cluster);
    const { ID: lease } = await cluster.members[0]!.client.call("Lease.LeaseGrant", { TTL: 3600 });
    load = new WriteLoad(cluster.members, lease);
    const stage = { release, cluster, load, lease };
    await feature?.before(cluster);
    await upgradeAll(stage);
    await load.stop();
    if (!release.hasAuth) await enableAuth(cluster);
    const summary = await compareMembers(stage);
    await feature?.after(cluster);
    return summary;
  } catch (error) {
    for (const { name, process } of cluster.members) console.error(`${name}: ${process?.output.slice(-2_000)}`);
    throw error;
  } finally {
    await load?.stop();
    await cluster.stop();
    rmSync(keys, { recursive: true, force: true });
  }
}

async function upgradeAll(stage: Stage): Promise<void> {
  const { cluster, release } = stage;
  const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await serveUnder(stage, second);

  await first.process!.stop();
  await catchUpBySnapshot(stage, { member: first, binary: upgraded });
  await serveUnder(stage, second);
  if (!release.hasAuth)
    await assert.rejects(first.client.call("Auth.RoleAdd", { name: "early" }), /etcdserver: not capable/);
  await serveUnder(stage, first);

  await third.process!.kill("SIGKILL");
  await catchUpBySnapshot(stage, { member: third, binary: join(release.root, "bin/etcd") });
  await serveUnder(stage, third);

  await second.process!.stop();
  await cluster.run(second, "existing", { binary: upgraded });
  await serveUnder(stage, second);
  await serveUnder(stage, third);

  // The last old member leads, and its store came from a snapshot of a new one.
  await third.process!.stop();
  await cluster.run(third, "existing", { binary: upgraded });
  await serveUnder(stage, third);
}

/** Moves the leadership, then checks writes and leases through every member. */
async function serveUnder({ cluster, load, lease }: Stage, leader: ClusterMember): Promise<void> {
  await cluster.lead(leader);
  await load.expectProgress();
  for (const { name, client } of cluster.members) {
    const { grantedTTL } = await eventually(`${name} reports the lease`, () =>
      client.call("Lease.LeaseTimeToLive", { ID: lease }),
    );
    assert.equal(grantedTTL, "3600");
  }
}

/** Starts a stopped member when the others have truncated their logs past its last entry. */
async function catchUpBySnapshot(
  { cluster, load }: Stage,
  { member, binary }: { readonly member: ClusterMember; readonly binary: string },
): Promise<void> {
  const others = cluster.members.filter((other) => other !== member);
  const snapshotsSent = async () => (await Promise.all(others.map(snapshotsSentBy))).reduce((a, b) => a + b);
  const raftIndex = async () => Number((await others[0]!.client.call("Maintenance.Status", {})).raftIndex);
  const [sentBefore, stoppedAt] = [await snapshotsSent(), await raftIndex()];
  // A member whose last snapshot of the v2 tree was slow postpones the next, by up to ten times the snapshot count.
  while ((await raftIndex()) < stoppedAt + 12 * snapshotCount) await load.expectProgress();
  // The released commits can crash with this message just after they install a snapshot; a supervisor would restart them.
  const hitKnownCrash = () => binary !== upgraded && member.process!.output.includes("No transaction to renew");
  let attempt = 0;
  for (; attempt === 0 || (attempt < 3 && hitKnownCrash()); attempt++) {
    await member.process!.exited;
    await cluster.run(member, "existing", { binary }).catch((error) => {
      if (!hitKnownCrash()) throw error;
    });
    await load.expectProgress();
  }
  // That crash proves the snapshot, and may have kept the sender from counting it.
  if (attempt > 1) return;
  await eventually(`${member.name} is sent a snapshot`, async () => (await snapshotsSent()) > sentBefore || undefined);
}

/** Enables authentication, and logs the client of every member in as root. */
export async function enableAuth({ members }: ProcessCluster): Promise<void> {
  const { client } = members[0]!;
  await client.call("Auth.RoleAdd", { name: "root" });
  await client.call("Auth.UserAdd", { name: "root", password: rootPassword });
  await client.call("Auth.UserGrantRole", { user: "root", role: "root" });
  await client.call("Auth.AuthEnable", {});
  for (const member of members) await logIn(member);
}

/** Gives the member's client a new token of the user root. */
export async function logIn({ name, client }: ClusterMember): Promise<void> {
  const { token } = await eventually(`${name} accepts a login`, () =>
    client.call("Auth.Authenticate", { name: "root", password: rootPassword }),
  );
  client.token = token;
}

/** Throws unless all members have every acknowledged write and the same state, and refuse anonymous clients. Returns a summary. */
export async function compareMembers({ cluster, load, lease }: Omit<Stage, "release">): Promise<string> {
  const stateOf = async ({ client, process }: ClusterMember) => {
    const { index, body } = await requestV2(process!.endpoint, { path: "/?recursive=true&sorted=true" });
    const { keys } = await client.call("Lease.LeaseTimeToLive", { ID: lease, keys: true });
    const { roles } = await client.call("Auth.RoleList", {});
    const { members } = await client.call("Cluster.MemberList", {});
    return { index, tree: body.node, leased: keys.map(String).sort(), roles, members };
  };
  await cluster.agreeOnKeys();
  // Keys are still expiring, so the members are read until they are at the same index.
  await eventually("all members have the same v2 tree, lease, roles and members", async () => {
    const [one, ...others] = await Promise.all(cluster.members.map(stateOf));
    for (const other of others) assert.deepEqual(other, one);
    return true;
  });
  const counts = await Promise.all(cluster.members.map((member) => load.expectAllOn(member)));
  for (const { name, client } of cluster.members) {
    const { token } = client;
    client.token = undefined;
    const read = client.call("KV.Range", { key: Buffer.from("scratch") });
    await assert.rejects(read, /user name is empty/, `${name} serves an anonymous client`);
    client.token = token;
  }
  return `${counts[0]} acknowledged writes on all members, equal hashes and v2 trees`;
}
