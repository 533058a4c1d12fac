/** Converts Go etcd 3.4 members to etcd-ts one by one: each is killed, and etcd-ts starts on its data directory. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { eventually, ProcessCluster, skipWithout } from "../../harness/index.ts";

const cluster = new ProcessCluster({ flags: ["--enable-v2"] });
after(() => cluster.stop());

const bytes = (text: string) => Buffer.from(text);

test("a cluster of etcd 3.4 is converted to etcd-ts one member at a time, with all its data", {
  skip: skipWithout("etcd"),
}, async () => {
  for (const name of ["m1", "m2", "m3"]) await cluster.plan(name);
  const { members } = cluster;
  await Promise.all(members.map((member) => cluster.run(member, "new", { binary: "etcd" })));
  const { client } = members[0]!;
  const { ID: lease } = await client.call("Lease.LeaseGrant", { TTL: 600 }, 5_000);
  for (let at = 0; at < 30; at++) await client.call("KV.Put", { key: bytes(`k${at % 20}`), lease }, 5_000);
  await client.call("KV.DeleteRange", { key: bytes("k3") }, 5_000);
  await client.call("KV.Compact", { revision: 12 }, 5_000);
  await client.call("Auth.UserAdd", { name: "ann", password: "secret" }, 5_000);
  const v2Url = ({ ports }: (typeof members)[number]) => `http://127.0.0.1:${ports[0]}/v2/keys/old`;
  await fetch(v2Url(members[0]!), { method: "PUT", body: new URLSearchParams({ value: "kept" }) });
  await cluster.agreeOnKeys();

  for (const member of members) {
    await member.process!.kill("SIGKILL");
    await cluster.run(member);
    await eventually("writes go on", async () => {
      await member.client.call("KV.Put", { key: bytes(`from ${member.name}`) }, 5_000);
      return true;
    });
    await cluster.agreeOnKeys();
  }

  for (const member of members) {
    const { keys } = await member.client.call("Lease.LeaseTimeToLive", { ID: lease, keys: true }, 5_000);
    const { users } = await member.client.call("Auth.UserList", {}, 5_000);
    const { node } = (await (await fetch(v2Url(member))).json()) as { node: { value: string } };
    assert.deepEqual([keys.length, users, node.value], [19, ["ann"], "kept"]);
  }
});
