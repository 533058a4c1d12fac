/** Tests the mistakes and disasters of a cluster's later life with real processes, following docs/certificates.md. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bin, eventually, freePorts, runProgram, skipWithout } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";
import { startProxy } from "../../programs/proxy/index.ts";
import { repositoryRoot } from "../../repository/tidy/index.ts";
import { GeneratedCluster, putOnce } from "./generated-cluster.ts";

const members = ["m1", "m2"];
const twoYearsAgo = { NODE_OPTIONS: "--import=data:text/javascript,Date.now=()=>new%20Date()-2*365*864e5" };

/** A running cluster of two members, and what the steps need to know about it. */
interface Site {
  readonly cluster: GeneratedCluster;
  readonly dir: string;
  /** The arguments of `etcdutl init` after the folder. */
  readonly layout: string;
  readonly ports: { readonly client: number[]; readonly peer: number[]; readonly metrics: number[] };
}

test("the folder, the members and the clients of a generated cluster never disagree unnoticed", async (t) => {
  const dir = freshDirectory(t);
  const cluster = new GeneratedCluster({ dir });
  t.after(() => cluster.kill());

  const free = await freePorts(6);
  const ports = { client: free.slice(0, 2), peer: free.slice(2, 4), metrics: free.slice(4) };
  const layout =
    `m1=127.0.0.1 m2=127.0.0.1 --client-port ${ports.client} --peer-port ` +
    `${ports.peer} --metrics-port ${ports.metrics}`;
  const site = { cluster, dir, layout, ports };
  await cluster.etcdutl(`init DIR ${layout}`);
  await cluster.etcdutl("cert issue DIR alice");
  cluster.install(...members, "admin", "users/alice");

  await t.test("the check cannot tell while the members are down", () =>
    expectCheck(cluster, 3, /^UNKNOWN.*\n {2}cannot tell: m1 at \S+ is unreachable/),
  );
  for (const name of members) cluster.start(name);
  await cluster.healthy(2);

  await t.test("a member exports every metric that the alert rules for TLS use", () => exportsMetrics(site));
  await t.test("a gRPC proxy runs with the certificates that cert issue makes for it", () => runsProxy(site));
  await t.test("a revocation that misses a member, or that it cannot load, is reported", () => missesRevocation(site));
  await t.test("restoring and copying an older folder readmits nobody", () => restoresFolder(site));
  await t.test("the advice for an older folder keeps the names that were added since", () => keepsNames(site));
  await t.test("etcdctl names its own certificate when that expires", () => expiresOwnCertificate(site));
  await t.test("a new folder replaces one whose CAs are lost", () => replacesFolder(site));
  await t.test("the folder stays usable after a restore under a new name, at a new address", () =>
    restoresCluster(site),
  );
});

async function expectCheck(cluster: GeneratedCluster, exitCode: number, output: RegExp, flags = ""): Promise<void> {
  const { code, stdout, stderr } = await cluster.tryEtcdutl(`cert check DIR${flags}`);
  assert.match(stderr + stdout, output);
  assert.equal(code, exitCode, stdout);
}

async function expectDoctor(cluster: GeneratedCluster, output: RegExp): Promise<void> {
  assert.match((await cluster.tryEtcdctl("doctor")).stdout, output);
}

async function exportsMetrics({ cluster, ports }: Site): Promise<void> {
  const text = await (await fetch(`http://127.0.0.1:${ports.metrics[0]}/metrics`)).text();
  const rules = readFileSync(join(repositoryRoot, "deploy/prometheus/alerts.yml"), "utf8");
  for (const name of rules.match(/etcd_tls_\w+/g)!) assert.ok(text.includes(`\n${name}{`), name);

  const expiries = ["peer", "peer-ca", "server", "client-ca"].map((file) => {
    const { validTo } = new X509Certificate(readFileSync(join(cluster.folder, `m1/tls/${file}.crt`)));
    return String(Date.parse(validTo) / 1000);
  });
  const exported = text.match(/(?<=^etcd_tls_certificate_expiration_timestamp_seconds\S+ ).*/gm);
  assert.deepEqual(exported?.map(Number).map(String), expiries);
}

async function runsProxy({ cluster, ports }: Site): Promise<void> {
  const printed = await cluster.etcdutl("cert issue DIR gate --proxy 127.0.0.1");
  const flags = printed.match(/--[\w-]+ tls\/\S+/g)!.flatMap((flag) => flag.split(" "));
  const inFolder = (word: string) => (word.startsWith("tls/") ? join(cluster.folder, "users/gate", word) : word);
  const proxy = await startProxy(["--endpoints", `https://127.0.0.1:${ports.client[0]}`, ...flags.map(inFolder)]);

  try {
    await cluster.etcdctl("user add web:web-password");
    await cluster.etcdctl("user grant-role web root");
    const put = `--override-endpoints https://${proxy.endpoint} put a b`;
    assert.equal(await cluster.etcdctl(`${put} --user web:web-password`), "OK\n");
    assert.match((await cluster.tryEtcdctl(put)).stderr, /permission denied/);
  } finally {
    await proxy.stop();
  }
}

async function missesRevocation({ cluster, dir }: Site): Promise<void> {
  cpSync(cluster.folder, join(dir, "backup"), { recursive: true });
  await cluster.etcdutl("cert renew DIR alice");
  cluster.distribute("users/alice");
  await expectCheck(cluster, 0, /^OK/);

  await cluster.etcdutl("cert revoke DIR alice");
  cluster.distribute("m1");
  await expectCheck(cluster, 1, /client port of m2 still admits the revoked certificates of users\/alice/);
  await expectDoctor(cluster, /revocations on the client port differ: 1 on m1 .*; 0 on m2/);

  writeFileSync(join(cluster.copyOf("m2"), "tls/client.crl"), "-----BEGIN X509 CRL-----");
  await expectCheck(cluster, 1, /client port of m2 cannot use a file: .*client.crl/);
  await expectDoctor(cluster, /--client-crl-file of m2 cannot be loaded/);

  cluster.distribute("m2");
  await expectCheck(cluster, 0, /^OK/);
}

async function restoresFolder({ cluster, dir, ports }: Site): Promise<void> {
  rmSync(cluster.folder, { recursive: true });
  cpSync(join(dir, "backup"), cluster.folder, { recursive: true });
  await cluster.etcdutl("cert renew DIR");
  cluster.distribute(...members, "users/alice");
  await cluster.kill();
  for (const name of members) cluster.start(name);
  await cluster.healthy(2);

  const files = cluster.filesOf("users/alice");
  for (const port of ports.client)
    await assert.rejects(putOnce(`127.0.0.1:${port}`, { files, key: "a" }), /UNAVAILABLE/);
  await expectDoctor(cluster, /--client-crl-file of m1 is outdated/);
  await expectCheck(cluster, 1, /is older than the members.*--update-folder/);

  await expectCheck(cluster, 1, /users\/alice had been revoked/, " --update-folder");
  cluster.distribute(...members);
  await expectCheck(cluster, 0, /^OK/);
}

async function keepsNames({ cluster, dir }: Site): Promise<void> {
  const backup = join(dir, "backup-without-names");
  cpSync(cluster.folder, backup, { recursive: true });
  await cluster.etcdutl("cert renew DIR --san lb.example.com,2001:db8::1");
  await cluster.etcdutl("cert renew DIR m2 --san two.example.com");
  await cluster.etcdutl("cert revoke DIR gate");
  cluster.distribute(...members);
  await expectCheck(cluster, 0, /^OK/);

  rmSync(cluster.folder, { recursive: true });
  cpSync(backup, cluster.folder, { recursive: true });
  const { stdout, stderr } = await cluster.tryEtcdutl("cert check DIR --update-folder");
  assert.doesNotMatch(stderr + stdout, /Copy the files/);
  assert.match(stdout, /m1 --san lb.example.com,2001:db8::1\n.*m2 --san lb.example.com,2001:db8::1,two.example.com\n/);

  await cluster.etcdutl("cert renew DIR m2 --san two.example.com");
  await expectCheck(cluster, 1, /cert renew \S+ --san lb.example.com,2001:db8::1\n$/);
  await cluster.etcdutl("cert renew DIR --san lb.example.com,2001:db8::1");
  cluster.distribute(...members);
  await expectCheck(cluster, 0, /^OK/);

  await cluster.etcdutl("cert renew DIR --remove-san lb.example.com");
  await expectCheck(cluster, 1, /Copy the files/);
  cluster.distribute(...members);
}

async function expiresOwnCertificate({ cluster }: Site): Promise<void> {
  await cluster.etcdutl("cert renew DIR admin --validity 1d");
  cluster.distribute("admin");
  await expectDoctor(cluster, /--cert of this command, .*client.crt, expires in/);

  await cluster.etcdutl("cert renew DIR admin", twoYearsAgo);
  cluster.distribute("admin");
  await expectCheck(cluster, 1, /admin\/tls\/client.crt expired on/);

  const [get, doctor] = await Promise.all(
    ["get a", "doctor"].map((line) => cluster.tryEtcdctl(line, { timeout: "5s" })),
  );
  assert.match(get!.stderr, /the client certificate in .*client.crt expired at/);
  assert.match(doctor!.stdout, /^CRITICAL: .*--cert has expired/);
  assert.doesNotMatch(doctor!.stdout, /firewall/);
}

async function replacesFolder({ cluster, layout }: Site): Promise<void> {
  const [, name] = /initial-cluster-token: "(.*)"/.exec(readFileSync(join(cluster.copyOf("m1"), "etcd.yaml"), "utf8"))!;
  rmSync(cluster.folder, { recursive: true });
  await cluster.etcdutl(`init DIR ${layout} --cluster-name ${name}`);
  await expectCheck(cluster, 1, /has a certificate of a CA that .* lacks/);
  assert.match((await cluster.tryEtcdutl("cert rotate DIR")).stderr, /nothing was changed/);

  cluster.distribute(...members, "admin");
  await cluster.healthy(2);

  // The health check does not show whether the peer ports have their new certificates too.
  const hasOnlyNewCas = async () => {
    const { stdout, stderr } = await cluster.tryEtcdutl("cert check DIR");
    return !/has a certificate of a CA/.test(stderr + stdout) || undefined;
  };
  await eventually("the members use the new CAs", hasOnlyNewCas, 60_000);
  await expectCheck(cluster, 1, /lacked revocations/, " --update-folder");
  cluster.distribute(...members);
  await expectCheck(cluster, 0, /^OK/);
}

async function restoresCluster({ cluster, dir }: Site): Promise<void> {
  const snapshot = join(dir, "backup.db");
  await cluster.etcdctl("put a kept");
  await cluster.etcdctl(`snapshot save ${snapshot}`);
  assert.match((await cluster.tryEtcdctl("--endpoints a:1 get a")).stderr, /use --override-endpoints/);
  await cluster.kill();

  await cluster.etcdutl("cert renew DIR m2=localhost");
  cluster.install(...members, "admin");
  rmSync(join(cluster.copyOf("m1"), "data"), { recursive: true });

  for (const name of members) {
    const choice = name === "m1" ? ["backup", "--snapshot", snapshot] : ["cluster"];
    const config = join(cluster.copyOf(name), "etcd.yaml");
    const { code, stderr } = await runProgram(bin("etcdutl"), [
      "recover",
      "--config-file",
      config,
      "--keep",
      ...choice,
    ]);
    assert.equal(code, 0, stderr);
  }
  for (const name of members) cluster.start(name);

  const isOk = async () => (await cluster.tryEtcdutl("cert check DIR")).code === 0 || undefined;
  await cluster.healthy(2);
  await eventually("the check says OK", isOk, 60_000);
  assert.equal(await cluster.etcdctl("get a"), "a\nkept\n");
}

test("the OpenSSL script in docs/security.md makes certificates that pass strict verification, as in Python 3.13", {
  skip: skipWithout("bash", "openssl"),
}, async (t) => {
  const page = readFileSync(join(repositoryRoot, "docs/security.md"), "utf8");
  const [script] = /^make_ca\(\)[^`]*/m.exec(page)!;
  const verify = "openssl verify -x509_strict -CAfile ca.crt m1.crt alice.crt";

  const { stdout, stderr } = await runProgram("bash", ["-ec", script + verify], { cwd: freshDirectory(t) });
  assert.equal(stdout, "m1.crt: OK\nalice.crt: OK\n", stderr);
});
