/** Tests that the commands that copy a cluster keep its state, or name what they leave out. */

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { bin, eventually, freePorts, inProcessEtcdctl, ServerProcess, skipWithout } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

/** Runs one of our tools, and returns its stderr. */
async function run(program: string, line: string): Promise<string> {
  return (await promisify(execFile)(process.execPath, [bin(program), ...line.split(" ")])).stderr;
}

const etcdctl = ({ endpoint }: ServerProcess, line: string) => run("etcdctl", `--endpoints ${endpoint} ${line}`);

function v2({ endpoint }: ServerProcess, path: string, init?: RequestInit): Promise<Response> {
  return fetch(`http://${endpoint.replace("http://", "")}/v2/${path}`, init);
}

async function start(t: TestContext, options: Partial<Parameters<typeof ServerProcess.start>[0]> = {}) {
  const server = await ServerProcess.start({ binary: bin("etcd"), ...options });
  t.after(() => server.stop());
  return server;
}

async function addV2Data(server: ServerProcess): Promise<void> {
  assert.ok((await v2(server, "keys/dir/a?value=1&ttl=3600", { method: "PUT" })).ok);
  const body = JSON.stringify({ user: "root", password: "v2" });
  assert.ok((await v2(server, "auth/users/root", { method: "PUT", body })).ok);
}

/** Returns the flags that restore member `at` of a cluster, and the options that start it. */
function placeOf(folder: string, ports: readonly number[], at = 0) {
  const urls = ports.filter((_, place) => place % 2 === 1).map((port) => `http://127.0.0.1:${port}`);
  const cluster = urls.map((url, place) => `r${place}=${url}`).join(",");
  const dataDir = join(folder, `r${at}`);
  const own = [ports[2 * at]!, ports[2 * at + 1]!] as const;
  return {
    flags: `--data-dir ${dataDir} --name r${at} --initial-cluster ${cluster} --initial-advertise-peer-urls ${urls[at]}`,
    options: { dataDir, ports: own, bootstrapsAlone: false, flags: ["--name", `r${at}`] },
  };
}

test("a snapshot has protected v2 data only for v3's root, and restores it on every member", async (t) => {
  const folder = freshDirectory(t);
  const file = join(folder, "saved.db");
  const source = await start(t);
  await addV2Data(source);
  assert.ok((await v2(source, "auth/enable", { method: "PUT" })).ok);

  const warning = /leaves out: v2 keys, v2 users and roles\. They need a login/;
  await assert.rejects(etcdctl(source, `snapshot save ${file}`), /They need a login.*pass --drop-v2/);
  assert.equal(existsSync(file), false);
  assert.match(await etcdctl(source, `snapshot save ${file} --drop-v2`), warning);
  assert.match(await run("etcdutl", `snapshot status ${file}`), warning);

  for (const line of ["user add root:v3", "auth enable"]) await etcdctl(source, line);
  assert.equal(await etcdctl(source, `--user root:v3 snapshot save ${file}`), "");

  const ports = await freePorts(4);
  const places = [0, 1].map((at) => placeOf(folder, ports, at));
  for (const { flags } of places)
    assert.match(await run("etcdutl", `snapshot restore ${file} ${flags}`), /restored: v2 keys/);

  const keyOf = async (server: ServerProcess) =>
    (await (await v2(server, "keys/dir/a")).text()).replace(/"ttl":\d+/, "");
  const headers = { authorization: `Basic ${btoa("root:v2")}` };
  const members = await Promise.all(places.map(({ options }) => start(t, options)));
  for (const member of members) {
    assert.equal(await keyOf(member), await keyOf(source));
    assert.equal((await v2(member, "auth/users")).status, 401);
    assert.equal((await v2(member, "auth/users", { headers })).status, 200);
    assert.match(await (await v2(member, "keys/dir/a?wait=true&waitIndex=1")).text(), /"errorCode":401/);
  }
  await Promise.all(members.map((member) => member.stop()));
});

test("v2 data is not restored from the snapshot of a Go etcd that ran on our file", {
  skip: skipWithout("etcd"),
}, async (t) => {
  const folder = freshDirectory(t);
  const file = join(folder, "saved.db");
  const source = await start(t, { flags: ["--compat", "3.4", "--enable-v2"] });
  await addV2Data(source);
  await etcdctl(source, `snapshot save ${file}`);

  const inGo = placeOf(folder, await freePorts(2));
  await promisify(execFile)("etcdctl", ["snapshot", "restore", file, ...inGo.flags.split(" ")]);
  const go = await start(t, { ...inGo.options, binary: "etcd" });
  await etcdctl(go, `snapshot save ${file}`);
  await go.stop();

  const back = placeOf(freshDirectory(t), await freePorts(2));
  assert.match(await run("etcdutl", `snapshot restore ${file} ${back.flags}`), /leaves out: v2 keys.*Go etcd/);
  const restored = await start(t, back.options);
  assert.equal((await v2(restored, "keys/dir/a")).status, 404);
  await restored.stop();
});

test("export, import, rollback, make-mirror and etcdutl export name the state that they leave out", async (t) => {
  const folder = freshDirectory(t);
  const dataDir = join(folder, "source");
  const source = await start(t, { dataDir });
  const target = await start(t);
  await etcdctl(source, "put a 1");
  assert.equal(await etcdctl(source, "export"), "");

  await addV2Data(source);
  await v2(source, "../v3/lease/grant", { method: "POST", body: '{"ID":7,"TTL":600}' });
  for (const line of ["role add r", "quota set a --max-keys 5", "put lock 1 --lease 7"]) await etcdctl(source, line);

  const all = /leaves out: v3 users and roles, v2 keys, v2 users and roles, quotas and rate limits\n/;
  assert.match(await etcdctl(source, "export"), all);
  assert.equal(await etcdctl(source, "export a"), "");
  assert.match(await etcdctl(target, `import http://${source.endpoint.replace("http://", "")}`), all);
  assert.match(await etcdctl(source, "rollback  --to-revision 2 --dry-run"), /the rollback leaves out .*v2 keys/);

  const mirror = spawn(process.execPath, [
    bin("etcdctl"),
    "--endpoints",
    source.endpoint,
    "make-mirror",
    target.endpoint,
  ]);
  t.after(() => mirror.kill());
  let said = "";
  mirror.stderr.on("data", (piece) => {
    said += piece;
  });
  await eventually("the mirror warns", async () => all.test(said) || undefined);
  assert.match(said, /"lock", are mirrored without their leases/);
  mirror.kill();

  await source.stop();
  const file = join(folder, "offline.db");
  assert.doesNotMatch(await run("etcdutl", `export --data-dir ${dataDir} --snapshot ${file}`), /leaves out/);
  assert.match(await run("etcdutl", `snapshot restore ${file} --data-dir ${folder}/new --drop-v2`), /dropped: v2 keys/);
  assert.match(
    await run("etcdutl", `export --data-dir ${dataDir} --drop-v2`),
    /leaves out: v2 keys, v2 users and roles, quotas and rate limits\n/,
  );
});

test("a restarted mirror deletes the keys that the source has deleted, and keeps those of another origin", async (t) => {
  const [source, target] = await Promise.all([start(t), start(t)]);
  for (const line of ["put old 1", "del old", "compact 3"]) await etcdctl(source, line);
  for (const line of ["put gone 1", "put gone 2", "put changed 1", "del gone", "del changed"])
    await etcdctl(source, line);
  for (const line of ["put gone 1", "put changed mine", "put own 1"]) await etcdctl(target, line);

  const mirror = spawn(process.execPath, [
    bin("etcdctl"),
    "--endpoints",
    source.endpoint,
    "make-mirror",
    target.endpoint,
  ]);
  t.after(() => mirror.kill());
  let said = "";
  for await (const piece of mirror.stderr) {
    said += piece;
    if (said.includes("Deleted")) break;
  }
  assert.match(said, /may keep keys .* a compaction.*\nDeleted "gone" at the destination/);

  const keys = () => inProcessEtcdctl.at(target.endpoint).text("get --from-key a --keys-only");
  assert.deepEqual((await keys()).split("\n").filter(Boolean), ["changed", "own"]);
});
