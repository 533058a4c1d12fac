import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { EtcdClient, services } from "@etcd-ts/client";
import { type CommandLine, runInProcess } from "@etcd-ts/ctl/testing";
import { Program, ServerProcess } from "../../harness/index.ts";
import { CtlProcess } from "./ctl-process.ts";

const bin = fileURLToPath(new URL("../../../../bin/", import.meta.url));
let server: ServerProcess;
let client: EtcdClient;

before(async () => {
  server = await ServerProcess.start({ binary: `${bin}etcd`, flags: ["--bcrypt-cost", "4", "--enable-v2"] });
  client = new EtcdClient({ endpoints: server.endpoint });
});
after(async () => {
  client.close();
  await server.stop();
});

async function run(line: string, more: Omit<CommandLine, "args"> = {}) {
  const outcome = await runInProcess({ args: ["--endpoints", server.endpoint, ...line.split(" ")], ...more });
  return { ...outcome, stdout: Buffer.from(outcome.stdout).toString() };
}

for (const char of "\u000b\u0085\u00a0\u2003\u2028\u3000\ufeff") {
  test(`U+${char.codePointAt(0)!.toString(16)} does not separate arguments in txn or watch -i input`, async () => {
    const key = `a${char}z`;
    await client.put("m", "keep");
    const { revision } = await client.put(key, "gone");
    assert.equal((await run("txn", { stdin: `\ndel ${key}\n\n\n` })).stdout, "SUCCESS\n\n1\n");
    assert.deepEqual([(await client.get("m"))?.value, await client.get(key)], ["keep", undefined]);
    const stdin = `watch ${key} --rev ${revision - 1} -- false\n`;
    const watched = await run("watch -i", { stdin, keepsStdinOpen: true });
    assert.equal(watched.code, 1);
    assert.ok(watched.stdout.startsWith(`PUT\n${key}\ngone\n`), watched.stdout);
  });
}

test("txn reads a file with a BOM and CRLF, and keeps bytes that are not UTF-8 and a later U+FEFF", async () => {
  const lines = ['\xef\xbb\xbfmod("no") = "0"', "", 'put "b\xff" v\xfe\xef\xbb\xbf', "", "", ""];
  assert.equal((await run("txn", { stdin: Buffer.from(lines.join("\r\n"), "latin1") })).code, 0);
  const { kvs } = await client.call(services.KV.Range, { key: Buffer.from("b\xff", "latin1") });
  assert.equal(Buffer.from(kvs[0]!.value).toString("latin1"), "v\xfe\xef\xbb\xbf");
});

test("a put without a value in a txn does not consume the remaining input as its value", async () => {
  assert.equal((await run("txn", { stdin: "\n\nput valueless\n\n\n" })).code, 128);
});

test("an unknown ETCDCTL_ environment variable causes a warning that shows its name but not its value", async () => {
  assert.deepEqual(await run("put a 1", { env: { ETCDCTL_USERNAME: "root:secret" } }), {
    code: 0,
    stdout: "OK\n",
    stderr: "Warning: unrecognized environment variable ETCDCTL_USERNAME\n",
  });
});

test("an invalid ETCDCTL_INSECURE_TRANSPORT is treated as false with a warning, so nothing is sent without TLS", async () => {
  const { code, stderr } = await run("put secret 1 --command-timeout 200ms", {
    env: { ETCDCTL_INSECURE_TRANSPORT: "no" },
  });
  assert.match(stderr, /^Warning: ETCDCTL_INSECURE_TRANSPORT: .*invalid syntax; using false\n/);
  assert.deepEqual([code, await client.get("secret")], [1, undefined]);
});

test("an etcdctl process reads a key that is not UTF-8 from ETCDCTL_WATCH_KEY, even with an unknown variable set", async () => {
  const { revision } = await client.put(Buffer.from("e\xff", "latin1"), "seen");
  await client.put("e\ufffd", "another key");
  const script = `ETCDCTL_CA_FILE=x ETCDCTL_WATCH_KEY=$'e\\xff' exec "$@" watch --rev ${revision} -- false`;
  const args = ["-c", script, "bash", `${bin}etcdctl`, "--endpoints", server.endpoint];
  assert.equal(spawnSync("bash", args, { encoding: "latin1" }).stdout, "PUT\ne\xff\nseen\n");
});

test("a numeric flag rejects a leading underscore, but accepts underscores after a base prefix such as 0x", async () => {
  assert.deepEqual([(await run("get a --limit _1")).code, (await run("get a --limit 0x_1_0")).code], [1, 0]);
});

test("2^63 - 1 as a revision or a TTL does not overflow to a negative number", async () => {
  const most = 2n ** 63n - 1n;
  assert.match((await run(`get a --rev ${most}`)).stderr, /future revision/);
  assert.match((await run(`compaction ${most}`)).stderr, /future revision/);
  assert.match((await run(`lease grant ${most}`)).stderr, /too large lease TTL/);
  assert.match((await run("txn", { stdin: `mod("a") < "${most}"\n\n\n\n` })).stdout, /^SUCCESS/);
});

test("an unquoted value with a space is refused, unless the other arguments are empty", async () => {
  const v3 = await run("put spaced hello world");
  const v2 = await run("set /spaced hello world", { env: { ETCDCTL_API: "2" } });

  for (const { code, stdout, stderr } of [v3, v2]) {
    assert.notEqual(code, 0);
    assert.deepEqual([stdout, /put it in quotes/.test(stderr)], ["", true]);
  }
  assert.equal((await run("get spaced")).stdout, "");
  assert.equal((await run("put spaced hello ")).stdout, "OK\n");
});

test("a TTL may be a duration, which is rounded up to seconds", async () => {
  assert.match((await run("lease grant 7d")).stdout, /TTL\(604800s\)/);
  assert.match((await run("lease grant 9500ms")).stdout, /TTL\(10s\)/);
  assert.match((await run("lease grant 7days")).stderr, /bad TTL .*"7days"/);

  using holder = new CtlProcess(["--endpoints", server.endpoint, "lock", "--ttl", "2m", "timed"]);
  await holder.printed(/^timed\/\w+\n/);
  const [, lease] = holder.stdout.split(/[/\n]/);
  assert.match((await run(`lease timetolive ${lease}`)).stdout, /TTL\(120s\)/);

  const { stdout } = await run("-o extended set /timed 1 --ttl 1h", { env: { ETCDCTL_API: "2" } });
  assert.match(stdout, /TTL: 3[56]\d\d\n/);
});

test("a v2 watch --forever leaks no listeners on its reused connection", async () => {
  const env = { ETCDCTL_API: "2" };
  for (let round = 1; round <= 20; round++) await run(`set /watched value-${round}`, { env });

  const args = ["--endpoints", server.endpoint, "watch", "--forever", "--after-index", "1", "/watched"];
  using watcher = new Program([process.execPath, `${bin}etcdctl`, ...args], { env });
  await watcher.until("the last value", () => /value-20/.exec(watcher.stdout)?.[0]);
  assert.equal(watcher.stderr, "");
});

test("lease keep-alive with a TTL of one year sends one renewal and then waits, instead of renewing every millisecond", async () => {
  await client.call(services.Lease.LeaseGrant, { id: 7n, ttl: 365 * 86_400 });
  using keeper = new CtlProcess(["--endpoints", server.endpoint, "lease", "keep-alive", "7"]);
  await keeper.printed(/keepalived/);
  for (let round = 0; round < 20; round++) await client.put("meanwhile", "");
  assert.deepEqual([keeper.stdout, keeper.stderr], ["lease 0000000000000007 keepalived with TTL(31536000)\n", ""]);
});

test("etcdctl lock fails with a fork/exec error and releases the lock if its program cannot be started", async () => {
  const { code, stderr } = await runInProcess({ args: ["--endpoints", server.endpoint, "lock", "name", ""] });
  assert.deepEqual(
    [
      code,
      stderr.startsWith("Error: fork/exec "),
      await client.getAll({ prefix: "name/" }).then((page) => page.entries),
    ],
    [1, true, []],
  );
});

test("with ETCDCTL_API=2, mk creates a key that is not UTF-8, and a second mk of that key fails", async () => {
  const set = (key: string, value: string) =>
    runInProcess({
      args: ["--endpoints", server.endpoint, "mk", Buffer.from(key, "latin1"), value],
      env: { ETCDCTL_API: "2" },
    });
  assert.deepEqual([(await set("k\xff", "a b+c")).code, (await set("k\xff", "again")).code], [0, 4]);
});

test("a password that is not UTF-8 is refused, not altered", async () => {
  const { code, stderr } = await run("user add latin --interactive=false", {
    stdin: Buffer.from("caf\xe9\n", "latin1"),
  });
  assert.deepEqual([code, stderr], [1, "Error: the password contains invalid UTF-8\n"]);
});

// This test enables authentication, so it must come last.
test("password prompts take the whole piped line as the password, including its spaces", async () => {
  const password = " four words\u00a0as one ";
  const v2 = { ETCDCTL_API: "2" };
  await run("user add root", { stdin: `${password}\r\n`, env: v2 });
  await run("auth enable", { env: v2 });
  const v2Status = async (text: string) => {
    const headers = { authorization: `Basic ${Buffer.from(`root:${text}`).toString("base64")}` };
    return (await fetch(`http://${server.endpoint}/v2/auth/users`, { headers })).status;
  };
  assert.deepEqual([await v2Status(password), await v2Status(password.trim())], [200, 401]);
  assert.equal((await run("--username root user list", { stdin: password, env: v2 })).stdout, "Password: \nroot\n");

  await run("user add root --interactive=false", { stdin: `\ufeff${password}\r\nnext line\n` });
  await run("user add prompted", { stdin: `${password}\n${password}\n` });
  await run("user add changed:old");
  await run("user passwd changed --interactive=false", { stdin: password });
  await run("user grant-role root root");
  await run("auth enable");
  for (const name of ["root", "prompted", "changed"]) {
    await client.call(services.Auth.Authenticate, { name, password });
    await assert.rejects(client.call(services.Auth.Authenticate, { name, password: "four" }), { code: "authFailed" });
  }
  assert.equal((await run("--user root get a", { stdin: `${password}\n` })).code, 0);
});
