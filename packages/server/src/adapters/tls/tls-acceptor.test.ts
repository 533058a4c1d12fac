import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect as connectTcp, createServer, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, before, type TestContext, test } from "node:test";
import { type ConnectionOptions, type PeerCertificate, TLSSocket } from "node:tls";
import type { CertificateNames } from "../../peer/index.ts";
import type { TlsConfig } from "../../ports/index.ts";
import { Authority, type Issued } from "../testing/authority.ts";
import { type Greeted, type Greeter, greet, openGreeter, plainTls } from "../testing/tls-greeter.ts";
import type { TlsAcceptorOptions } from "./tls-acceptor.ts";
import { alternativeNamesOf, commonNameIn } from "./tls-identity.ts";

const dir = mkdtempSync(join(tmpdir(), "tls-acceptor-"));
const cleanups: (() => void)[] = [];
let authority: Authority;
let alice: Issued;
let mallory: Issued;

before(async () => {
  authority = await Authority.create("CN=authority");
  const server = await authority.issue("CN=server", { hosts: ["localhost"] });
  alice = await authority.issue("CN=alice", { hosts: ["alice.example", "*.wild.example", "10.0.0.1"] });
  mallory = await authority.issue("CN=alice.example");
  for (const [name, text] of Object.entries({
    "ca.pem": authority.cert,
    "server.pem": server.cert,
    "server.key": server.key,
  }))
    writeFileSync(join(dir, name), text);
});
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});
after(() => rmSync(dir, { recursive: true }));

const plain: TlsConfig = { ...plainTls, certFile: join(dir, "server.pem"), keyFile: join(dir, "server.key") };
const mutual: TlsConfig = { ...plain, clientCertAuth: true, trustedCaFile: join(dir, "ca.pem") };

async function start(config: TlsConfig, options?: Partial<TlsAcceptorOptions>): Promise<Greeter> {
  const greeter = await openGreeter(config, options);
  cleanups.push(() => greeter.close());
  return greeter;
}

async function enter(port: number, options: ConnectionOptions = {}): Promise<Greeted> {
  const greeted = await greet(port, { ca: authority.cert, ...options });
  cleanups.push(() => greeted.socket.destroy());
  return greeted;
}

const said = async (port: number, options?: ConnectionOptions) => (await enter(port, options)).said;
const turn = () => new Promise((done) => setImmediate(done));

test("a connection is accepted after its handshake, and ALPN selects HTTP/2 whenever the client offers it", async () => {
  const { port, acceptor, admitted, clock } = await start(plain);
  assert.equal(await said(port, { ALPNProtocols: ["h2"] }), "hello");
  assert.equal(await said(port, { ALPNProtocols: ["http/1.1", "h2"] }), "hello");
  assert.equal(await said(port, { ALPNProtocols: ["http/1.1"] }), "hello");
  assert.deepEqual(
    admitted.map(({ alpnProtocol }) => alpnProtocol),
    ["h2", "h2", "http/1.1"],
  );
  assert.deepEqual([acceptor.pendingCount, clock.pendingTimers], [0, 0]);
});

test("a handshake that exceeds the timeout is aborted", async () => {
  const { port, acceptor, clock } = await start(plain, { handshakeTimeoutMs: 1000 });
  const raw = connectTcp(port, "127.0.0.1");
  const closed = new Promise<void>((done) => raw.on("close", () => done()));
  while (acceptor.pendingCount === 0) await turn();
  clock.advance(999);
  assert.equal(acceptor.pendingCount, 1);
  clock.advance(1);
  raw.resume();
  await closed;
  while (acceptor.pendingCount > 0) await turn();
});

test("corrupt TLS data closes the connection", async () => {
  const { port, admitted } = await start(plain);
  let spoil = () => {};
  const relay = createServer((near) => {
    const far = connectTcp(port, "127.0.0.1");
    near.pipe(far).pipe(near);
    spoil = () => void far.write("no record of TLS");
  });
  await new Promise<void>((done) => relay.listen(0, "127.0.0.1", done));
  cleanups.push(() => relay.close());
  assert.equal(await said((relay.address() as AddressInfo).port), "hello");
  const closed = new Promise((done) => admitted[0]!.on("close", done));
  spoil();
  await closed;
});

test("a client cannot renegotiate to present another certificate", async () => {
  const { port, admitted } = await start(mutual);
  const { socket } = await enter(port, { ...alice, maxVersion: "TLSv1.2" });
  const refused = new Promise<NodeJS.ErrnoException>((done) => socket.on("error", done));
  socket.renegotiate({ rejectUnauthorized: false }, () => {});
  assert.equal((await refused).code, "ERR_SSL_NO_RENEGOTIATION");
  assert.equal(admitted.length, 1);
});

test("with client certificates required, a client with a certificate from the trusted CA is accepted and identified by its CN", async () => {
  const { port, admitted } = await start(mutual);
  assert.equal(await said(port, alice), "hello");
  assert.deepEqual(
    admitted.map((socket) => commonNameIn(socket.getPeerCertificate())),
    ["alice"],
  );
});

test("setting a trusted CA makes client certificates mandatory even without clientCertAuth, as in etcd", async () => {
  const { port } = await start({ ...mutual, clientCertAuth: false });
  assert.deepEqual([await said(port), await said(port, alice)], ["", "hello"]);
});

test("a client that resumes a session is accepted with the same identity", async () => {
  const { port, admitted } = await start(mutual);
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    const session = await (await enter(port, { ...alice, maxVersion })).session;
    assert.equal(await said(port, { ...alice, maxVersion, session }), "hello");
    assert.equal(admitted.at(-1)!.isSessionReused(), true);
  }
  assert.deepEqual(
    admitted.map((socket) => commonNameIn(socket.getPeerCertificate())),
    ["alice", "alice", "alice", "alice"],
  );
});

test("allowed host names are matched against the SANs, not the common name", async () => {
  const admitted = async (...allowedHostnames: string[]) => {
    const { port } = await start({ ...mutual, allowedHostnames });
    return [await said(port, alice), await said(port, mallory)];
  };
  assert.deepEqual(await admitted("other", "alice.example"), ["hello", ""]);
  assert.deepEqual(await admitted("x.wild.example"), ["hello", ""]);
  assert.deepEqual(await admitted("10.0.0.1"), ["hello", ""]);
  assert.deepEqual(await admitted("bob.example"), ["", ""]);
});

test("only the allowed common names are accepted", async () => {
  const { port } = await start({ ...mutual, allowedCommonNames: ["bob", "alice"] });
  assert.deepEqual([await said(port, alice), await said(port, mallory)], ["hello", ""]);
});

test("a rejected client is logged with its address, its names and the reason, in etcd's wording", async () => {
  const { port, told } = await start({ ...mutual, allowedCommonNames: ["nobody"] });
  const stranger = await (await Authority.create("CN=stranger")).issue("CN=eve", { hosts: ["eve.example"] });
  await said(port, stranger);
  await said(port);
  await said(port, alice);
  const raw = connectTcp(port, "127.0.0.1", () => raw.write("GET / HTTP/1.1\r\n\r\n"));
  cleanups.push(() => raw.destroy());
  while (told.length < 4) await turn();
  assert.deepEqual(
    told.map(([message, { error }]) => [message, error]),
    [
      "tls: failed to verify certificate: x509: certificate signed by unknown authority",
      "tls: client didn't provide a certificate",
      "client certificate authentication failed",
      "tls: first record does not look like a TLS handshake",
    ].map((error) => ["rejected connection on client endpoint", error]),
  );
  const { error: _, "remote-addr": address, ...names } = told[0]![1];
  assert.match(String(address), /^127\.0\.0\.1:\d+$/);
  assert.deepEqual(names, {
    "server-name": "localhost",
    "common-name": "eve",
    "ip-addresses": [],
    "dns-names": ["eve.example"],
  });
});

test("the address check gets the certificate's SANs and the source address, and a mismatch that it reports rejects the client", async () => {
  const asked: [CertificateNames, string][] = [];
  const checkAddress = async (names: CertificateNames, remote: string) => {
    asked.push([names, remote]);
    return names.hosts.includes("alice.example") ? undefined : "tls: does not match";
  };
  const { port, clock, acceptor } = await start(mutual, { checkAddress, side: "peer" });
  assert.deepEqual([await said(port, alice), await said(port, mallory)], ["hello", ""]);
  const names = { addresses: ["10.0.0.1"], hosts: ["alice.example", "*.wild.example"] };
  assert.deepEqual(asked[0], [names, "127.0.0.1"]);
  assert.deepEqual([acceptor.pendingCount, clock.pendingTimers], [0, 0]);
});

test("subject alternative names are parsed separately, including quoted ones", () => {
  const subjectaltname = 'DNS:a, URI:"x, DNS:evil", IP Address:10.0.0.1, DNS:*.b, IP Address:FD00:0:0:0:0:0:0:1';
  const certificate = { subjectaltname } as PeerCertificate;
  const names = { addresses: ["10.0.0.1", "FD00:0:0:0:0:0:0:1"], hosts: ["a", "*.b"] };
  assert.deepEqual(alternativeNamesOf(certificate), names);
  assert.deepEqual(alternativeNamesOf({} as PeerCertificate), { addresses: [], hosts: [] });
});

test("the source address of a client without a certificate is not checked", async () => {
  const { port } = await start(plain, { checkAddress: async () => "asked" });
  assert.equal(await said(port), "hello");
});

test("a connection is closed if the DNS lookup that checks its address against its certificate times out", async () => {
  let onAsked = () => {};
  const started = new Promise<void>((done) => {
    onAsked = done;
  });
  const checkAddress = () => {
    onAsked();
    return new Promise<string | undefined>(() => {});
  };
  const { port, clock, acceptor, admitted } = await start(mutual, { checkAddress });
  const greeting = said(port, alice);
  await started;
  clock.advance(10_000);
  assert.equal(await greeting, "");
  while (acceptor.pendingCount > 0) await turn();
  assert.equal(admitted.length, 0);
});

/** Replaces Node's internal `verifyError` for one test, as another release of Node might. */
function replaceVerifyError(t: TestContext, replacement: () => unknown): void {
  const socket = new TLSSocket(new Socket());
  t.mock.method(
    Object.getPrototypeOf((socket as unknown as { _handle: object })._handle),
    "verifyError",
    function (this: object) {
      // Node's TLS client also calls `verifyError`, so use the replacement only for server sockets.
      const owner = Object.getOwnPropertySymbols(this).find(({ description }) => description === "owner_symbol");
      const isServer = (this as Record<symbol, { _tlsOptions: { isServer: boolean } }>)[owner!]!._tlsOptions.isServer;
      return isServer ? replacement() : null;
    },
  );
  socket.destroy();
}

const missing = () => {
  throw new TypeError("verifyError is not a function");
};

test("a listener that requires client certificates does not start if Node's internal verifyError() is missing or broken", async (t) => {
  for (const broken of [() => null, () => undefined, () => 0, missing]) {
    replaceVerifyError(t, broken);
    await assert.rejects(start(mutual), /cannot verify client certificates on Node/);
    await start(plain);
    t.mock.restoreAll();
  }
});

test("a connection is rejected if the address check or the certificate verification throws", async (t) => {
  const lookup = await start(mutual, { checkAddress: () => Promise.reject(new Error("resolver failed")) });
  assert.notEqual(await said(lookup.port, alice), "hello");
  const { port, admitted } = await start(mutual);
  replaceVerifyError(t, missing);
  assert.notEqual(await said(port, alice), "hello");
  assert.deepEqual([...lookup.admitted, ...admitted], []);
});

test("a new CRL closes the open connections of the revoked certificate, and no others", async () => {
  const crlFile = join(dir, "later.crl");
  writeFileSync(crlFile, await authority.revoke(["99"]));
  const { port, clock, admitted } = await start({ ...mutual, crlFile });
  await enter(port, alice);
  await enter(port, await authority.issue("CN=gone", { serial: "32" }));

  writeFileSync(crlFile, await authority.revoke(["99", "32"]));
  clock.advance(1_000);

  assert.deepEqual(
    admitted.map(({ destroyed }) => destroyed),
    [false, true],
  );
});
