/** Tests `etcdctl doctor` on real clusters: it must report each injected problem, and nothing on a healthy cluster. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { EtcdClient, services } from "@etcd-ts/client";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { type Diagnosis, diagnosticLogin } from "@etcd-ts/server";
import {
  type ClusterMember,
  eventually,
  makeSmallDisk,
  ProcessCluster,
  ServerProcess,
  skipWithout,
} from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { workingTree } from "../../upgrade/index.ts";

const dir = mkdtempSync(join(tmpdir(), "etcd-doctor-"));
after(() => rmSync(dir, { recursive: true, force: true }));
const binary = join(workingTree, "bin/etcd");
/** Flags that make doctor skip the fsync check, because the disk of a busy test machine may really be slow. */
const anyDisk = ["--skip", "fsync"];

async function etcdctl(endpoints: string, ...args: string[]) {
  const { code, stdout, stderr } = await runInProcess({ args: ["--endpoints", endpoints, ...args] });
  return { code, text: new TextDecoder().decode(stdout) + stderr };
}

/** Runs a command line in a shell, as an operator would, and resolves with its output. Rejects if it fails. */
async function paste(command: string, variables: Record<string, string> = {}): Promise<string> {
  const env = { PATH: `${join(workingTree, "bin")}:${process.env["PATH"]}`, ...variables };
  return (await promisify(execFile)("sh", ["-c", command], { env, cwd: dir })).stdout;
}

async function doctor(endpoints: string, ...args: string[]): Promise<Diagnosis> {
  const { code, text } = await etcdctl(endpoints, "doctor", "-w", "json", ...args);
  const diagnosis = JSON.parse(text) as Diagnosis;
  assert.equal(code, ["ok", "warning", "critical", "unknown"].indexOf(diagnosis.status));
  for (const { commands } of diagnosis.findings) assert.notEqual(commands.length, 0);
  return diagnosis;
}

/**
 * Runs doctor until its findings match all `patterns`, and returns that diagnosis. An empty list expects no findings.
 */
function expectFindings(endpoints: string, patterns: readonly RegExp[], args = anyDisk): Promise<Diagnosis> {
  return eventually("the findings are as expected", async () => {
    const diagnosis = await doctor(endpoints, ...args);
    const lines = diagnosis.findings.map(({ severity, message }) => `${severity}: ${message}`).join("\n");
    for (const pattern of patterns.length > 0 ? patterns : [/^$/]) assert.match(lines, pattern);
    return diagnosis;
  });
}

const endpointOf = ({ ports }: ClusterMember) => `127.0.0.1:${ports[0]}`;
const put = ({ client }: ClusterMember, bytes = 1) =>
  client.call("KV.Put", { key: Buffer.from("key"), value: Buffer.alloc(bytes) });

function keyFile(name: string): string {
  writeFileSync(join(dir, name), `secret-${name}`.repeat(8));
  return join(dir, name);
}

/** Delays every fdatasync of a running member, until the returned function is called. */
async function slowDisk({ process }: ClusterMember, delayMs: number): Promise<() => Promise<unknown>> {
  const inject = `inject=fdatasync:delay_enter=${delayMs * 1000}`;
  const strace = spawn("strace", [
    "-f",
    "-o",
    "/dev/null",
    "-e",
    "trace=fdatasync",
    "-e",
    inject,
    "-p",
    `${process!.pid}`,
  ]);
  assert.match(String((await once(strace.stderr, "data"))[0]), /attached/);
  return () => (strace.kill() ? once(strace, "exit") : Promise.resolve());
}

async function startCluster(t: TestContext, flags: readonly string[] = []) {
  const cluster = await ProcessCluster.start(3, { flags });
  t.after(() => cluster.stop());
  const [m1, m2, m3] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await cluster.lead(m1);
  return { cluster, m1, m2, m3, at: endpointOf(m1) };
}

test("doctor reports no problem on a healthy cluster, even under load, but reports a misconfigured member and a failing backup", async (t) => {
  const archive = join(dir, "archive");
  const flags = [`--backup-url=file://${archive}`, `--backup-key-file=${keyFile("a")}`];
  // With the default election timeout, a busy machine could move the leader, and with it the backup.
  const { cluster, m1, m3, at } = await startCluster(t, [...flags, "--election-timeout=4000"]);
  // The first heartbeat of a new uploader is not yet healthy, and the followers repeat that. Once they have seen two
  // successive uploads of m1, its next heartbeat is there too.
  using client = new EtcdClient({ endpoints: at });
  for (const value of ["1", "2"]) {
    const { revision } = await client.put("key", value);
    for (const endpoint of cluster.members.map(endpointOf)) {
      await eventually("the write is restorable", async () => {
        const { newestRestorable } = await client.call(services.Backup.Status, {}, { endpoint });
        return (newestRestorable?.revision ?? 0) >= revision || undefined;
      });
    }
  }
  await expectFindings(at, []);

  let isLoaded = true;
  const writers = Array.from({ length: 32 }, async () => {
    while (isLoaded) await put(m1);
  });
  const loaded = [];
  for (const member of cluster.members) loaded.push(await etcdctl(endpointOf(member), "doctor", ...anyDisk));
  isLoaded = false;
  await Promise.all(writers);
  for (const { code, text } of loaded) {
    assert.equal(code, 0, text);
    assert.match(text, /^OK: The cluster tolerates 1 failure. Available voters: 3 of 3.\n\n(member .*\n){3}$/);
    assert.match(text, /member m3 \(\w+\): (leader|voter), etcd-ts \d+\.\d+\.\S+, etcd 3\./);
  }

  await m3.process!.stop();
  const fastClock = "--import=data:text/javascript,{const{now}=Date;Date.now=()=>now()+5000}";
  Object.assign(m3.place, { env: { NODE_OPTIONS: fastClock } });
  const differing = ["--quota-backend-bytes=1000000000", "--auto-compaction-retention=1h", "--election-timeout=2000"];
  await cluster.run(m3, "existing", { flags: [...differing, `--backup-key-file=${keyFile("b")}`] });
  const diagnosis = await expectFindings(at, [
    /--quota-backend-bytes differs: 2147483648 on m1, m2; 1000000000 on m3/,
    /--auto-compaction-retention differs: off on m1, m2; 1h0m0s on m3/,
    /--election-timeout differs/,
    /--backup-key-file differs: key ID \w+ on m1, m2; key ID \w+ on m3/,
    /The clock of m3 is at least [45]\S*s ahead/,
  ]);
  assert.doesNotMatch(JSON.stringify(diagnosis), /secret-/);

  renameSync(archive, `${archive}.gone`);
  writeFileSync(archive, "a file in place of the archive");
  await put(m1);
  await expectFindings(at, [/critical: The backup fails on m1/]);
});

test("doctor finds a slow disk, a lagging member, a stuck learner, a dead member and quorum loss", {
  skip: skipWithout("strace"),
}, async (t) => {
  const { m1, m2, m3, at } = await startCluster(t);
  let restore = await slowDisk(m3, 60);
  try {
    await eventually("the disk is found to be slow", async () => {
      for (let count = 0; count < 20; count++) await put(m3);
      return (await doctor(at)).findings.find(({ message }) => message.includes("WAL fsync of m3"));
    });
    await restore();
    restore = await slowDisk(m3, 60_000);
    await put(m1);
    assert.equal((await expectFindings(at, [/m3 is (lagging by \d+ log|unreachable)/])).failuresTolerated, 0);
  } finally {
    await restore();
  }

  await eventually("a learner is added", () =>
    m1.client.call("Cluster.MemberAdd", { peerURLs: ["http://127.0.0.1:1"], isLearner: true }),
  );
  const { findings } = await expectFindings(at, [/The learner \w+ was added, but has never started/]);
  await paste(findings.find(({ check }) => check === "learners")!.commands[0]!);
  await expectFindings(at, []);

  const quick = [...anyDisk, "--command-timeout=1s"];
  await m3.process!.kill();
  assert.equal((await expectFindings(at, [/warning: m3 is unreachable/], quick)).failuresTolerated, 0);
  await m2.process!.kill();
  await expectFindings(at, [/critical: The members that respond have no quorum/], quick);
  await m1.process!.kill();
  assert.match((await doctor(at, ...quick)).summary, /^No endpoint responds/);
});

test("doctor finds a full disk, a full store and its alarm, and its suggested commands clear the alarm", async (t) => {
  const disk = makeSmallDisk(join(dir, "disk"), 512 * 2 ** 20);
  const flags = ["--quota-backend-bytes=4000000", "--auto-defrag=false", "--auto-disarm-nospace=false"];
  const server = await ServerProcess.start({ binary, flags, env: disk.env, dataDir: join(disk.dir, "data") });
  t.after(() => server.stop().finally(disk.remove));
  const { endpoint: at } = server;
  await eventually(
    "the store is full",
    async () => (await etcdctl(at, "put", "k", "v".repeat(100_000))).code || undefined,
  );
  const { findings } = await expectFindings(at, [/critical: The NOSPACE alarm is active for n1/, /n1 uses \d+ % of/]);
  for (const command of findings[0]!.commands) await paste(command);
  await expectFindings(at, []);
  disk.fill(100 * 2 ** 20);
  await expectFindings(at, [/n1 has \d+ MiB of free disk space/]);
});

test("doctor finds certificates that expire or cannot be loaded, and shows details only to root", {
  skip: skipWithout("openssl"),
}, async (t) => {
  await makeCa(dir, "ca");
  await makeCert(dir, "peer", "ca", { days: 1 });
  const file = (name: string) => join(dir, `${name}.pem`);
  const flags = [`--peer-cert-file=${file("peer")}`, `--peer-key-file=${file("peer-key")}`];
  const server = await ServerProcess.start({ binary, flags: [...flags, `--peer-trusted-ca-file=${file("ca")}`] });
  t.after(() => server.stop());
  const { endpoint: at } = server;
  await expectFindings(at, [
    /--peer-cert-file of n1 expires in 1.0 days/,
    /--peer-trusted-ca-file of n1 expires in 2.0/,
  ]);
  await expectFindings(at, [], [...anyDisk, "--cert-expiry-warning=1h"]);
  await makeCert(dir, "peer", "ca", { days: -1 });
  await expectFindings(at, [/critical: The certificate in --peer-cert-file of n1 expired/]);
  writeFileSync(file("peer"), "");

  for (const command of ["user add root:r", "user add tenant:t", "user grant-role root root", "auth enable"])
    await etcdctl(at, ...command.split(" "));
  await expectFindings(at, [/--peer-cert-file of n1 cannot be loaded/], [...anyDisk, "--user=root:r"]);
  const ofTenant = await doctor(at, ...anyDisk, "--user=tenant:t");
  assert.deepEqual([ofTenant.status, ofTenant.findings], ["unknown", []]);
  for (const login of [[], ["--user=root:wrong"], ["--allow-unchecked"]])
    assert.match((await doctor(at, ...login)).summary, /^The request was refused/);
  const dashboard = async (name: string, password: string) => {
    const login = { method: "POST", body: JSON.stringify({ name, password }) };
    const { token } = (await (await fetch(`http://${at}/v3/auth/authenticate`, login)).json()) as { token: string };
    return fetch(`http://${at}/dashboard/api/doctor`, { headers: { authorization: token } });
  };
  assert.equal((await dashboard("tenant", "t")).status, 403);
  assert.match(await (await dashboard("root", "r")).text(), /cannot be loaded/);
});

test("doctor's suggested commands reach the examined cluster, even if ETCDCTL_ENDPOINTS names another", async (t) => {
  const [full, other] = await Promise.all([
    ServerProcess.start({ binary, flags: ["--quota-backend-bytes=1000000"] }),
    ServerProcess.start({ binary }),
  ]);
  t.after(() => Promise.all([full.stop(), other.stop()]));
  const fill = async () => (await etcdctl(full.endpoint, "put", "k", "v".repeat(100_000))).code || undefined;
  await eventually("the store is full", fill);
  await expectFindings(full.endpoint, [/NOSPACE/]);
  for (let count = 0; count < 20; count++) await etcdctl(other.endpoint, "put", "k", "v");

  const text = await paste("etcdctl doctor --skip fsync || true", { ETCDCTL_ENDPOINTS: full.endpoint });
  assert.match(text, /# Can lose the history before revision \d+.*\n +etcdctl .* compact /);
  for (const command of text.match(/^ {4}etcdctl .*/gm)!) await paste(command, { ETCDCTL_ENDPOINTS: other.endpoint });

  assert.equal((await etcdctl(full.endpoint, "put", "k", "v")).code, 0);
  assert.equal((await etcdctl(other.endpoint, "get", "k", "--rev=2")).code, 0);
});

test("doctor's suggested commands repeat the TLS flags, and do not overwrite an existing snapshot file", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const certificates = mkdtempSync(join(dir, "operator's files "));
  await makeCa(certificates, "ca");
  await makeCert(certificates, "own", "ca");
  const file = (name: string) => join(certificates, `${name}.pem`);
  const clientTls = { ca: file("ca"), cert: file("own"), key: file("own-key") };

  const startServer = async () => {
    const server = await ServerProcess.start({ binary, clientTls });
    t.after(() => server.stop());
    return `https://${server.endpoint}`;
  };
  const endpoints = [await startServer(), await startServer()].join(",");
  writeFileSync(join(dir, "endpoint-1.db"), "earlier");

  const flags = ["--cacert", file("ca"), "--cert", file("own"), "--key", file("own-key")];
  const { findings } = await expectFindings(endpoints, [/belong to different clusters/], flags);
  for (const command of findings[0]!.commands) await paste(command);

  const saved = readdirSync(dir).filter((name) => name.startsWith("endpoint-"));
  assert.match(saved.sort().join(" "), /^endpoint-1-\d+\.db endpoint-1\.db endpoint-2\.db$/);
  assert.equal(readFileSync(join(dir, "endpoint-1.db"), "utf8"), "earlier");
});

test("without a quorum, a diagnostic login allows doctor and Status, but not reads, snapshots or other maintenance", async (t) => {
  const { cluster, m2, m3, at } = await startCluster(t);
  for (const command of ["user add root:secret", "user add tenant:t", "user grant-role root root", "auth enable"])
    await etcdctl(at, ...command.split(" "));
  const all = cluster.members.map(endpointOf).join(",");
  await expectFindings(all, [], [...anyDisk, "--user=root:secret"]);
  await Promise.all([m2.process!.kill(), m3.process!.kill()]);

  const quick = [...anyDisk, "--command-timeout=2s"];
  const [diagnosis, refused] = await Promise.all([
    expectFindings(all, [/critical: .* have no quorum/], [...quick, "--user=root:secret"]),
    doctor(at, "--user=root:wrong"),
  ]);
  assert.match(diagnosis.findings[1]!.commands[0]!, / --user=root endpoint status$/);
  assert.match(diagnosis.findings[0]!.commands[0]!, /^tar -czf last-data\$\(test -e last-data\.tar\.gz /);
  assert.doesNotMatch(JSON.stringify(diagnosis), /secret/);
  assert.match(refused.summary, /^The request was refused/);

  const client = new EtcdClient({ endpoints: [at] });
  t.after(() => client.close());
  const logIn = async (name: string, password: string) => {
    const metadata = { [diagnosticLogin.key]: "true" };
    const { token } = await client.call(services.Auth.Authenticate, { name, password }, { metadata });
    return { metadata: { token }, timeoutMs: 2_000 };
  };
  const [asRoot, asTenant] = await Promise.all([logIn("root", "secret"), logIn("tenant", "t")]);
  const isUncovered = (error: Error) => /no leader/.test(`${error.message} ${String(error.cause)}`);

  await Promise.all([
    client.call(services.Maintenance.Status, {}, asRoot),
    assert.rejects(client.call(services.Doctor.Examine, {}, asTenant), /permission denied/),
    assert.rejects(client.call(services.KV.Range, { key: Buffer.from("k"), serializable: true }, asRoot), isUncovered),
    assert.rejects(client.call(services.Maintenance.HashKV, {}, asRoot), isUncovered),
    assert.rejects(client.call(services.Maintenance.Defragment, {}, asRoot), isUncovered),
  ]);
  const { token } = asRoot.metadata;
  assert.match(
    (await etcdctl(at, `--auth-jwt-token=${token}`, "snapshot", "save", join(dir, "s.db"))).text,
    /no leader/,
  );
  assert.equal((await fetch(`http://${at}/dashboard/api/cluster`, { headers: { authorization: token } })).status, 401);
});

test("doctor reports problems of Go etcd members, and lists the checks that it could not run on them", {
  skip: skipWithout("etcd"),
}, async (t) => {
  const cluster = new ProcessCluster({ binary: "etcd" });
  t.after(() => cluster.stop());
  const go1 = await cluster.plan("go1");
  const go2 = await cluster.plan("go2");
  const ours = await cluster.plan("ours");
  await Promise.all([cluster.run(go1), cluster.run(go2, "new", { flags: ["--quota-backend-bytes=1000000000"] })]);
  const at = endpointOf(go1);
  const quick = [...anyDisk, "--command-timeout=1s"];
  await expectFindings(at, [/1000000000 on go2/, /was added, but has never started|ours is unreachable/], quick);
  await cluster.run(ours, "new", { binary });
  const args = ["--skip", "fsync,settings"];
  const { status, failuresTolerated, unchecked } = await expectFindings(at, [], args);
  assert.deepEqual([status, failuresTolerated], ["unknown", 1]);
  assert.deepEqual(unchecked, [{ check: "space", members: ["go1", "go2"] }]);
  assert.equal((await etcdctl(at, "doctor", ...args, "--allow-unchecked")).code, 0);
  await go1.client.call("Maintenance.Alarm", { action: 1, alarm: 2, memberID: "1" });
  await ours.process!.kill();
  await expectFindings(at, [/critical: The CORRUPT alarm is active/], quick);

  const other = await ServerProcess.start({ binary });
  t.after(() => other.stop());
  assert.match((await doctor(`${at},${other.endpoint}`)).summary, /belong to different clusters/);
});
