/**
 * Kills real processes just before a file operation of a restore, an export, or the import of a Go etcd data directory.
 * Each run tests a seeded sample of the operations, and `KILL_POINTS=1000` tests all of them.
 * `all-or-nothing.test.ts` covers every operation on a fake disk.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { bin, freePorts, runProgram, SeededRandom, ServerProcess } from "../../harness/index.ts";

const pointsMax = Number(process.env["KILL_POINTS"] ?? 2);
const root = mkdtempSync(join(tmpdir(), "etcd-test-"));
const at = (name: string): string => join(root, name);
const dataDir = at("data");
const snapshot = at("saved.db");
let ports: [number, number];

/**
 * A preload script that counts file operations in the data directory, and kills its process before operation number
 * `KILL_AT`.
 */
const killer = `
const fs = require("node:fs");
let count = 0;
for (const [module, suffix] of [[fs, "Sync"], [fs.promises, ""]]) {
  for (const name of ["mkdir", "open", "rename", "rm"].map((one) => one + suffix)) {
    const original = module[name];
    module[name] = (path, ...rest) => {
      if (String(path).startsWith(${JSON.stringify(dataDir)})) {
        fs.writeFileSync(${JSON.stringify(at("count.new"))}, String(++count));
        fs.renameSync(${JSON.stringify(at("count.new"))}, ${JSON.stringify(at("count"))});
        if (count === Number(process.env.KILL_AT)) process.kill(process.pid, "SIGKILL");
      }
      return original(path, ...rest);
    };
  }
}
require("node:module").syncBuiltinESMExports();
`;
const killedAt = (point: number) => ({ NODE_OPTIONS: `--require ${at("killer.cjs")}`, KILL_AT: String(point) });

/** Runs a tool; `end` is its exit code or the signal that killed it. */
async function run(program: string, args: readonly string[], env = {}) {
  const ran = await runProgram(process.execPath, [bin(program), ...args], {
    env: { ...process.env, ...env },
    timeout: 0,
  });
  return { ...ran, end: ran.signal ?? ran.code };
}

const start = (env = {}) => ServerProcess.start({ binary: bin("etcd"), dataDir, ports, env });

/** Starts a member on the data directory and returns the value of the key that the source member stored. */
async function storedValue(): Promise<string | undefined> {
  const server = await start();
  try {
    const body = JSON.stringify({ key: btoa("key") });
    const response = await fetch(`http://${server.endpoint}/v3/kv/range`, { method: "POST", body });
    const { kvs } = (await response.json()) as { kvs?: { value: string }[] };
    return kvs && atob(kvs[0]!.value);
  } finally {
    await server.stop();
  }
}

function resetTo(template: string): void {
  rmSync(dataDir, { recursive: true, force: true });
  cpSync(at(template), dataDir, { recursive: true });
}

/** Returns up to `pointsMax` values for `KILL_AT`, sampled from the file operations that the previous run counted. */
function killPoints(): number[] {
  const points = Array.from({ length: Number(readFileSync(at("count"), "utf8")) }, (_, index) => index + 1);
  assert.ok(points.length > 5, "the file operations are counted");
  const random = new SeededRandom(28);
  while (points.length > pointsMax) points.splice(random.below(points.length), 1);
  return points;
}

function restoreWords(file = snapshot): string[] {
  const url = `http://127.0.0.1:${ports[1]}`;
  const member = ["--name", "n1", "--initial-cluster", `n1=${url}`, "--initial-advertise-peer-urls", url];
  return ["snapshot", "restore", file, "--data-dir", dataDir, ...member];
}

const exportWords = ["export", "--data-dir", dataDir];
const database = join(dataDir, "member/snap/db");

before(async () => {
  ports = (await freePorts(2)) as [number, number];
  writeFileSync(at("killer.cjs"), killer);
  mkdirSync(at("volume/lost+found"), { recursive: true });
  const server = await start();
  await run("etcdctl", ["--endpoints", server.endpoint, "put", "key", "the value"]);
  await run("etcdctl", ["--endpoints", server.endpoint, "snapshot", "save", snapshot]);
  await server.stop();
  cpSync(dataDir, at("ours"), { recursive: true });
  assert.equal((await run("etcdutl", exportWords)).end, 0);
  rmSync(join(dataDir, "member/store"), { recursive: true });
  cpSync(dataDir, at("go"), { recursive: true });
});
after(() => rmSync(root, { recursive: true, force: true }));

test("a member refuses to start on a volume whose restore was killed midway, and running the restore again succeeds", async () => {
  resetTo("volume");
  assert.equal((await run("etcdutl", restoreWords(), killedAt(0))).end, 0);
  for (const point of killPoints()) {
    resetTo("volume");
    assert.equal((await run("etcdutl", restoreWords(), killedAt(point))).end, "SIGKILL");
    const isUntouched = readdirSync(dataDir).length === 1;
    const found = isUntouched ? undefined : await storedValue().catch(String);
    if (found === "the value") continue;
    if (!isUntouched)
      assert.match(String(found), /ended with 1 .*the restore into .* has not finished/s, `at ${point}`);
    assert.equal((await run("etcdutl", restoreWords())).end, 0, `at ${point}`);
    assert.equal(await storedValue(), "the value", `at ${point}`);
  }
});

test("a killed export leaves the member's data intact, and either a complete database or none", async () => {
  resetTo("ours");
  assert.equal((await run("etcdutl", exportWords, killedAt(0))).end, 0);
  const whole = readFileSync(database);
  for (const point of killPoints()) {
    resetTo("ours");
    assert.equal((await run("etcdutl", exportWords, killedAt(point))).end, "SIGKILL");
    if (existsSync(database)) assert.deepEqual(readFileSync(database), whole, `at ${point}`);
    assert.equal(await storedValue(), "the value", `at ${point}`);
  }
});

test("if a member is killed while importing a Go etcd data directory, the next start finishes and removes Go's database", async () => {
  resetTo("go");
  await (await start(killedAt(0))).kill();
  for (const point of killPoints()) {
    resetTo("go");
    // The last file operations run in the background, so the kill may come before or after the member becomes healthy.
    await start(killedAt(point)).then(
      (server) => server.kill(),
      (error) => assert.match(String(error), /SIGKILL/),
    );
    assert.equal(await storedValue(), "the value", `at ${point}`);
    assert.ok(!existsSync(database), `at ${point}`);
  }
});

test("etcdutl snapshot status, hashkv and snapshot restore fail on a corrupt snapshot, and status on a truncated one", async () => {
  const intact = readFileSync(snapshot);
  const flipped = Buffer.from(intact);
  flipped[intact.indexOf("the value")]! ^= 1;
  writeFileSync(at("flipped.db"), flipped);
  writeFileSync(at("short.db"), intact.subarray(0, -1));
  rmSync(dataDir, { recursive: true });
  for (const words of [
    ["snapshot", "status", at("flipped.db")],
    ["snapshot", "status", at("short.db")],
    ["hashkv", at("flipped.db")],
    restoreWords(at("flipped.db")),
  ]) {
    const { end, stdout, stderr } = await run("etcdutl", words);
    assert.deepEqual([end, stdout], [1, ""]);
    assert.match(stderr, /expected sha256|truncated/);
  }
  assert.ok(!existsSync(dataDir));
});

test("`etcdctl snapshot restore` and `etcdctl snapshot status` still work, for scripts written for etcd 3.5", async () => {
  resetTo("volume");
  assert.equal((await run("etcdctl", restoreWords())).end, 0);
  assert.ok(existsSync(join(dataDir, "member/wal")));
  assert.match((await run("etcdctl", ["snapshot", "status", snapshot, "-w", "json"])).stdout, /"revision":2/);
  assert.equal((await run("etcdctl", ["snapshot", "status", at("missing.db")])).end, 1);
});
