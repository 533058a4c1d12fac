/**
 * Upgrades three members of a release to the working tree, under v2 and v3 writes. Those of the last release go one at
 * a time: each mix of versions is tested with an old and with a new leader, and snapshots are sent in both directions.
 * Those of an older release all stop first.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  type ClusterMember,
  type ClusterOptions,
  eventually,
  isOutage,
  type Message,
  ProcessCluster,
  sendAuthSetup,
  snapshotsSentBy,
} from "../harness/index.ts";
import { type Build, lastCommit, type Release, upgraded } from "./releases.ts";
import { Supervisor } from "./supervisor.ts";
import { requestV2, rootPassword } from "./v2-requests.ts";
import { WriteLoad } from "./write-load.ts";

const snapshotCount = 40;
const commonFlags = [`--snapshot-count=${snapshotCount}`, "--snapshot-catchup-entries=10", "--log-level=info"];
const attemptsMax = 4;

/** The cluster under test, with its supervisor and write load. */
export interface Stage {
  readonly release: Release;
  readonly cluster: ProcessCluster;
  readonly supervisor: Supervisor;
  readonly load: WriteLoad;
  readonly lease: string;
}

/** A feature that is in use during the upgrade: its settings, and its checks on the old and on the upgraded cluster. */
export interface Feature {
  readonly flags?: readonly string[];
  readonly cluster?: Pick<ClusterOptions, "bootstrapExpect" | "place">;
  /** The number of members, three by default. For any other size, `upgrade` must be set too. */
  readonly size?: number;
  readonly before?: (stage: Stage) => Promise<void>;
  readonly upgrade?: (stage: Stage) => Promise<void>;
  readonly after?: (stage: Stage) => Promise<void>;
}

/**
 * Runs the upgrade; throws when a member crashes, a write is rejected or lost, or the members differ. Returns a
 * summary.
 */
export async function checkRollingUpgrade(release: Release, feature: Feature = {}): Promise<string> {
  const cluster = await planCluster(release, feature);
  const supervisor = new Supervisor(cluster);
  let load: WriteLoad | undefined;

  try {
    await Promise.all(cluster.members.map((member) => supervisor.start(member, release)));
    if (release.hasAuth) await enableAuthWithRetries(cluster);
    const { ID: lease } = await callWithRetries(cluster.members[0]!, "Lease.LeaseGrant", { TTL: 3600 });

    load = new WriteLoad(cluster.members, lease);
    const stage = { release, cluster, supervisor, load, lease };
    const summary = await Promise.race([upgradeAndCompare(stage, feature), supervisor.failed]);
    return release.knownCrash === undefined
      ? summary
      : `${summary}, ${supervisor.crashes.length} known crashes of the release`;
  } finally {
    supervisor.close();
    await load?.stop();
    await cluster.stop();
  }
}

async function planCluster({ hasAuth }: Release, feature: Feature): Promise<ProcessCluster> {
  const flags = [...commonFlags, ...(feature.flags ?? [])];
  const cluster = await ProcessCluster.plan(feature.size ?? 3, { ...feature.cluster, flagsOf: () => flags });

  if (hasAuth) {
    // Unlike simple tokens, JWTs stay valid when a member restarts.
    const keyFile = join(cluster.dir, "jwt");
    writeFileSync(keyFile, "signing key of the upgrade suite");
    flags.push("--auth-token", `jwt,priv-key=${keyFile},sign-method=HS256,ttl=1h`, "--bcrypt-cost", "4");
  }
  return cluster;
}

async function upgradeAndCompare(stage: Stage, feature: Feature): Promise<string> {
  const { release, cluster, load } = stage;
  const { before, upgrade = release.commit === lastCommit ? upgradeThree : upgradeStopped, after } = feature;
  const memberIds = () => Promise.all(cluster.members.map(async (member) => (await statusOf(member)).header.memberId));
  const idsBefore = await memberIds();
  await before?.(stage);

  await upgrade(stage);
  await load.stop();
  assert.deepEqual(await memberIds(), idsBefore, "a member was replaced instead of upgraded");

  if (!release.hasAuth) await enableAuthWithRetries(cluster);
  const summary = await compareMembers(stage);
  await after?.(stage);
  return summary;
}

async function upgradeThree(stage: Stage): Promise<void> {
  const { cluster, supervisor, release } = stage;
  const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await serveUnder(stage, second);

  await supervisor.stop(first);
  await catchUpBySnapshot(stage, first, upgraded);
  await serveUnder(stage, second);
  await serveUnder(stage, first);

  await supervisor.stop(third, "SIGKILL");
  await catchUpBySnapshot(stage, third, release);
  await serveUnder(stage, third);

  await supervisor.stop(second);
  await supervisor.start(second, upgraded);
  await serveUnder(stage, second);
  await serveUnder(stage, third);

  // Upgrade the last old member. It is the leader, and its store came from an upgraded member's snapshot.
  await supervisor.stop(third);
  await supervisor.start(third, upgraded);
  await serveUnder(stage, third);
}

/** Stops all members while they take writes, and starts them with the working tree's build. */
export async function upgradeStopped(stage: Stage): Promise<void> {
  const { cluster, supervisor, load } = stage;
  await load.expectProgress();
  await Promise.all(cluster.members.map((member) => supervisor.stop(member)));
  await Promise.all(cluster.members.map((member) => supervisor.start(member, upgraded)));
  await serveUnder(stage, cluster.members[0]!);
}

/** Restarts one member after the other with each of `builds` in turn. */
export async function rollThrough(stage: Stage, builds: readonly Build[]): Promise<void> {
  for (const build of builds)
    for (const member of stage.cluster.members) {
      await stage.supervisor.stop(member);
      await stage.supervisor.start(member, build);
      await serveUnder(stage, member);
    }
}

/** Transfers leadership to `leader`, then checks writes and leases through every member. */
export async function serveUnder({ cluster, load, lease }: Stage, leader: ClusterMember): Promise<void> {
  await cluster.lead(leader);
  await load.expectProgress();
  for (const { name, client } of cluster.members) {
    const { grantedTTL } = await eventually(`${name} reports the lease`, () =>
      client.call("Lease.LeaseTimeToLive", { ID: lease }),
    );
    assert.equal(grantedTTL, "3600");
  }
}

/**
 * Appends entries until the other members have compacted their logs, then starts the stopped `member` and checks that
 * it is sent a snapshot.
 */
export async function catchUpBySnapshot(stage: Stage, member: ClusterMember, build: Build): Promise<void> {
  const { cluster, supervisor, load } = stage;
  const others = cluster.members.filter((other) => other !== member);

  await load.expectProgress();
  // Append 12 times `snapshotCount` entries, because after a slow snapshot of the v2 tree, a member may wait for up to
  // 10 times as many entries as usual before the next snapshot.
  await appendEntries(others[0]!, 12 * snapshotCount);
  await load.expectProgress();

  const snapshotsSent = () => Promise.all(others.map(snapshotsSentBy));
  const sentBefore = await eventually("the members report their snapshots", snapshotsSent);
  const crashesBefore = supervisor.crashes.length;
  await supervisor.start(member, build);
  await load.expectProgress();

  await eventually(`${member.name} is sent a snapshot`, async () => {
    // The release's known crash also proves that a snapshot was installed, even if the sender's metric did not count
    // it.
    if (supervisor.crashes.includes(member, crashesBefore)) return true;
    return (await snapshotsSent()).some((count, index) => count > sentBefore[index]!) || undefined;
  });
}

/**
 * Appends `count` or more log entries that change no key, in batches. This takes a fraction of the time that the
 * writers would need.
 */
async function appendEntries(member: ClusterMember, count: number): Promise<void> {
  const append = () => callWithRetries(member, "KV.DeleteRange", { key: Buffer.from("none") });

  for (let appended = 0; appended < count; appended += snapshotCount)
    await Promise.all(Array.from({ length: snapshotCount }, append));
}

function statusOf({ name, client }: ClusterMember): Promise<Message> {
  return eventually(`${name} reports its status`, () => client.call("Maintenance.Status", {}));
}

/**
 * Sends a write, and retries it after an outage. Resolves to undefined if an earlier attempt turns out to have taken
 * effect.
 */
async function callWithRetries({ name, client }: ClusterMember, method: string, request: Message): Promise<Message> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await client.call(method, request);
    } catch (error) {
      // "user name is empty" means that an earlier AuthEnable succeeded, so this anonymous retry is rejected.
      if (attempt > 1 && /name already exists|user name is empty/.test(String(error))) return undefined;
      if (attempt === attemptsMax || !isOutage(error)) throw error;
      console.log(`        repeating ${method} at ${name}: ${String(error)}`);
    }
  }
}

/** Enables authentication, and logs each member's client in as root. */
export async function enableAuthWithRetries({ members }: ProcessCluster): Promise<void> {
  const [first] = members as [ClusterMember];
  const call = (method: string, request: Message) => callWithRetries(first, method, request);
  await sendAuthSetup({ call }, [{ name: "root", password: rootPassword }]);

  for (const member of members) await logIn(member);
}

/** Gives the member's client a new token of the user root. */
export async function logIn({ name, client }: ClusterMember): Promise<void> {
  const { token } = await eventually(`${name} accepts a login`, () =>
    client.call("Auth.Authenticate", { name: "root", password: rootPassword }),
  );
  client.token = token;
}

/**
 * Throws unless all members have every acknowledged write and the same state, and refuse anonymous clients. Returns a
 * summary.
 */
export async function compareMembers({ cluster, load, lease }: Omit<Stage, "release" | "supervisor">): Promise<string> {
  load.expectNoRejection();

  const stateOf = async ({ client, process }: ClusterMember) => {
    const { index, body } = await requestV2(process!.endpoint, { path: "/?recursive=true&sorted=true" });
    const { keys } = await client.call("Lease.LeaseTimeToLive", { ID: lease, keys: true });
    const { roles } = await client.call("Auth.RoleList", {});
    const { members } = await client.call("Cluster.MemberList", {});
    return { index, tree: body.node, leased: keys.map(String).sort(), roles, members };
  };

  await cluster.agreeOnKeys();
  // v2 keys are still expiring, so retry until all members are at the same index.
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
  return (
    `${counts[0]} acknowledged writes on all members, equal hashes and v2 trees, ` +
    `${load.outageCount} writes failed in outages`
  );
}
