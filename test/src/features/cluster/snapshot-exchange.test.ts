/**
 * Sends snapshots between etcd-ts and Go etcd in both directions, to a member that was down and to a new one.
 * `ETCD_TS_PEER` names the Go binary; the default is the installed one.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, before, test } from "node:test";
import { type ClusterMember, eventually, ProcessCluster, snapshotsSentBy } from "../../harness/index.ts";

const binary = process.env["ETCD_TS_PEER"] ?? "etcd";
const release = /etcd Version: (\d+\.\d+)/.exec(String(spawnSync(binary, ["--version"]).stdout))?.[1];
const options = { skip: release === undefined ? "etcd is not installed" : false };
/** Whether the Go release under test still serves the v2 API. */
const keepsV2 = release === "3.4" || release === "3.5";
const etcd = { binary, flags: ["--snapshot-count", "100", ...(keepsV2 ? ["--enable-v2"] : [])] };
const ours = { flags: ["--snapshot-count", "20", "--snapshot-catchup-entries", "5", "--log-level", "warn"] };
const keyCount = 200;

const cluster = new ProcessCluster();
const named = (name: string): ClusterMember => cluster.members.find((member) => member.name === name)!;
const namesOf = (members: readonly { name: string }[]) => members.map(({ name }) => name).sort();
const startOf = ({ name }: ClusterMember) => (name.startsWith("etcd") ? etcd : ours);

before(async () => {
  if (release === undefined) return;
  for (const name of ["etcd1", "etcd2", "ours1"]) await cluster.plan(name);
  await Promise.all(cluster.members.map((member) => cluster.run(member, "new", startOf(member))));
});
after(() => cluster.stop());

async function put({ client }: ClusterMember, key: string, lease = "0"): Promise<void> {
  await client.call("KV.Put", { key: Buffer.from(key), value: Buffer.from("x"), lease });
}

/** Writes keys through `leader`, then advances the log so far that a lagging member needs a snapshot to catch up. */
async function leaveBehind(leader: ClusterMember): Promise<{ lease: string }> {
  await cluster.lead(leader);
  const { ID: lease } = await leader.client.call("Lease.LeaseGrant", { TTL: 600 });
  await put(leader, `leased by ${leader.name}`, lease);
  if (keepsV2) await v2(leader, { value: leader.name });
  await Promise.all(Array.from({ length: keyCount }, (_, i) => put(leader, `key ${i}`)));
  await cluster.outrun(leader);
  return { lease };
}

/**
 * Returns the number of snapshots sent by all members except `late`. It does not count only the leader's, because
 * leadership may move on a busy machine.
 */
async function snapshotsFor(late: ClusterMember): Promise<number> {
  const counts = await Promise.all(cluster.members.filter((member) => member !== late).map(snapshotsSentBy));
  return counts.reduce((sum, count) => sum + count, 0);
}

async function v2(member: ClusterMember, form?: Record<string, string>): Promise<unknown> {
  const url = `http://127.0.0.1:${member.ports[0]}/v2/keys/${form === undefined ? "?recursive=true" : "kept"}`;
  const response = await fetch(url, form && { method: "PUT", body: new URLSearchParams(form) });
  return [response.headers.get("x-etcd-index"), ((await response.json()) as { node: unknown }).node];
}

/** Checks that the member has all of the leader's data, also after a restart. */
async function check(late: ClusterMember, { leader, lease }: { leader: ClusterMember; lease: string }): Promise<void> {
  for (const isAgain of [false, true]) {
    if (isAgain) {
      await late.process!.kill("SIGKILL");
      await cluster.run(late, "new", startOf(late));
    }
    await put(late, `from ${late.name}`);
    await cluster.agreeOnKeys();
    const { keys } = await late.client.call("Lease.LeaseTimeToLive", { ID: lease, keys: true });
    assert.equal(keys.length, 1);
    const { members } = await late.client.call("Cluster.MemberList", {});
    assert.deepEqual(namesOf(members), namesOf(cluster.members));
    if (keepsV2) assert.deepEqual(await v2(late), await v2(leader));
  }
  await cluster.lead(late);
}

for (const [lateName, leaderName] of [
  ["etcd2", "ours1"],
  ["ours1", "etcd1"],
] as const)
  test(`${lateName} catches up from a snapshot sent by ${leaderName} after a long downtime`, options, async () => {
    const late = named(lateName);
    const leader = named(leaderName);
    await late.process!.kill("SIGKILL");
    const { lease } = await leaveBehind(leader);
    const before = await snapshotsFor(late);
    await cluster.run(late, "new", startOf(late));
    await check(late, { leader, lease });
    assert.ok((await snapshotsFor(late)) > before);
  });

test(
  "without --snapshot-catchup-entries, etcd2 catches up from the WAL of ours1, which has restarted",
  options,
  async () => {
    const late = named("etcd2");
    const leader = named("ours1");
    await late.process!.kill("SIGKILL");
    const { lease } = await leaveBehind(leader);
    await leader.process!.stop();
    await cluster.run(leader, "new", { flags: ["--snapshot-count", "20", "--log-level", "info"] });
    await cluster.lead(leader);

    await cluster.run(late, "new", etcd);
    await check(late, { leader, lease });
    assert.equal(await snapshotsSentBy(leader), 0);
    assert.match(JSON.stringify(leader.process!.log), /sending a follower entries from the WAL/);
  },
);

for (const [newName, leaderName] of [
  ["ours2", "etcd1"],
  ["etcd3", "ours1"],
] as const)
  test(`${newName} joins as a learner, gets a snapshot from ${leaderName}, and is promoted`, options, async () => {
    const leader = named(leaderName);
    const { lease } = await leaveBehind(leader);
    const late = await cluster.plan(newName);
    const { member } = await eventually("it is added", () =>
      leader.client.call("Cluster.MemberAdd", { peerURLs: [late.peerUrl], isLearner: true }),
    );
    const before = await snapshotsFor(late);
    await cluster.run(late, "existing", startOf(late));
    assert.ok((await snapshotsFor(late)) > before);
    await eventually("it is promoted", async () => {
      await leader.client.call("Cluster.MemberPromote", { ID: member.ID });
      return true;
    });
    await eventually("it has applied its promotion", async () =>
      (await late.client.call("Cluster.MemberList", {})).members.length > 0 ? true : undefined,
    );
    await check(late, { leader, lease });
  });
