/**
 * Tests how clients recover when their member restarts with the same cluster ID and older data. They connect both
 * directly and through the gRPC proxy.
 */
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { bin, eventually, freePorts, ServerProcess } from "../../harness/index.ts";
import { startProxy } from "../proxy/index.ts";

const binary = bin("etcd");
const ttlSeconds = 600;

/**
 * Starts a mirror, watches, a lock, an election and a registration. Resolves to a function that checks them after the
 * restore.
 */
async function follow(client: EtcdClient, name: string): Promise<() => Promise<void>> {
  const mirror = await client.mirror({ prefix: "config/" });
  const watchers = [client.watch({ prefix: "config/" }), client.watch({ prefix: "config/" })];
  await Promise.all(watchers.map((watcher) => watcher.started()));
  const lock = await client.lock(name, { ttlSeconds });
  const election = client.election(`${name}-election`);
  const leadership = await election.campaign("lost", { ttlSeconds });
  const leaders = election.observe();
  assert.equal((await leaders.next()).value?.value, "lost");
  const nextLeader = leaders.next();
  const waiting = assert.rejects(client.lock(name, { ttlSeconds }), { code: "mutexSessionExpired" });
  await eventually("the waiter is queued", async () => (await client.count({ prefix: `${name}/` })) === 2 || undefined);
  await client.register(`services/${name}`, "here", { ttlSeconds });
  return async () => {
    for (const watcher of watchers) await assert.rejects(watcher.next(), { code: "historyChanged" });
    await waiting;
    await eventually("the holders notice", async () => (lock.signal.aborted && leadership.signal.aborted) || undefined);
    await eventually("the service is registered again", () => client.get(`services/${name}`));
    await eventually("the mirror reloads", async () => mirror.get("config/db")?.value === "restored" || undefined);
    await client.put(`config/${name}`, "new");
    await mirror.sync();
    assert.equal(mirror.get(`config/${name}`)?.value, "new");
    await election.campaign("new");
    assert.equal((await nextLeader).value?.value, "new");
  };
}

test("watches, mirrors, locks, elections and registrations detect that the member was restored to an older revision", async (t) => {
  const root = mkdtempSync(join(tmpdir(), "etcd-restore-"));
  const dataDir = join(root, "data");
  const backup = join(root, "backup");
  const ports = (await freePorts(2)) as [number, number];
  let server = await ServerProcess.start({ binary, ports, dataDir });
  const proxy = await startProxy(["--endpoints", server.endpoint]);
  const direct = new EtcdClient({ endpoints: server.endpoint });
  const proxied = new EtcdClient({ endpoints: proxy.endpoint });
  t.after(async () => {
    await Promise.all([direct.close(), proxied.close()]);
    await Promise.all([proxy.stop(), server.stop()]);
    rmSync(root, { recursive: true });
  });
  await direct.put("config/db", "restored");
  await server.stop();
  cpSync(dataDir, backup, { recursive: true });
  server = await ServerProcess.start({ binary, ports, dataDir });
  await Promise.all(Array.from({ length: 50 }, () => direct.put("config/db", "lost")));
  const checks = [await follow(direct, "direct"), await follow(proxied, "proxied")];
  await server.kill();
  server = await ServerProcess.start({ binary, ports, dataDir: backup });
  await Promise.all(checks.map((check) => check()));
});
