/** Tests replicas, `etcdctl rollback --from` and their runbooks with real processes and a file:// archive. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import {
  bin,
  eventually,
  inProcessEtcdctl,
  ProcessCluster,
  type ServerOptions,
  ServerProcess,
} from "../../harness/index.ts";
import { freshDirectory, runPage } from "../../programs/process/index.ts";

const binary = bin("etcd");
const readOnly = /the cluster is a read-only replica/;

const ctl = inProcessEtcdctl.with("--command-timeout=30s");

function printed(endpoints: string, line: string, pattern: RegExp): Promise<boolean> {
  return eventually(`${line} prints ${pattern}`, async () => {
    assert.match(await ctl.at(endpoints).text(line), pattern);
    return true;
  });
}

async function spawn(t: TestContext, options: Omit<ServerOptions, "binary">): Promise<ServerProcess> {
  const server = await ServerProcess.spawn({ binary, ...options });
  t.after(() => server.stop());
  return server;
}

async function start(t: TestContext, flags: readonly string[]): Promise<ServerProcess> {
  const server = await spawn(t, { flags });
  await server.waitUntilHealthy(60_000);
  return server;
}

test("the runbooks for rollback and failover print the documented output, and a promoted replica backs up to a new timeline", async (t) => {
  const cwd = freshDirectory(t);
  const url = `file://${cwd}/archive`;
  const primary = await start(t, ["--backup-url", url, "--backup-interval", "100ms"]);
  const replica = await start(t, ["--replica-of", url, "--backup-url", url]);
  const adapt = (command: string) => command.replace("file:///var/backups/etcd", url);
  const at = ({ endpoint }: ServerProcess) => ({ cwd, adapt, env: { ETCDCTL_ENDPOINTS: endpoint } });
  await runPage("data-tools.md", { heading: "Undo a delete", ...at(primary) });
  assert.match(await ctl.at(primary.endpoint).text("replica promote"), /not a replica/);
  assert.match(await ctl.at(replica.endpoint).text("snapshot backup-status"), /: failing\n.*until it is promoted/s);
  await primary.stop();
  await printed(replica.endpoint, "replica status", /revision: 7/);
  // This watch resumes from a revision that the primary never archived. After the promotion it must fail as compacted.
  const body = JSON.stringify({ create_request: { key: btoa("/app/color"), start_revision: 9 } });
  const events = (await fetch(`http://${replica.endpoint}/v3/watch`, { method: "POST", body })).body!.getReader();
  const nextEvent = async () => Buffer.from((await events.read()).value!).toString();
  assert.match(await nextEvent(), /"created":true/);
  await runPage("replicas.md", { heading: "Fail over", ...at(replica) });
  const raised = Number(/"compact_revision":"(\d+)"/.exec(await nextEvent())?.[1]);
  assert.ok(raised > 1e12);
  await events.cancel();

  // A replica of the promoted cluster follows the new timeline, and a rollback can reach a revision of the parent
  // timeline.
  await printed(replica.endpoint, `rollback /app/ --to-revision ${raised + 1} --from ${url}`, /Nothing to roll back/);
  const next = await start(t, ["--replica-of", url]);
  await printed(next.endpoint, "get /app/color", /green/);
  assert.match(await ctl.at(next.endpoint).text("put k v"), readOnly);
  assert.match(
    await ctl.at(replica.endpoint).text(`rollback /app/ --to-revision 2 --from ${url}`),
    /1 updated, 1 deleted/,
  );
  const restore = ["snapshot", "restore", url, "--to-revision", "2", "--data-dir", join(cwd, "restored")];
  const { stderr } = await promisify(execFile)(`${binary}utl`, [...restore, "--bump-revision=1000000000"]);
  assert.match(stderr, /warning: the archive reaches revision \d{13}, so the restored cluster reuses revisions/);
});

test("a three-member replica follows an encrypted archive, refuses gRPC, JSON and v2 writes, and accepts puts once promoted", async (t) => {
  const folder = freshDirectory(t);
  writeFileSync(join(folder, "key"), randomBytes(32).toString("hex"));
  const url = `file://${folder}/archive`;
  const key = ["--backup-key-file", join(folder, "key")];
  const primary = await start(t, ["--backup-url", url, "--backup-interval", "100ms", "--bcrypt-cost", "4", ...key]);
  await fetch(`http://${primary.endpoint}/v2/keys/old?value=1`, { method: "PUT" });
  await ctl.at(primary.endpoint).text("put k 1");
  const keyless = await spawn(t, { flags: ["--replica-of", url] });
  const cluster = await ProcessCluster.start(3, { flags: ["--replica-of", url, "--modules", ...key] });
  t.after(() => cluster.stop());
  await printed(keyless.endpoint, "replica status", /state: loading.*cannot follow its primary: .*--backup-key-file/s);
  assert.equal((await fetch(`http://${keyless.endpoint}/v2/keys/old`)).status, 503);
  await keyless.stop();

  const { endpoints } = cluster;
  await printed(endpoints, "get k", /^k\n1\n$/);
  for (const line of [
    "put k 2",
    "del k",
    "lease grant 9",
    "lease keep-alive --once 1",
    "compaction 2",
    "role add r",
    "lock l true",
    "quota set p --max-keys 1",
  ])
    assert.match(await ctl.at(endpoints).text(line), readOnly, line);
  const request = async (method: string, path: string, body: string) =>
    (
      await fetch(`http://${endpoints.split(",")[0]}${path}`, {
        method,
        body,
        headers: { "content-type": "application/json" },
      })
    ).text();
  for (const [method, path, body] of [
    ["POST", "/v3/kv/put", '{"key":"aw=="}'],
    ["PUT", "/v2/keys/new?value=1", ""],
    ["POST", "/mod/v2/lock/l?ttl=9", ""],
    ["PUT", "/v2/auth/roles/r", '{"role":"r"}'],
  ] as const)
    assert.match(await request(method, path, body), readOnly, path);

  const leader = await cluster.leader();
  for (const line of ["user add root:secret", "auth enable", "--user root:secret put k 3"])
    await ctl.at(primary.endpoint).text(line);
  await primary.stop();
  await leader.process?.kill("SIGKILL");
  await printed(endpoints, "replica status", /user name is empty/);
  await printed(endpoints, "--user root:secret replica promote", /^Promoted at revision 3/);
  await printed(endpoints, "--user root:secret put k 4", /^OK/);
  await cluster.run(leader);
  await printed(`127.0.0.1:${leader.ports[0]}`, "--user root:secret put k 5", /^OK/);
  assert.match(await ctl.at(endpoints).text("--user root:secret replica status"), /^state: promoted/);
});
