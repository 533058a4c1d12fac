/**
 * Tests `etcdutl init` and `etcdutl cert` on real folders, without a server. `test/src/deployment/provision` starts the
 * generated clusters.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import fs, {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { nodeArchives, nodeDataFiles, nodeProvisioning } from "../../adapters/data/index.ts";
import { NodeShell } from "../../adapters/index.ts";
import { ExitError, type Provisioning } from "../../ports/index.ts";
import { runEtcdutl } from "../etcdutl.ts";

const dayMs = 86_400_000;
const serverAuth = "1.3.6.1.5.5.7.3.1";
const clientAuth = "1.3.6.1.5.5.7.3.2";
/** The real folder and cryptography, with members that cannot be reached. */
const offline: Provisioning = {
  ...nodeProvisioning,
  probe: async () => ({ ok: false, error: "no network", isClosed: false }),
};

/** Runs etcdutl on a temporary cluster folder, with a clock that the test sets through `nowMs`. */
class Site {
  readonly parent = mkdtempSync(join(tmpdir(), "provision-"));
  readonly dir = join(this.parent, "my cluster");
  nowMs = Date.UTC(2030, 0, 1);

  constructor(t: TestContext) {
    t.after(() => rmSync(this.parent, { recursive: true, force: true }));
  }

  /** Runs a command line, in which DIR stands for the folder, and resolves with its output. */
  async run(line: string): Promise<string> {
    let output = "";
    const words = line.split(" ").map((word) => (word === "DIR" ? this.dir : word));
    const out = (text: string) => {
      output += text;
    };
    const shell = Object.assign(new NodeShell(), { words, out, err: out, nowMs: () => this.nowMs });
    assert.equal(await runEtcdutl(shell, nodeDataFiles, { archives: nodeArchives, provisioning: offline }), 0);
    return output;
  }

  /** Asserts that a command fails with a message, and changes no file. */
  async refuses(line: string, message: RegExp): Promise<void> {
    const before = this.contents();
    await assert.rejects(this.run(line), (error: Error) => {
      assert.ok(error instanceof ExitError, error.stack);
      assert.match(error.message, message, line);
      return true;
    });
    assert.deepEqual(this.contents(), before, line);
  }

  read(path: string): string {
    return readFileSync(join(this.dir, path), "utf8");
  }

  certificate(path: string): X509Certificate {
    return new X509Certificate(this.read(path));
  }

  /** Returns a map from each path in the cluster folder to its content, which is "" for a folder. */
  contents(): Map<string, string> {
    const paths = existsSync(this.dir) ? readdirSync(this.dir, { recursive: true, encoding: "utf8" }) : [];
    return new Map(paths.map((path) => [path, statSync(join(this.dir, path)).isFile() ? this.read(path) : ""]));
  }

  /** Returns whether a certificate's serial number is in m1's revocation list with the file name `list`. */
  isRevoked({ serialNumber }: X509Certificate, list: string): boolean {
    const der = Buffer.from(this.read(`m1/tls/${list}`).replace(/-----.*/g, ""), "base64");
    return der.includes(Buffer.from(serialNumber, "hex"));
  }
}

test("only the owner can read what init writes, and the CAs' keys are only in ca/", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=10.0.0.1 m2=10.0.0.2 --backup-url s3://bucket/etcd --witness-url file:///mnt/witness");

  const caKeys = [site.read("ca/client-ca-1.key"), site.read("ca/peer-ca-1.key")];
  for (const [path, content] of site.contents()) {
    assert.equal(statSync(join(site.dir, path)).mode & 0o077, 0, path);
    assert.ok(path.startsWith("ca/") || caKeys.every((key) => !content.includes(key)), path);
  }
  assert.deepEqual(readdirSync(site.dir).sort(), ["admin", "ca", "m1", "m2"]);
  assert.match(site.read("ca/backup.key"), /^[\da-f]{64}\n$/);
  assert.equal(site.read("m2/backup.key"), site.read("ca/backup.key"));
  assert.match(site.read("m2/etcd.yaml"), /^witness-url: "file:\/\/\/mnt\/witness"$/m);
});

test("certificates have the right issuer, common name and key usages, and a --san name is in server.crt but not in peer.crt", async (t) => {
  const site = new Site(t);
  await site.run("init DIR root=Etcd.Example.com. m2=[2001:DB8:0::1] --san lb.example.com");
  await site.run("cert issue DIR zoë+1@example.com");
  await site.run("cert issue DIR root --browser");

  const clientCa = site.certificate("admin/tls/ca.crt").publicKey;
  const peerCa = site.certificate("root/tls/peer-ca.crt").publicKey;
  const describe = (path: string) => {
    const one = site.certificate(path);
    return [one.verify(clientCa), one.verify(peerCa), one.ca, one.toLegacyObject().subject.CN, one.keyUsage];
  };
  assert.deepEqual(describe("root/tls/server.crt"), [true, false, false, "member root", [serverAuth]]);
  assert.deepEqual(describe("root/tls/peer.crt"), [false, true, false, "member root", [serverAuth, clientAuth]]);
  assert.deepEqual(describe("admin/tls/client.crt"), [true, false, false, "root", [clientAuth]]);
  assert.deepEqual(describe("users/zoë+1@example.com/tls/client.crt"), [
    true,
    false,
    false,
    "zoë+1@example.com",
    [clientAuth],
  ]);
  assert.deepEqual(describe("users/root/tls/client.crt"), [true, false, false, undefined, [clientAuth]]);

  assert.ok(site.certificate("root/tls/server.crt").checkHost("etcd.example.com"));
  assert.ok(site.certificate("m2/tls/server.crt").checkHost("lb.example.com"));
  assert.ok(site.certificate("m2/tls/peer.crt").checkIP("2001:db8::1"));
  assert.equal(site.certificate("m2/tls/peer.crt").checkHost("lb.example.com"), undefined);
  assert.match(site.read("root/etcd.yaml"), /^listen-peer-urls: "https:\/\/0.0.0.0:2380"$/m);
  assert.match(site.read("m2/etcd.yaml"), /^listen-peer-urls: "https:\/\/\[2001:db8::1\]:2380"$/m);
});

test("members on one host get distinct ports, and adding a member changes no existing file except ca/cluster.json", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=10.0.0.1 m2=10.0.0.1 m3=10.0.0.2");
  const before = site.contents();
  const output = await site.run("init DIR m4=10.0.0.1");

  const portsOf = (name: string) =>
    site
      .read(`${name}/etcd.yaml`)
      .match(/(?<=^listen-.*:)\d+(?="$)/gm)
      ?.join();
  assert.deepEqual(["m1", "m2", "m3", "m4"].map(portsOf), [
    "2379,2380,2381",
    "2389,2390,2391",
    "2379,2380,2381",
    "2399,2400,2401",
  ]);
  for (const [path, content] of before)
    if (path !== "ca/cluster.json") assert.equal(site.contents().get(path), content, path);
  assert.match(site.read("m1/etcd.yaml"), /^bootstrap-expect: 3$/m);
  assert.doesNotMatch(site.read("m4/etcd.yaml"), /bootstrap-expect/);
  assert.match(output, /join: "https:\/\/10.0.0.1:2380,.*,https:\/\/10.0.0.1:2400"/);
});

test("init and cert reject invalid arguments before they write any file", async (t) => {
  const site = new Site(t);
  const cases: [string, RegExp][] = [
    ["m1", /expected NAME=HOST/],
    ["../m1=a", /invalid member name/],
    ["Admin=a", /cannot be named Admin/],
    ["m1=a M1=b", /already has a member named M1/],
    ["m1=a:2380", /without a scheme or port/],
    ["m1=https://a", /without a scheme or port/],
    ["m1=10.1", /invalid host/],
    ["m1=10.0.0.256", /invalid host/],
    ["m1=fe80::1%eth0", /invalid host/],
    ["m1=0.0.0.0", /at which clients and other members reach it/],
    ["m1=localhost m2=10.0.0.2", /cannot reach a loopback address/],
    ["m1=10.0.0.1 m2=fd00::2", /both IPv4 and IPv6/],
    ["m1=a --client-port 2380", /cannot use port 2380/],
    ["m1=a m2=a --peer-port 7001,7001", /m2 cannot use port 7001/],
    ["m1=a --peer-port 1,2", /2 ports for 1 members/],
    ["m1=a --peer-port 65536", /from 1 to 65535/],
    ["m1=a --validity 365", /invalid --validity/],
    ["m1=a --backup-url /mnt", /invalid --backup-url/],
    ["m1=a --auto-compaction-retention 1w", /invalid --auto-compaction-retention/],
    ["m1=a --cluster-name etcd-cluster", /invalid --cluster-name/],
  ];
  for (const [words, message] of cases) await site.refuses(`init DIR ${words}`, message);
  await site.refuses("init m1=a m2=b", /expected a folder and then the members/);
  await site.refuses("cert renew DIR", /give the folder that "etcdutl init" wrote/);
  assert.ok(!existsSync(site.dir));
});

test("init and cert reject names that are taken, ambiguous or unknown, and change no file", async (t) => {
  const site = new Site(t);
  mkdirSync(join(site.dir, "ca"), { recursive: true });
  writeFileSync(join(site.dir, "ca/other.key"), "mine");
  await site.refuses("init DIR m1=a", /ca already exists/);

  renameSync(join(site.dir, "ca"), join(site.dir, "m2"));
  await site.refuses("init DIR m1=a m2=b", /m2' already exists/);
  await site.run("init DIR m1=a");
  await site.run("cert issue DIR m1");
  await site.refuses("init DIR m1=a", /already has a member named m1/);
  await site.refuses("init DIR m3=c --backup-url s3://bucket", /applies only to a new cluster/);
  await site.refuses("cert issue DIR m1", /already has a certificate/);
  await site.refuses("cert issue DIR ../m1", /invalid user name/);
  await site.refuses("cert revoke DIR m1", /ambiguous/);
  await site.refuses("cert revoke DIR ./m1", /the only member/);
  await site.refuses("cert renew DIR m9", /choose one of m1, admin, users\/m1/);
});

test("after a command was killed, the next command discards its files in ca/staging, and moves those in ca/pending into place", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=a");
  const complete = site.contents();

  // A command that is killed before its commit point leaves ca/staging, and one that is killed after it leaves
  // ca/pending.
  mkdirSync(join(site.dir, "ca/staging/m2"), { recursive: true });
  writeFileSync(join(site.dir, "ca/staging/m2/etcd.yaml"), "name: ");
  mkdirSync(join(site.dir, "ca/pending/ca"), { recursive: true });
  for (const path of ["admin", "ca/cluster.json"]) renameSync(join(site.dir, path), join(site.dir, "ca/pending", path));

  await site.run("cert list DIR");
  assert.deepEqual(site.contents(), complete);
});

test("concurrent commands lose none of each other's certificates", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=a");
  await Promise.all(["a", "b", "c"].map((name) => site.run(`cert issue DIR ${name}`)));

  assert.equal((await site.run("cert list DIR")).match(/users\//g)?.length, 3);
});

test("cert renew works after the CAs have expired, and keeps private keys, edited configs and validity periods", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=a");
  await site.run("cert issue DIR alice --validity 7d");
  writeFileSync(join(site.dir, "m1/etcd.yaml"), "edited");
  rmSync(join(site.dir, "admin"), { recursive: true });
  const oldCa = site.certificate("m1/tls/peer-ca.crt");
  const oldKey = site.read("m1/tls/peer.key");
  const daysLeft = async () =>
    JSON.parse(await site.run("cert list DIR -w json")).map(
      (one: Record<string, unknown>) => `${one["daysLeft"]} ${one["status"]}`,
    );

  site.nowMs += 4000 * dayMs;
  assert.deepEqual(await daysLeft(), Array(6).fill("0 expired"));
  await site.refuses("cert issue DIR bob", /the CA has expired/);
  await site.run("cert renew DIR");

  assert.deepEqual(await daysLeft(), ["3650 valid", "3650 valid", "365 valid", "365 valid", "365 valid", "7 valid"]);
  assert.ok(site.certificate("m1/tls/peer.crt").checkIssued(oldCa));
  assert.ok(Date.parse(site.certificate("users/alice/tls/ca.crt").validTo) > site.nowMs);
  assert.equal(site.read("m1/tls/peer.key"), oldKey);
  assert.equal(site.read("m1/etcd.yaml"), "edited");
  assert.match(site.read("admin/env"), /ETCDCTL_ENDPOINTS='https:\/\/a:2379'/);
});

test("cert revoke also revokes a user's earlier certificates, stays in effect after cert renew, and replaces the admin key", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=a m2=b");
  await site.run("cert issue DIR alice");
  const first = site.certificate("users/alice/tls/client.crt");
  await site.run("cert renew DIR alice");
  const oldAdmin = site.certificate("admin/tls/client.crt");

  for (const name of ["alice", "m2", "admin"])
    assert.match(await site.run(`cert revoke DIR ${name}`), /Each member closes the open connections/);
  await site.run("cert renew DIR");

  const admin = site.certificate("admin/tls/client.crt");
  for (const revoked of [first, site.certificate("users/alice/tls/client.crt"), oldAdmin])
    assert.ok(site.isRevoked(revoked, "client.crl"));
  assert.ok(site.isRevoked(site.certificate("m2/tls/peer.crt"), "peer.crl"));
  assert.ok(!site.isRevoked(admin, "client.crl"));
  assert.ok(!admin.publicKey.equals(oldAdmin.publicKey));
  assert.match(await site.run("cert list DIR"), /users\/alice\/tls\/client.crt.*revoked/);
});

test("the paths in the admin's env file stay valid after its folder is moved, and after the shell changes directory", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=::1");
  const moved = join(site.parent, "it's $moved");
  renameSync(join(site.dir, "admin"), moved);

  const script = 'set -eu; . "$1"; cd /; echo "$ETCDCTL_ENDPOINTS"; cat "$ETCDCTL_KEY"';
  const expected = `https://[::1]:2379\n${readFileSync(join(moved, "tls/client.key"), "utf8")}`;
  for (const shell of ["sh", "bash"]) {
    const { stdout, stderr } = spawnSync(shell, ["-c", script, shell, "it's $moved/env"], {
      cwd: site.parent,
      encoding: "utf8",
    });
    assert.equal(stdout, expected, stderr);
  }
});

test("added members and users get the names, ports and validity of the first init, and of later renewals", async (t) => {
  const site = new Site(t);
  await site.run(
    "init DIR m1=a --san lb.example.com,old.example.com --client-port 12379 --metrics-port 0 --validity 90d",
  );
  await site.run("cert renew DIR --san 10.0.0.9 --remove-san old.example.com");
  await site.run("cert renew DIR m1 --san only.example.com");
  await site.run("init DIR m2=b");
  await site.run("cert issue DIR alice");

  const namesOf = (member: string) =>
    site.certificate(`${member}/tls/server.crt`).subjectAltName?.split("localhost, ")[1];
  assert.equal(namesOf("m1"), "DNS:lb.example.com, IP Address:10.0.0.9, DNS:only.example.com");
  assert.equal(namesOf("m2"), "DNS:lb.example.com, IP Address:10.0.0.9");
  assert.match(site.read("m2/etcd.yaml"), /^advertise-client-urls: "https:\/\/b:12379"$/m);
  assert.doesNotMatch(site.read("m2/etcd.yaml"), /metrics/);
  for (const path of ["m2/tls/peer.crt", "users/alice/tls/client.crt"])
    assert.equal(Date.parse(site.certificate(path).validTo), site.nowMs + 90 * dayMs);

  await site.refuses("cert renew DIR alice --san x", /applies to members/);
  await site.refuses("cert renew DIR --remove-san typo", /has not added that name/);
});

test("cert renew NAME=HOST changes a member's address in its certificates and in all files, and keeps edits", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3");
  writeFileSync(join(site.dir, "m2/etcd.yaml"), `${site.read("m2/etcd.yaml")}log-level: debug\n`);
  const before = site.contents();

  await site.refuses("cert renew DIR m2=10.0.0.1", /m1 and m2 cannot both use port 2379/);
  await site.refuses("cert renew DIR m2=localhost", /cannot reach a loopback address/);
  await site.run("cert renew DIR m2=10.0.0.22");

  for (const path of ["m1/etcd.yaml", "m2/etcd.yaml", "admin/env"])
    assert.equal(site.read(path), before.get(path)?.replaceAll("10.0.0.2:", "10.0.0.22:"));
  for (const address of ["10.0.0.2", "10.0.0.22"]) assert.ok(site.certificate("m2/tls/peer.crt").checkIP(address));

  await site.run("cert renew DIR");
  assert.equal(site.certificate("m2/tls/peer.crt").checkIP("10.0.0.2"), undefined);
});

test("a member that is added after a restore under a new cluster name gets that name, and the CAs keep theirs", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=a --cluster-name first");
  const { subject } = site.certificate("m1/tls/peer-ca.crt");

  await site.run("init DIR --cluster-name second");
  assert.match(site.read("m1/etcd.yaml"), /^initial-cluster-token: "second"$/m);

  writeFileSync(join(site.dir, "m1/etcd.yaml"), site.read("m1/etcd.yaml").replace('"second"', "edited"));
  await site.run("init DIR m2=b");
  assert.match(site.read("m2/etcd.yaml"), /^initial-cluster-token: "edited"$/m);

  site.nowMs += 4000 * dayMs;
  await site.run("cert renew DIR");
  assert.equal(site.certificate("m1/tls/peer-ca.crt").subject, subject);
});

test("an older backup of ca/ undoes neither a revocation nor a rotation", async (t) => {
  const site = new Site(t);
  const backup = join(site.parent, "backup");
  const restore = () => cpSync(backup, join(site.dir, "ca"), { recursive: true });
  await site.run("init DIR m1=a");
  await site.run("cert issue DIR alice");
  cpSync(join(site.dir, "ca"), backup, { recursive: true });

  await site.run("cert revoke DIR alice");
  restore();
  assert.match(await site.run("cert renew DIR"), /of m1, admin\.[\s\S]*users\/alice had been revoked/);
  assert.ok(site.isRevoked(site.certificate("users/alice/tls/client.crt"), "client.crl"));

  await site.run("cert rotate DIR");
  restore();
  for (const command of ["renew", "rotate"]) await site.refuses(`cert ${command} DIR`, /from before a rotation/);
});

test("a folder that release 1.2 wrote keeps its options and revocations, and its certificates can be revoked", async (t) => {
  const site = new Site(t);
  const golden = new URL("../../../src/utl/provision/testdata/folder-1.2.json", import.meta.url);
  for (const [path, content] of Object.entries<string>(JSON.parse(readFileSync(golden, "utf8")))) {
    mkdirSync(dirname(join(site.dir, path)), { recursive: true });
    writeFileSync(join(site.dir, path), content);
  }
  const alice = site.certificate("users/alice/tls/client.crt");
  site.nowMs = Date.parse(alice.validTo) - dayMs;

  await site.run("cert renew DIR");
  await site.run("init DIR m3=10.0.0.3");
  assert.ok(site.certificate("m3/tls/server.crt").checkHost("lb.example.com"));
  assert.match(site.read("m3/etcd.yaml"), /10.0.0.3:12379/);
  assert.ok(site.isRevoked(site.certificate("users/bob/tls/client.crt"), "client.crl"));
  assert.ok(!site.isRevoked(alice, "client.crl"));

  await site.run("cert revoke DIR alice");
  assert.ok(site.isRevoked(alice, "client.crl"));
});

test("cert list works on a folder whose lock cannot be opened, also with an interrupted commit", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=a");
  mkdirSync(join(site.dir, "ca/pending/ca"), { recursive: true });
  renameSync(join(site.dir, "ca/cluster.json"), join(site.dir, "ca/pending/ca/cluster.json"));

  // File modes do not stop root, so make the file system report that it is read-only.
  const { openSync } = fs;
  t.mock.method(fs, "openSync", (...args: Parameters<typeof openSync>) => {
    if (!String(args[0]).endsWith("ca/lock")) return openSync(...args);
    throw Object.assign(new Error("EROFS: read-only file system"), { code: "EROFS", syscall: "open" });
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });

  assert.match(await site.run("cert list DIR"), /admin\/tls/);
  await site.refuses("cert renew DIR", /read-only/);
});

test("a proxy's certificates have no common name, it gets the revocation lists, and a rotation treats it as both client and server", async (t) => {
  const site = new Site(t);
  await site.run("init DIR m1=a");
  await site.run("cert issue DIR gate --proxy proxy.example.com");
  assert.ok(site.certificate("users/gate/tls/server.crt").checkHost("proxy.example.com"));
  assert.doesNotMatch(site.certificate("users/gate/tls/client.crt").subject, /CN=/);

  assert.match(await site.run("cert revoke DIR admin"), /proxy gate/);
  assert.equal(site.read("users/gate/tls/client.crl"), site.read("m1/tls/client.crl"));

  assert.match(await site.run("cert rotate DIR"), /proxy gate/);
  writeFileSync(join(site.dir, "ca/cluster.json"), site.read("ca/cluster.json").replace('"trust"', '"clients"'));
  await site.run("cert renew DIR gate");
  const issuers = ["client", "server"].map((name) => site.certificate(`users/gate/tls/${name}.crt`).issuer.at(-1));
  assert.deepEqual(issuers, ["2", "1"]);
});

test("members compact early, also those added later, unless the user has chosen a retention", async (t) => {
  for (const flags of ["", " --auto-compaction-retention 1h"]) {
    const site = new Site(t);
    await site.run(`init DIR m1=10.0.0.1${flags}`);
    await site.run("init DIR m2=10.0.0.2");

    for (const name of ["m1", "m2"])
      assert.equal(
        /^early-compaction: true$/m.test(readFileSync(join(site.dir, name, "etcd.yaml"), "utf8")),
        flags === "",
      );
  }
});
