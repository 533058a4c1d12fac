/**
 * Tests the last member of a cluster after a restart without a quorum: its data can be read and saved, and it reports
 * that it is not ready.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { bin, eventually, freePorts, ServerProcess } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

test("without a quorum, a restarted member serves logins, serializable reads and snapshots, but rejects writes", async (t) => {
  const folder = freshDirectory(t);
  const ports = await freePorts(4);
  const cluster = [0, 1].map((n) => `m${n}=http://127.0.0.1:${ports[2 + n]}`).join(",");
  const spawn = async (n: number) => {
    const timing = ["--heartbeat-interval", "50", "--election-timeout", "400", "--bcrypt-cost", "4"];
    const server = await ServerProcess.spawn({
      binary: bin("etcd"),
      dataDir: join(folder, `m${n}`),
      ports: [ports[n]!, ports[2 + n]!],
      bootstrapsAlone: false,
      flags: ["--name", `m${n}`, "--initial-cluster", cluster, ...timing],
    });
    t.after(() => server.kill());
    return server;
  };
  const url = `http://127.0.0.1:${ports[0]}`;
  const call = async (path: string, body: object, token?: string) => {
    const headers = token === undefined ? {} : { authorization: token };
    return (await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body), headers })).text();
  };
  const logIn = async (name: string, password = "secret") =>
    (JSON.parse(await call("auth/authenticate", { name, password })) as { token?: string }).token;
  const statusOf = async (path: string) => (await fetch(`${url}${path}`)).status;
  const pair = { key: btoa("a"), value: btoa("kept") };
  const read = { key: btoa("a"), serializable: true };

  const members = [await spawn(0), await spawn(1)];
  await members[0]!.waitUntilHealthy(60_000);
  await call("kv/put", pair);
  for (const name of ["root", "plain"]) await call("auth/user/add", { name, password: "secret" });
  await call("auth/user/grant", { user: "root", role: "root" });
  await call("auth/enable", {});
  await Promise.all(members.map((member) => member.stop()));

  const last = await spawn(0);
  await eventually("the member listens", async () => (await statusOf("/livez")) === 200 || undefined);
  assert.deepEqual([await statusOf("/health"), await statusOf("/readyz")], [503, 503]);
  assert.match(await call("kv/range", read), /user name is empty/);
  assert.equal(await logIn("root", "wrong"), undefined);
  assert.match(await call("kv/range", read, await logIn("plain")), /permission denied/);
  const token = await logIn("root");
  assert.match(await call("kv/range", read, token), new RegExp(pair.value));
  assert.match(await call("maintenance/status", {}, token), /"dbSize"/);
  assert.match(await call("kv/put", pair, token), /no leader/);
  const file = join(folder, "saved.db");
  const tool = (...words: string[]) => promisify(execFile)(process.execPath, words);
  await tool(bin("etcdctl"), "--endpoints", url, "--user", "root:secret", "snapshot", "save", file);
  assert.match((await tool(bin("etcdutl"), "snapshot", "status", file, "-w", "json")).stdout, /"totalKey":1/);

  await spawn(1);
  await last.waitUntilHealthy(60_000);
  await eventually("the member is ready", async () => (await statusOf("/readyz")) === 200 || undefined);
  assert.match(await call("kv/range", read, token), /invalid auth token/);
  assert.match(await call("kv/put", pair, await logIn("root")), /"revision":"3"/);
});
