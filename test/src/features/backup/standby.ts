/**
 * A primary with authentication, a quota and a rate limit backs up to S3. A replica follows it, grows by a member and
 * is promoted. Then a restore is killed halfway and run again. Both copies must enforce the primary's permissions and
 * quota, and list its rate limit.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { bin, EtcdClient, eventually, ProcessCluster, ServerProcess } from "../../harness/index.ts";
import { attempt, memberFlags, printed, snapshot } from "./commands.ts";
import { openS3 } from "./destinations.ts";

const root = "--user root:secret";
const alice = "--user alice:secret";
const binary = bin("etcd");

/** Runs the standby replica scenario in an empty folder, and returns a one-line summary. */
export async function runStandby(dir: string): Promise<string> {
  const destination = await openS3(dir);
  try {
    await fillPrimary(destination.url);
    await checkReplica(destination.url);
    await checkRestore(destination.url, join(dir, "restored"));
    const settings = "the users, the quota and the rate limit";
    return `a replica with a new member, and a restore after a killed one, have ${settings}`;
  } finally {
    await destination.stop();
  }
}

async function fillPrimary(url: string): Promise<void> {
  const flags = ["--backup-url", url, "--backup-snapshot-interval", "2s", "--bcrypt-cost", "4"];
  const primary = await ServerProcess.start({ binary, flags });
  const client = new EtcdClient(primary.endpoint);
  try {
    for (let i = 0; i < 12; i++)
      await client.call("KV.Put", { key: Buffer.from(`large${i}`), value: randomBytes(1_000_000) });
    await printed(primary.endpoint, "quota set /team/ --max-keys 1", /./);
    await printed(primary.endpoint, "snapshot backup-status", /last snapshot: +revision 13 /);
    for (const line of [
      "rate-limit set alice --writes 77",
      "role add team",
      "role grant-permission team readwrite /team/ --prefix",
      "user add alice:secret",
      "user grant-role alice team",
      "user add root:secret",
      "auth enable",
      `${alice} put /team/a 1`,
    ])
      await printed(primary.endpoint, line, /^(?!Error)/);
    await printed(primary.endpoint, `${root} snapshot backup-status`, /newest restorable: revision 14 /);
  } finally {
    client.close();
    await primary.stop();
  }
}

async function checkReplica(url: string): Promise<void> {
  const cluster = await ProcessCluster.start(1, { flags: ["--replica-of", url] });
  try {
    const first = cluster.endpoints;
    await printed(first, `${alice} get /team/a`, /^\/team\/a\n1\n$/);
    const added = await cluster.plan("m2");
    await printed(first, `${root} member add m2 --peer-urls ${added.peerUrl}`, /added to cluster/);
    await cluster.run(added, "existing");
    const second = added.process!.endpoint;
    await printed(second, `${alice} get /team/a`, /^\/team\/a\n1\n$/);
    await printed(second, `${root} put k v`, /read-only replica/);
    await printed(second, `${alice} replica promote`, /permission denied/);
    await printed(second, `${root} replica promote`, /^Promoted at revision 14\./);
    await checkPolicies(second);
  } finally {
    await cluster.stop();
  }
}

async function checkRestore(url: string, dataDir: string): Promise<void> {
  const args = [url, "--data-dir", dataDir, ...memberFlags("default", { default: "http://localhost:2380" })];
  const killed = spawn(bin("etcdutl"), ["snapshot", "restore", ...args], { stdio: "ignore" });
  const closed = once(killed, "close");
  await eventually("the restore has begun", async () => existsSync(join(dataDir, "member/store")) || undefined);
  killed.kill("SIGKILL");
  await closed;
  const listeners = ["--listen-client-urls", "http://127.0.0.1:0", "--listen-peer-urls", "http://127.0.0.1:0"];
  const refused = await attempt("etcd", [
    "--data-dir",
    dataDir,
    ...listeners,
    "--advertise-client-urls",
    "http://127.0.0.1:0",
  ]);
  assert.match(refused.output, /the restore into data-dir .* has not finished/);
  await snapshot("restore", ...args);
  const restored = await ServerProcess.start({ binary, dataDir });
  await checkPolicies(restored.endpoint).finally(() => restored.stop());
}

async function checkPolicies(endpoint: string): Promise<void> {
  await printed(endpoint, `${alice} put /team/a 2 -w json`, /"revision":\d{13},/);
  await printed(endpoint, `${alice} put /team/b 2`, /quota exceeded/);
  await printed(endpoint, `${alice} get large0`, /permission denied/);
  await printed(endpoint, `${root} rate-limit list`, /alice.*77/);
}
