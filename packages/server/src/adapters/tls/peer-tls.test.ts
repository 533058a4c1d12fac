/**
 * Tests peer TLS over real sockets: which connections are rejected, which side rejects them, and that neither side
 * hangs.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createServer } from "node:tls";
import { type LinkResponse, type LogFields, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { HttpPeerConnector } from "../http/http-peer-connector.ts";
import { PeerListener } from "../http/peer-listener.ts";
import { NodeClock } from "../os/node-clock.ts";
import { Authority } from "../testing/authority.ts";
import { plainTls } from "../testing/tls-greeter.ts";
import { openPeerTls, type PeerTlsConfig } from "./peer-tls-material.ts";

const dir = mkdtempSync(join(tmpdir(), "peer-tls-"));
const closing: (() => unknown)[] = [];
after(async () => {
  for (const close of closing) await close();
  rmSync(dir, { recursive: true });
});

let authority: Authority;

before(async () => {
  authority = await Authority.create("CN=authority");
  save("ca.pem", authority.cert);
});

function save(name: string, content: string | Uint8Array): string {
  const path = join(dir, name);
  writeFileSync(path, content);
  return path;
}

interface Issue {
  readonly serial?: string;
  readonly commonName?: string;
  readonly notAfter?: Date;
  readonly from?: Authority;
}

/** Writes `NAME.pem` and `NAME-key.pem`: a certificate for 127.0.0.1. */
async function issue(name: string, { commonName = name, from = authority, ...more }: Issue = {}): Promise<void> {
  const { cert, key } = await from.issue(`CN=${commonName}`, { hosts: ["127.0.0.1"], ...more });
  save(`${name}.pem`, cert);
  save(`${name}-key.pem`, key);
}

const revoke = async (serials: readonly string[]) => save("crl.der", await authority.revoke(serials));

/** Returns a mutual TLS configuration that uses the files that `issue(name)` wrote. */
function mutual(name: string, more: Partial<PeerTlsConfig> = {}): PeerTlsConfig {
  return {
    ...plainTls,
    certFile: join(dir, `${name}.pem`),
    keyFile: join(dir, `${name}-key.pem`),
    trustedCaFile: join(dir, "ca.pem"),
    clientCertAuth: true,
    fixturesDir: join(dir, `fixtures-${name}`),
    skipClientSanVerification: true,
    ...more,
  };
}

const answer: LinkResponse = { status: 200, headers: {}, body: new Uint8Array(0) };

/** Opens a member's peer listener and connector. They use no TLS if `config` is undefined. */
async function member(config: PeerTlsConfig | undefined) {
  const told: LogFields[] = [];
  const log = { ...silentLogger, warn: (_message: string, fields: LogFields = {}) => void told.push(fields) };
  const materialClock = new FakeClock({ wallMs: Date.now() });
  const hosts = ["127.0.0.1"];
  const tls = config && (await openPeerTls({ config, hosts, clock: materialClock, log: silentLogger }));
  const where = { host: "127.0.0.1", port: 0 };
  const listener = await PeerListener.open({ where, tls: tls?.server, clock: new NodeClock(), log });
  const refusal = { ...answer, status: 404 };
  listener.serve({ onStream: () => ({ refusal }), onUpload: async () => answer, onRequest: async () => answer });
  const connector = new HttpPeerConnector({ tls, connectTimeoutMs: 5_000 });
  closing.push(
    () => connector.close(),
    () => listener.close(),
  );
  return { connector, address: listener.address, materialClock, told };
}

type Member = Awaited<ReturnType<typeof member>>;
const request = { method: "GET", path: "/version", headers: {}, body: new Uint8Array(0), timeoutMs: 10_000 } as const;

/**
 * Sends a request and opens a stream from one member to another, and returns the HTTP status or error message of each.
 */
async function asks(from: Member, to: Pick<Member, "address">, scheme = "https"): Promise<[string, string]> {
  const url = `${scheme}://${to.address}`;
  const reason = (error: Error) => error.message;
  const requested = await from.connector.request(url, request).then(({ status }) => String(status), reason);
  const streamed = await new Promise<string>((resolve) => {
    const stream = { path: "/raft/stream/message/1", headers: {}, silenceMs: 10_000 };
    from.connector.openStream(url, stream, {
      onOpen() {},
      onData() {},
      onEnd: ({ refusal, error }) => resolve(refusal ? String(refusal.status) : error ? reason(error) : "closed"),
    });
  });
  return [requested, streamed];
}

/**
 * The statuses on an accepted connection: the test endpoint returns 200 for a request, and refuses a stream with 404.
 */
const reached = ["200", "404"];
const expired = "tls: failed to verify certificate: x509: certificate has expired or is not yet valid";
const unknown = "tls: failed to verify certificate: x509: certificate signed by unknown authority";
/** Errors seen by a member that is rejected after its handshake. */
const cutOff = /^(read ECONNRESET|socket hang up|write EPIPE|.* closed .*)$/;

test("members with certificates from one CA connect, and a scheme mismatch fails at once in either direction", async () => {
  await issue("m1");
  await issue("m2");
  const one = await member(mutual("m1"));
  const two = await member(mutual("m2"));
  const plain = await member(undefined);
  assert.deepEqual(await asks(one, two), reached);
  for (const reason of await asks(plain, one, "http")) assert.match(reason, cutOff);
  assert.equal(one.told.length, 1, "a member without TLS is told of once");
  assert.equal(one.told[0]!["error"], "tls: first record does not look like a TLS handshake");
  for (const reason of await asks(one, plain)) assert.match(reason, /^tls: |ECONNRESET|disconnected before/);
  // Even with the right scheme, a member without TLS settings cannot connect, because it does not trust the server's
  // CA.
  for (const reason of await asks(plain, one)) assert.equal(reason, unknown);
});

test("every certificate in --peer-trusted-ca-file is a trust anchor for outgoing connections too", async () => {
  const issuing = await authority.delegate("CN=issuing");
  const twins = [await Authority.create("CN=twin"), await Authority.create("CN=twin")] as const;
  await issue("below", { from: issuing });
  await issue("twin", { from: twins[1] });
  const trustedCaFile = save("bundle.pem", issuing.cert + twins[0].cert + twins[1].cert);
  const one = await member(mutual("below", { trustedCaFile }));
  const two = await member(mutual("twin", { trustedCaFile }));
  assert.deepEqual([await asks(one, two), await asks(two, one)], [reached, reached]);
  const strict = await member(mutual("below"));
  assert.deepEqual(await asks(strict, two), [unknown, unknown]);
});

test("no data is sent to a server whose certificate is from an untrusted CA", async () => {
  const stranger = await (await Authority.create("CN=stranger")).issue("CN=stranger", { hosts: ["127.0.0.1"] });
  let heard = 0;
  const server = createServer(stranger, (socket) => {
    socket.on("data", ({ length }: Buffer) => {
      heard += length;
    });
    socket.on("error", () => {});
  });
  closing.push(() => server.close());
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  await issue("m1");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.deepEqual(await asks(await member(mutual("m1")), { address }), [unknown, unknown]);
  assert.equal(heard, 0);
});

test("an expired certificate is rejected in both directions, and its replacement works without a restart", async () => {
  await issue("good");
  await issue("late", { notAfter: new Date(Date.now() - 60_000) });
  const good = await member(mutual("good"));
  const late = await member(mutual("late"));
  assert.deepEqual(await asks(good, late), [expired, expired]);
  for (const reason of await asks(late, good)) assert.match(reason, cutOff);
  assert.equal(good.told[0]?.["error"], expired);
  await issue("late");
  late.materialClock.advance(1_000);
  assert.deepEqual(await asks(late, good), reached);
  assert.deepEqual(await asks(good, late), reached);
});

test("a peer with a revoked certificate is rejected on both incoming and outgoing connections", async () => {
  await issue("kept", { serial: "31" });
  await issue("gone", { serial: "32" });
  const crlFile = await revoke(["99"]);
  const kept = await member(mutual("kept", { crlFile }));
  const gone = await member(mutual("gone"));
  assert.deepEqual([await asks(gone, kept), await asks(kept, gone)], [reached, reached]);
  await revoke(["99", "32"]);
  kept.materialClock.advance(1_000);
  for (const outcome of await asks(gone, kept)) assert.match(outcome, cutOff);
  assert.equal((await asks(kept, gone))[1], "transport: certificate serial 32 revoked");
});

test("allowed common names and host names also apply to outgoing connections, as in etcd", async () => {
  await issue("right", { commonName: "etcd" });
  await issue("wrong", { commonName: "web" });
  const wrong = await member(mutual("wrong"));
  for (const more of [{ allowedCommonNames: ["etcd"] }, { allowedHostnames: ["etcd.example"] }]) {
    const right = await member(mutual("right", more));
    for (const reason of await asks(wrong, right)) assert.match(reason, cutOff);
    const text = "client certificate authentication failed";
    assert.deepEqual(await asks(right, wrong), [text, text]);
  }
  const one = await member(mutual("right", { allowedCommonNames: ["web", "etcd"] }));
  const two = wrong;
  assert.deepEqual([await asks(one, two), await asks(two, one)], [reached, reached]);
});

test("members with self-signed certificates connect to each other, but not to a member that verifies certificates against a CA", async () => {
  const own = { certFile: "", keyFile: "", trustedCaFile: "", clientCertAuth: false, autoTls: true };
  await issue("strict");
  const one = await member(mutual("own1", own));
  const two = await member(mutual("own2", own));
  const strict = await member(mutual("strict"));
  assert.deepEqual([await asks(one, two), await asks(two, one)], [reached, reached]);
  for (const reason of await asks(one, strict)) assert.match(reason, cutOff);
  assert.deepEqual(await asks(strict, one), [unknown, unknown]);
});

test("--tls-min-version and --cipher-suites apply between members", async () => {
  await issue("m3");
  const old = await member(mutual("m3", { maxVersion: "TLSv1.2" }));
  const fresh = await member(mutual("m3", { minVersion: "TLSv1.3" }));
  const refused = /^(remote error: )?tls: |ECONNRESET/;
  for (const reason of await asks(old, fresh)) assert.match(reason, refused);
  for (const reason of await asks(fresh, old)) assert.match(reason, refused);
  const only = (suite: string) => mutual("m3", { maxVersion: "TLSv1.2", cipherSuites: [suite] });
  const aes = await member(only("ECDHE-ECDSA-AES128-GCM-SHA256"));
  const chacha = await member(only("ECDHE-ECDSA-CHACHA20-POLY1305"));
  for (const reason of await asks(aes, chacha)) assert.match(reason, refused);
  assert.deepEqual(await asks(aes, old), reached);
});

test("a stream is received completely over TLS, and a member's host name is sent as SNI", async () => {
  const body = Buffer.alloc(300_000, "many records of TLS");
  const names: unknown[] = [];
  const server = createServer(await authority.issue("CN=named", { hosts: ["localhost", "127.0.0.1"] }), (socket) => {
    names.push(socket.servername);
    socket.on("error", () => {}).resume();
    socket.end(
      `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`,
    );
  });
  closing.push(() => server.close());
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  await issue("m1");
  const { connector } = await member(mutual("m1"));
  for (const host of ["localhost", "127.0.0.1"]) {
    const url = `https://${host}:${(server.address() as AddressInfo).port}`;
    const heard: Uint8Array[] = [];
    const end = await new Promise((onEnd) => {
      const events = { onOpen() {}, onData: (piece: Uint8Array) => void heard.push(Buffer.from(piece)), onEnd };
      connector.openStream(url, { path: "/raft/stream/message/1", headers: {}, silenceMs: 10_000 }, events);
    });
    assert.deepEqual(end, {});
    assert.ok(body.equals(Buffer.concat(heard)));
  }
  assert.deepEqual(names, ["localhost", false]);
});
