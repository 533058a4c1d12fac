import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { readKeyPair } from "@etcd-ts/wire/node";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { selfSignedCertificate } from "./self-signed-cert.ts";

const parent = mkdtempSync(join(tmpdir(), "self-signed-"));
after(() => rmSync(parent, { recursive: true }));
const dayMs = 24 * 3_600_000;

function open(name: string, validityYears = 2) {
  const clock = new FakeClock({ wallMs: Date.UTC(2026, 0, 1) });
  const hosts = ["localhost", "127.0.0.1", "::1"];
  const options = { dir: join(parent, name, "client"), hosts, validityYears, clock, log: silentLogger };
  const make = async () => {
    const files = await selfSignedCertificate(options);
    return { ...files, certificate: new X509Certificate(readFileSync(files.certFile)) };
  };
  return { clock, make };
}

test("the certificate names the hosts, has the requested validity, and only its owner can read the key", async () => {
  const { certificate, certFile, keyFile } = await open("fresh").make();
  assert.equal(certificate.subject, "O=etcd");
  assert.equal(certificate.checkHost("localhost"), "localhost");
  for (const ip of ["127.0.0.1", "::1"]) assert.equal(certificate.checkIP(ip), ip);
  assert.equal(Date.parse(certificate.validTo) - Date.parse(certificate.validFrom), 2 * 365 * dayMs);
  assert.equal(statSync(keyFile).mode & 0o777, 0o600);
  assert.match(readFileSync(keyFile, "utf8"), /^-----BEGIN EC PRIVATE KEY-----/);
  assert.equal(readKeyPair({ certFile, keyFile }).chain.length, 1);
});

test("the validity of a self-signed certificate ends in the year 9999 at the latest", async () => {
  for (const years of [8000, Number.MAX_SAFE_INTEGER]) {
    const { certificate } = await open(`years-${years}`, years).make();
    assert.equal(certificate.validTo, "Dec 31 23:59:59 9999 GMT");
  }
});

test("later starts reuse the certificate until its last day, and then generate a new one", async () => {
  const { clock, make } = open("old");
  const { serialNumber } = (await make()).certificate;
  clock.advance((2 * 365 - 2) * dayMs);
  assert.equal((await make()).certificate.serialNumber, serialNumber);
  clock.advance(1.5 * dayMs);
  const next = (await make()).certificate;
  assert.notEqual(next.serialNumber, serialNumber);
  assert.ok(Date.parse(next.validTo) > clock.wallMs() + 700 * dayMs);
});

test("a new certificate is generated if a crash left the certificate file or the key file empty", async () => {
  const { make } = open("torn");
  const { certFile, keyFile, certificate } = await make();
  for (const file of [certFile, keyFile]) {
    writeFileSync(file, "");
    assert.notEqual((await make()).certificate.serialNumber, certificate.serialNumber);
    assert.equal(readKeyPair({ certFile, keyFile }).chain.length, 1);
  }
});
