/**
 * Corrupts one member's data in a cluster of real processes: tests what an operator sees, and how the cluster is
 * repaired.
 */
import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { exportDirectory } from "@etcd-ts/server/node";
import { type ClusterMember, eventually, ProcessCluster } from "../../harness/index.ts";

const flags = ["--corrupt-check-time", "300ms", "--log-level", "warn"];
const marker = "a value that is easy to find";
const corrupt = { code: 15, details: "etcdserver: corrupt cluster" };
const cluster = new ProcessCluster({ flags });
let bad: ClusterMember;

before(async () => {
  for (const name of ["m1", "m2", "m3"]) await cluster.plan(name);
  await Promise.all(cluster.members.map((member) => cluster.run(member)));
  const leader = await cluster.leader();
  bad = cluster.members.find((member) => member !== leader)!;
});
after(() => cluster.stop());

const put = ({ client }: ClusterMember, key: string, value = "") =>
  client.call("KV.Put", { key: Buffer.from(key), value: Buffer.from(value) }, 5_000);

async function idOf({ client }: ClusterMember): Promise<string> {
  const { header } = await client.call("Maintenance.Status", {}, 5_000);
  return header.memberId;
}

/**
 * Changes one letter of a stored value without breaking a checksum, by editing an exported database that the next start
 * imports.
 */
async function damage(dataDir: string): Promise<void> {
  const { path } = await exportDirectory({ dataDir, walDir: undefined, dropsV2: false }, 0);
  rmSync(join(dataDir, "member", "store"), { recursive: true });
  const bytes = readFileSync(path);
  assert.ok(bytes.includes(marker), "the value is in the file");
  bytes.write("X", bytes.indexOf(marker));
  writeFileSync(path, bytes);
}

test("a corrupt store raises a CORRUPT alarm for its member, after which all members reject writes but reads still work", async () => {
  await put(cluster.members[0]!, "kept", marker);
  await cluster.agree();
  const memberID = await idOf(bad);
  await bad.process!.stop();
  await damage(bad.process!.dataDir);
  await cluster.spawn(bad, "new");
  const good = cluster.members.find((member) => member !== bad)!;
  const { alarms } = await eventually("the alarm is raised", async () => {
    const response = await good.client.call("Maintenance.Alarm", { action: 0 }, 2_000);
    return response.alarms.length > 0 ? response : undefined;
  });
  assert.deepEqual(alarms, [{ memberID, alarm: "Corrupt" }]);
  for (const member of cluster.members) {
    await eventually("the member hears of it", async () => {
      await assert.rejects(put(member, "other"), corrupt);
      return true;
    });
    const ready = await fetch(`http://127.0.0.1:${member.ports[0]}/readyz`);
    assert.equal(ready.status, 503);
    assert.match(await ready.text(), /^\[-\]data_corruption failed: alarm activated: CORRUPT$/m);
    assert.match(member.process!.output, /"alarm":"CORRUPT","from":"[0-9a-f]+","msg":"alarm raised"/);
  }
  const { kvs } = await good.client.call("KV.Range", { key: Buffer.from("kept") }, 5_000);
  assert.equal(String(kvs[0].value), marker);
});

test("with InitialCorruptCheck the corrupt member exits at startup, and logs its own ID in the error", async () => {
  const id = BigInt(await idOf(bad)).toString(16);
  await bad.process!.stop();
  const process = await cluster.spawn(bad, "new", { flags: ["--feature-gates", "InitialCorruptCheck=true"] });
  assert.deepEqual(await process.exited, { code: 1, signal: null });
  assert.ok(process.output.includes(`${id} found data inconsistency with peers`), process.output);
});

test("the cluster accepts writes again after the corrupt member is replaced and the alarm is disarmed", async () => {
  const good = cluster.members.find((member) => member !== bad)!;
  const { members } = await good.client.call("Cluster.MemberList", {}, 5_000);
  const { ID } = members.find(({ name }: { name: string }) => name === bad.name);
  await eventually("the member is removed", () => good.client.call("Cluster.MemberRemove", { ID }, 5_000));
  rmSync(bad.process!.dataDir, { recursive: true });
  // Retry, because members reject MemberAdd until they have been connected to each other for a few seconds.
  await eventually("a place for the new one", () =>
    good.client.call("Cluster.MemberAdd", { peerURLs: [bad.peerUrl] }, 5_000),
  );
  const joining = cluster.run(bad, "existing");
  await good.client.call("Maintenance.Alarm", { action: 2, memberID: ID, alarm: 2 }, 5_000);
  await joining;
  for (const member of cluster.members) await put(member, `from ${member.name}`);
  await cluster.agree();
  const { alarms } = await good.client.call("Maintenance.Alarm", { action: 0 }, 5_000);
  assert.deepEqual(alarms, []);
});
