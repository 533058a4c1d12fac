/**
 * Tests a listener's TLS configuration by connecting real clients to it: trust, revocation, protocol versions and file
 * reloading.
 */
import "reflect-metadata";
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import type { ConnectionOptions } from "node:tls";
import * as x509 from "@peculiar/x509";
import { silentLogger, type TlsConfig } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { Authority, type Issued, longAgo } from "../testing/authority.ts";
import { type Greeted, type Greeter, greet, openGreeter, plainTls } from "../testing/tls-greeter.ts";
import { openTlsMaterial } from "./tls-material.ts";

const dir = mkdtempSync(join(tmpdir(), "tls-material-"));
const cleanups: (() => void)[] = [];
let root: Authority;
let issuing: Authority;
let server: Issued;
let alice: Issued;

before(async () => {
  root = await Authority.create("CN=root");
  issuing = await root.delegate("CN=issuing", { serial: "02" });
  server = await root.issue("CN=server", { serial: "10", hosts: ["localhost"] });
  alice = await issuing.issue("CN=alice", { serial: "11" });
});
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});
after(() => rmSync(dir, { recursive: true }));

function save(name: string, content: string | Uint8Array): string {
  writeFileSync(join(dir, name), content);
  return join(dir, name);
}

/**
 * Rewrites the server's certificate and key files, and returns a config for them. `trusted` is the content of its
 * trusted CA file.
 */
function configOf(overrides: Partial<TlsConfig> = {}, trusted?: string): TlsConfig {
  const certFile = save("server.pem", server.cert);
  const keyFile = save("server.key", server.key);
  const trustedCaFile = trusted === undefined ? "" : save("ca.pem", trusted);
  return { ...plainTls, certFile, keyFile, trustedCaFile, fixturesDir: join(dir, "fixtures"), ...overrides };
}

async function start(config: TlsConfig): Promise<Greeter> {
  const greeter = await openGreeter(config);
  cleanups.push(() => greeter.close());
  return greeter;
}

async function enter(port: number, options: ConnectionOptions = {}): Promise<Greeted> {
  const greeted = await greet(port, { ca: root.cert, ...options });
  cleanups.push(() => greeted.socket.destroy());
  return greeted;
}

const said = async (port: number, options?: ConnectionOptions) => (await enter(port, options)).said;
const withChain = ({ cert, key }: Issued, ...authorities: Authority[]) => ({
  cert: [cert, ...authorities.map((authority) => authority.cert)].join(""),
  key,
});

/** Returns whether a server that trusts these certificates accepts the client. */
async function isAdmitted(trusted: readonly string[], client: Issued): Promise<boolean> {
  const { port } = await start(configOf({}, trusted.join("")));
  return (await said(port, client)) === "hello";
}

test("any certificate in --trusted-ca-file is a trust anchor: a root, an intermediate CA or the leaf itself", async () => {
  assert.equal(await isAdmitted([root.cert], withChain(alice, issuing)), true);
  assert.equal(await isAdmitted([root.cert], alice), false);
  assert.equal(await isAdmitted([issuing.cert], alice), true);
  assert.equal(await isAdmitted([issuing.cert], withChain(alice, issuing, root)), true);
  assert.equal(await isAdmitted([alice.cert], alice), true);
  assert.equal(await isAdmitted([alice.cert], withChain(alice, issuing)), true);
  assert.equal(await isAdmitted([alice.cert], await issuing.issue("CN=bob")), false);
});

test("an expired root is harmless if its intermediate CA is also trusted, but an expired anchor alone rejects clients", async () => {
  const notAfter = new Date("2021-01-01");
  const old = await Authority.create("CN=old", { notAfter });
  const below = await old.delegate("CN=below");
  const client = await below.issue("CN=client");
  assert.equal(await isAdmitted([old.cert, below.cert], client), true);
  assert.equal(await isAdmitted([old.cert], withChain(client, below)), false);
  assert.equal(await isAdmitted([issuing.cert], await issuing.issue("CN=late", { notAfter })), false);
});

test("two CAs with the same name are both trusted, even if certificates have no authority key identifier", async () => {
  for (const namesKey of [false, true]) {
    const pair = [await Authority.create("CN=twin", { namesKey }), await Authority.create("CN=twin", { namesKey })];
    const bundle = pair.map(({ cert }) => cert);
    for (const one of pair) assert.equal(await isAdmitted(bundle, await one.issue("CN=client")), true);
    assert.equal(await isAdmitted(bundle, await (await Authority.create("CN=twin")).issue("CN=client")), false);
  }
});

test("a client certificate with the same subject as its CA is accepted only if that CA signed it", async () => {
  const local = await Authority.create("CN=localhost");
  assert.equal(await isAdmitted([local.cert], await local.issue("CN=localhost")), true);
  assert.equal(
    await isAdmitted([local.cert], await (await Authority.create("CN=localhost")).issue("CN=localhost")),
    false,
  );
});

test("if two trusted CAs have the same name, a certificate from the second is still checked for key usage, expiry and extensions", async () => {
  const { ExtendedKeyUsage: purpose, KeyUsageFlags: usage } = x509;
  const constraints = new x509.Extension("2.5.29.30", true, Buffer.from("3008a00630048202612e", "hex"));
  const twins = [await Authority.create("CN=twin"), await Authority.create("CN=twin")] as const;
  const bundle = twins.map(({ cert }) => cert);
  const isTaken = async (options: Parameters<Authority["issue"]>[1]) =>
    isAdmitted(bundle, await twins[1].issue("CN=client", options));
  assert.equal(await isTaken({ extensions: [new x509.ExtendedKeyUsageExtension([purpose.clientAuth])] }), true);
  assert.equal(await isTaken({ extensions: [new x509.KeyUsagesExtension(usage.keyEncipherment, true)] }), true);
  assert.equal(await isTaken({ extensions: [new x509.ExtendedKeyUsageExtension([purpose.serverAuth])] }), false);
  assert.equal(await isTaken({ notAfter: new Date("2021-01-01") }), false);
  assert.equal(await isTaken({ extensions: [new x509.Extension("1.2.3.4", true, new Uint8Array([5, 0]))] }), false);
  assert.equal(await isTaken({ extensions: [new x509.Extension("1.2.3.4", false, new Uint8Array([5, 0]))] }), true);
  const limited = await Authority.create("CN=twin", { extensions: [constraints] });
  assert.equal(await isAdmitted([twins[0].cert, limited.cert], await limited.issue("CN=client")), false);
  const expired = await Authority.create("CN=twin", { notAfter: new Date("2021-01-01") });
  assert.equal(await isAdmitted([twins[0].cert, expired.cert], await expired.issue("CN=client")), false);
});

test("a client's key usage is ignored, but its extended key usage is checked", async () => {
  const usages = x509.KeyUsageFlags.keyEncipherment | x509.KeyUsageFlags.dataEncipherment;
  const encrypting = new x509.KeyUsagesExtension(usages);
  const serving = new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]);
  assert.equal(await isAdmitted([issuing.cert], await issuing.issue("CN=c", { extensions: [encrypting] })), true);
  assert.equal(
    await isAdmitted([issuing.cert], await issuing.issue("CN=c", { extensions: [encrypting, serving] })),
    false,
  );
  assert.equal(await isAdmitted([issuing.cert], await issuing.issue("CN=c", { extensions: [serving] })), false);
});

test("without a CA file the system's CAs are trusted, as in Go", async (t) => {
  const before = process.env["SSL_CERT_FILE"];
  t.after(() => {
    if (before === undefined) delete process.env["SSL_CERT_FILE"];
    else process.env["SSL_CERT_FILE"] = before;
  });
  process.env["SSL_CERT_FILE"] = save("machine.pem", issuing.cert);
  const { port } = await start(configOf({ clientCertAuth: true }));
  assert.deepEqual([await said(port, alice), await said(port, await root.issue("CN=eve"))], ["hello", ""]);
});

test("a revocation list rejects the serial numbers that it lists, even if it is outdated or was issued by another CA", async () => {
  const other = await Authority.create("CN=other");
  const bob = await issuing.issue("CN=bob", { serial: "0c" });
  const lists = [
    await issuing.revoke(["0c"]),
    await issuing.revoke(["0c"], longAgo),
    await other.revoke(["0c"], longAgo),
  ];
  for (const list of lists) {
    const { port, told } = await start(configOf({ crlFile: save("crl", list) }, root.cert + issuing.cert));
    assert.deepEqual([await said(port, alice), await said(port, bob)], ["hello", ""]);
    assert.equal(told.at(-1)?.[1]["error"], "transport: certificate serial c revoked");
  }
});

test("only a CA of etcdutl init revokes the certificates with neighbouring serial numbers", async () => {
  // OpenSSL's `-CAcreateserial` counts up from a random number, which may begin as those of etcdutl do.
  const serial = (count: number) => `7e${"5a".repeat(18)}0${count}`;

  for (const [name, greeting] of Object.entries({ openssl: "hello", "etcd client CA 1": "" })) {
    const ca = await Authority.create(`CN=${name}`);
    const kept = await ca.issue("CN=kept", { serial: serial(1) });
    const stolen = await ca.issue("CN=stolen", { serial: serial(2) });
    const crlFile = save("crl", await ca.revoke([serial(2)]));

    const { port } = await start(configOf({ crlFile, fixturesDir: join(dir, name) }, ca.cert));
    assert.deepEqual([await said(port, kept), await said(port, stolen)], [greeting, ""]);
  }
});

test("a revoked intermediate CA causes the rejection of clients that present it", async () => {
  const { port } = await start(configOf({ crlFile: save("crl", await root.revoke(["02"])) }, root.cert));
  assert.equal(await said(port, withChain(alice, issuing)), "");
  assert.equal(await said(port, await root.issue("CN=carol")), "hello");
});

test("a new CA, revocation list or certificate each takes effect for connections that open a second later", async () => {
  const next = await Authority.create("CN=next");
  const dave = await next.issue("CN=dave");
  const { port, clock } = await start(configOf({ crlFile: save("crl", await root.revoke([])) }, issuing.cert));
  assert.deepEqual([await said(port, alice), await said(port, dave)], ["hello", ""]);
  save("ca.pem", issuing.cert + next.cert);
  // Write a new server certificate, but not yet its matching key.
  save("server.pem", (await root.issue("CN=server", { serial: "20", hosts: ["localhost"] })).cert);
  clock.advance(1000);
  assert.deepEqual([await said(port, alice), await said(port, dave)], ["hello", "hello"]);
  const renewed = await root.issue("CN=server", { serial: "21", hosts: ["localhost"] });
  save("server.pem", renewed.cert);
  save("server.key", renewed.key);
  save("crl", await issuing.revoke(["11"]));
  clock.advance(1000);
  assert.equal(await said(port, alice), "");
  assert.equal((await enter(port, dave)).serial, "21");
});

test("resuming an earlier session does not bypass a new revocation list", async () => {
  const { port, clock } = await start(configOf({ crlFile: save("crl", await root.revoke([])) }, root.cert));
  const client = withChain(alice, issuing);
  const session = await (await enter(port, client)).session;
  assert.equal(await said(port, { ...client, session }), "hello");
  save("crl", await root.revoke(["02"]));
  clock.advance(1000);
  assert.equal(await said(port, { ...client, session }), "");
});

test("if a TLS file becomes missing, truncated or invalid, the previous certificates stay in use, and each problem is logged once", async () => {
  const { port, clock, told } = await start(configOf({}, issuing.cert));
  const ways = [
    () => save("ca.pem", ""),
    () => save("ca.pem", (root.cert + issuing.cert).slice(0, -30)),
    () => rmSync(join(dir, "server.key")),
  ];
  for (const spoil of ways) {
    spoil();
    for (let i = 0; i < 3; i++) {
      clock.advance(1000);
      assert.equal(await said(port, alice), "hello");
    }
  }
  const reasons = told.map(([message, { error }]) => `${message}: ${(error as Error).message}`);
  assert.equal(reasons.length, 3);
  for (const reason of reasons) assert.match(reason, /^failed to reload certificates; keeping the previous ones: /);
});

test("refresh() checks the certificate files for changes at most once per second", async () => {
  const { material, clock } = await start(configOf());
  save("server.pem", `${server.cert}\n`);
  assert.equal(material.refresh(), false);
  clock.advance(1000);
  assert.equal(material.refresh(), true);
  clock.advance(1000);
  assert.equal(material.refresh(), false);
});

test("the expiry of a certificate while the member runs is logged once", async () => {
  const { material, clock, told } = await start(configOf());
  const messagesAfter = (years: number) => {
    clock.jumpWall(years * 366 * 24 * 3_600_000);
    clock.advance(1000);
    material.refresh();
    return told.map(([message]) => message);
  };
  assert.deepEqual(messagesAfter(0), []);
  assert.deepEqual(messagesAfter(100), ["the certificate has expired"]);
  assert.deepEqual(messagesAfter(1), ["the certificate has expired"]);
});

test("TLS versions and cipher suites follow the configuration, and default to those of Go", async () => {
  const protocol = async (config: Partial<TlsConfig>, options: ConnectionOptions = {}) => {
    const { port } = await start(configOf(config));
    const { said: greeting, socket } = await enter(port, options);
    return greeting === "" ? "refused" : `${socket.getProtocol()} ${socket.getCipher().name}`;
  };
  assert.equal(await protocol({}), "TLSv1.3 TLS_AES_128_GCM_SHA256");
  assert.equal(await protocol({ maxVersion: "TLSv1.2" }), "TLSv1.2 ECDHE-ECDSA-AES128-GCM-SHA256");
  assert.equal(await protocol({ minVersion: "TLSv1.3" }, { maxVersion: "TLSv1.2" }), "refused");
  const suites = { cipherSuites: ["ECDHE-ECDSA-AES256-GCM-SHA384"] };
  assert.equal(await protocol(suites, { maxVersion: "TLSv1.2" }), "TLSv1.2 ECDHE-ECDSA-AES256-GCM-SHA384");
  assert.match(await protocol(suites), /^TLSv1.3 /);
  const newest = { cipherSuites: ["TLS_AES_128_GCM_SHA256"] };
  assert.match(await protocol(newest), /^TLSv1.3 /);
  assert.equal(await protocol(newest, { maxVersion: "TLSv1.2" }), "refused");
  const old = (ciphers: string): ConnectionOptions => ({ maxVersion: "TLSv1.2", ciphers });
  for (const ciphers of ["ECDHE-ECDSA-AES128-SHA", "ECDHE-ECDSA-AES256-SHA", "ECDHE-ECDSA-CHACHA20-POLY1305"])
    assert.equal(await protocol({}, old(ciphers)), `TLSv1.2 ${ciphers}`);
  assert.equal(await protocol({}, old("ECDHE-ECDSA-AES128-SHA256")), "refused");
});

test("a listener uses the configured certificate if there is one, else a self-signed one if autoTls is set, else no TLS", async () => {
  const subject = async (overrides: Partial<TlsConfig>) => {
    const { port } = await start(configOf(overrides));
    return (await enter(port, { rejectUnauthorized: false })).socket.getPeerX509Certificate()?.subject;
  };
  const none = { certFile: "", keyFile: "" };
  assert.equal(await subject({ autoTls: true }), "CN=server");
  assert.equal(await subject({ ...none, autoTls: true }), "O=etcd");
  const options = { config: configOf(none), hosts: ["localhost"], clock: new FakeClock(), log: silentLogger };
  assert.equal(await openTlsMaterial(options), undefined);
});

test("a self-signed certificate is renewed at run time before it expires", async () => {
  const { port, clock } = await start(configOf({ certFile: "", keyFile: "", autoTls: true }));
  const serial = async () => (await enter(port, { rejectUnauthorized: false })).serial;
  const first = await serial();
  const dayMs = 24 * 3_600_000;
  clock.advance(363 * dayMs);
  assert.equal(await serial(), first);
  clock.advance(1.5 * dayMs);
  // A connection triggers the renewal, which completes in the background, so connect until the serial number changes.
  while ((await serial()) === first) clock.advance(1000);
});

test("startup fails if a member's client certificate has no key file or a key that does not match, as in etcd", async () => {
  const open = (overrides: Partial<TlsConfig>) =>
    openTlsMaterial({ config: configOf(overrides), hosts: [], clock: new FakeClock(), log: silentLogger });
  const clientCertFile = save("alice.pem", alice.cert);
  const clientKeyFile = save("alice.key", alice.key);
  assert.ok(await open({ clientCertFile, clientKeyFile }));
  await assert.rejects(open({ clientCertFile }), /must both be present or both absent/);
  await assert.rejects(open({ clientCertFile, clientKeyFile: save("other.key", server.key) }), /does not match/);
});

test("a revocation by a CA of etcdutl init outlasts an older list and a restart, and one by another CA does not", async () => {
  for (const [name, isPermanent] of [
    ["O=a, CN=etcd client CA 1", true],
    ["CN=other", false],
  ] as const) {
    const ca = await Authority.create(name);
    const bob = await ca.issue("CN=bob", { serial: "0c" });
    const config = configOf({ crlFile: save("crl", await ca.revoke(["0c"])), fixturesDir: join(dir, name) }, ca.cert);
    const first = await start(config);

    save("crl", await ca.revoke([]));
    first.material.reload();

    for (const { port, material } of [first, await start(config)]) {
      assert.equal(await said(port, bob), isPermanent ? "" : "hello");
      assert.equal(material.inUse().missingFromCrl, Number(isPermanent));
    }
  }
});

test("a revocation that cannot be stored applies, and the failure is reported until it can", async () => {
  const ca = await Authority.create("CN=etcd client CA 1");
  const fixturesDir = save("obstacle", "");
  const { port, material } = await start(
    configOf({ crlFile: save("crl", await ca.revoke(["0c"])), fixturesDir }, ca.cert),
  );

  assert.equal(await said(port, await ca.issue("CN=bob", { serial: "0c" })), "");
  assert.deepEqual(Object.keys(material.inUse().errors), ["memory"]);

  rmSync(fixturesDir);
  material.reload();
  assert.deepEqual(material.inUse().errors, {});
});

test("inUse() reports the list that is in force, and why the file cannot replace it", async () => {
  const { material } = await start(configOf({ crlFile: save("crl", await root.revoke(["0c"])) }, root.cert));

  save("crl", "junk");
  material.reload();
  assert.deepEqual(material.inUse().revoked, ["c"]);
  assert.match(material.inUse().errors.crl ?? "", /no certificate revocation list/);

  save("crl", await root.revoke(["0d"]));
  material.reload();
  assert.deepEqual([material.inUse().revoked, material.inUse().errors], [["d"], {}]);
});

test("where SPIFFE IDs count, a certificate that has one must not be able to sign", async () => {
  const id = "spiffe://example.org/web";
  const { digitalSignature, keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const withId = (extension: x509.Extension) =>
    root.issue("CN=web", {
      extensions: [new x509.SubjectAlternativeNameExtension([{ type: "url", value: id }]), extension],
    });
  const clients = [
    await withId(new x509.BasicConstraintsExtension(false)),
    await withId(new x509.BasicConstraintsExtension(true)),
    await withId(new x509.KeyUsagesExtension(digitalSignature | keyCertSign)),
    await withId(new x509.KeyUsagesExtension(digitalSignature | cRLSign)),
  ];

  for (const [overrides, admitted] of [
    [{ usesSpiffe: true }, [true, false, false, false]],
    [{ allowedUris: [id] }, [true, false, false, false]],
    [{}, [true, true, true, true]],
  ] as const) {
    const { port } = await start(configOf(overrides, root.cert));
    assert.deepEqual(await Promise.all(clients.map(async (one) => (await said(port, one)) === "hello")), admitted);
  }
});
