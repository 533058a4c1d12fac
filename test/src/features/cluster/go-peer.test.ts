/** Tests the peer protocol in both directions, with an etcd-ts member among Go etcd 3.4 members. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { type ClusterMember, eventually, ProcessCluster, skipWithout } from "../../harness/index.ts";

const options = { skip: skipWithout("etcd") };
const go = { binary: "etcd" };
const ours = { flags: ["--log-level", "warn"] };
const cluster = new ProcessCluster();

before(async () => {
  if (options.skip) return;
  for (const name of ["go1", "go2", "ts1"]) await cluster.plan(name);
  await Promise.all(cluster.members.map((member) => cluster.run(member, "new", startOf(member))));
});
after(() => cluster.stop());

function startOf({ name }: ClusterMember) {
  return name.startsWith("go") ? go : ours;
}

function named(name: string): ClusterMember {
  return cluster.members.find((member) => member.name === name)!;
}

async function put({ client }: ClusterMember, key: string): Promise<void> {
  await client.call("KV.Put", { key: Buffer.from(key), value: Buffer.from("x") }, 5_000);
}

test(
  "a cluster bootstrapped with etcd-ts and etcd 3.4 members accepts writes on each, and has cluster version 3.4.0",
  options,
  async () => {
    for (const member of cluster.members) {
      await put(member, `from ${member.name}`);
      const { members } = await member.client.call("Cluster.MemberList", {}, 5_000);
      const started = members.map(({ name }: { name: string }) => name);
      assert.deepEqual(started.sort(), ["go1", "go2", "ts1"]);
      await eventually("the version is that of the oldest", async () => {
        const version = await fetch(`http://127.0.0.1:${member.ports[0]}/version`);
        return ((await version.json()) as { etcdcluster: string }).etcdcluster === "3.4.0" ? true : undefined;
      });
    }
    await cluster.agreeOnKeys();
  },
);

test(
  "under any leader, every member accepts writes, leases and compactions, and all stay consistent",
  options,
  async () => {
    for (const leader of [...cluster.members, ...cluster.members]) {
      await cluster.lead(leader);
      for (const member of cluster.members) {
        await put(member, `led by ${leader.name}`);
        const { ID } = await member.client.call("Lease.LeaseGrant", { TTL: 60 }, 5_000);
        await member.client.call("KV.Put", { key: Buffer.from("leased"), lease: ID }, 5_000);
        for (const { client } of cluster.members) {
          const { TTL, keys } = await client.call("Lease.LeaseTimeToLive", { ID, keys: true }, 5_000);
          assert.deepEqual([Number(TTL) >= 50, keys.length], [true, 1]);
        }
        await member.client.call("Lease.LeaseRevoke", { ID }, 5_000);
        const { header } = await member.client.call("KV.DeleteRange", { key: Buffer.from("none") }, 5_000);
        await member.client.call("KV.Compact", { revision: header.revision }, 5_000);
      }
      await cluster.agreeOnKeys();
    }
  },
);

test("a killed etcd-ts or Go leader is replaced, and catches up after it restarts", options, async () => {
  for (const name of ["ts1", "go1"]) {
    const victim = named(name);
    await cluster.lead(victim);
    await victim.process!.kill("SIGKILL");
    const rest = cluster.members.filter((member) => member !== victim);
    await eventually("writes go on", async () => put(rest[0]!, `without ${name}`).then(() => true));
    await cluster.run(victim, "new", startOf(victim));
    await cluster.agreeOnKeys();
  }
});

test(
  "an etcd-ts member joins as a learner under an etcd 3.4 leader, is promoted, and can then lead",
  options,
  async () => {
    await cluster.lead(named("go1"));
    const next = await cluster.plan("ts2");
    const { member } = await eventually("it is added", () =>
      named("go2").client.call("Cluster.MemberAdd", { peerURLs: [next.peerUrl], isLearner: true }, 5_000),
    );
    await cluster.run(next, "existing", ours);
    await eventually("it is promoted", async () => {
      await named("ts1").client.call("Cluster.MemberPromote", { ID: member.ID }, 5_000);
      return true;
    });
    await cluster.lead(next);
    await put(next, "from the newcomer");
    await cluster.agreeOnKeys();
  },
);
