import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { EtcdServer } from "./index.ts";

// Not a unit test: members listen on ports.

async function newDirectory(t: TestContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), "etcd-embedded-"));
  t.after(() => rm(path, { recursive: true }));
  return path;
}

test("a stopped leader is replaced, and after a restart listens on the same port and catches up on missed writes", async () => {
  await using cluster = await EtcdServer.startCluster(3, { listen: true });
  const { urls } = cluster;
  const leader = cluster.leader!;
  const watcher = leader.client().watch("a");
  await watcher.started();

  await leader.stop();
  assert.deepEqual([leader.isRunning, cluster.leader?.isRunning], [false, true]);
  await assert.rejects(leader.client({ retryTimeoutMs: 0 }).get("a"), { code: "unavailable" });
  await cluster.client().put("a", "1");

  await leader.restart();
  await using outside = new EtcdClient({ endpoints: leader.urls });
  assert.equal((await watcher.next()).value?.value, "1");
  assert.deepEqual((await outside.members.list()).flatMap(({ clientUrls }) => clientUrls).sort(), urls.sort());
});

test("an isolated leader is replaced, and has stale data until it is reconnected", async () => {
  await using cluster = await EtcdServer.startCluster(3);
  const leader = cluster.leader!;
  const client = leader.client();

  await leader.isolate();
  await cluster.leader!.client().put("a", "1");
  assert.equal(await client.get("a", { serializable: true }), undefined);

  await leader.reconnect();
  assert.equal((await client.get("a"))?.value, "1");
});

test("members that were all stopped restart one by one with their data, in memory and on disk", async (t) => {
  for (const options of [{}, { dataDir: await newDirectory(t), flags: { "unsafe-no-fsync": true } }]) {
    await using cluster = await EtcdServer.startCluster(3, options);
    const client = cluster.client();
    await client.put("a", "1");

    for (const member of cluster.members) await member.stop();
    assert.equal(cluster.leader, undefined);

    for (const member of cluster.members) await member.restart();
    assert.equal((await client.get("a"))?.value, "1");
  }
});

test("a member that is restarted while isolated runs only after reconnect(), and restart() rejects once the cluster has stopped", async () => {
  await using cluster = await EtcdServer.startCluster(3);
  const member = cluster.members[0]!;

  await member.isolate();
  await Promise.all([member.restart(), member.restart()]);
  assert.equal(member.isRunning, false);
  await member.reconnect();
  assert.equal(member.isRunning, true);

  await member.isolate();
  await member.restart();
  await cluster.stop();
  await assert.rejects(member.restart(), /stopped server/);
});

test("a restart rejects if the member's port has been taken, and works once it is free", async () => {
  await using server = await EtcdServer.start({ listen: true });
  const member = server.members[0]!;
  await server.client().put("a", "1");
  await member.stop();

  await using other = await EtcdServer.start({ listen: new URL(member.urls[0]!).host });
  await assert.rejects(member.restart(), /EADDRINUSE/);

  await other.stop();
  await member.restart();
  assert.equal((await server.client().get("a"))?.value, "1");
});

test("a follower whose restart failed keeps the entries that it acknowledged during the attempt", async () => {
  await using cluster = await EtcdServer.startCluster(3, { listen: true });
  const member = cluster.members[0]!;
  await member.stop();
  await cluster.client().put("a", "1");

  await using other = await EtcdServer.start({ listen: new URL(member.urls[0]!).host });
  await assert.rejects(member.restart(), /EADDRINUSE/);

  await other.stop();
  await member.restart();
  assert.equal((await member.client().get("a"))?.value, "1");
});

test("a cluster fails to start, instead of waiting for a quorum, if most members cannot start", async (t) => {
  const dataDir = await newDirectory(t);
  for (const name of ["m2", "m3"]) await writeFile(join(dataDir, name), "");

  await assert.rejects(EtcdServer.startCluster(3, { dataDir }), /m[23]/);
});
