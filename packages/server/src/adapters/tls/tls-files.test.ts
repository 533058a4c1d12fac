import "reflect-metadata";
import assert from "node:assert/strict";
import { createPrivateKey, generateKeyPairSync, type KeyObject, X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { readCertificates, readKeyPair } from "@etcd-ts/wire/node";
import { Authority, type Issued } from "../testing/authority.ts";

const dir = mkdtempSync(join(tmpdir(), "tls-files-"));
after(() => rmSync(dir, { recursive: true }));
let authority: Authority;
let server: Issued;
let key: KeyObject;

before(async () => {
  authority = await Authority.create("CN=authority");
  server = await authority.issue("CN=server");
  key = createPrivateKey(server.key);
});

function save(name: string, content: string | Uint8Array): string {
  writeFileSync(join(dir, name), content);
  return join(dir, name);
}

const subjects = (content: string | Uint8Array) =>
  readCertificates(save("bundle", content)).map(({ subject }) => subject);

test("a certificate bundle is read completely, regardless of any text between the certificates and of line endings", () => {
  const both = ["CN=server", "CN=authority"];
  const bundle = server.cert + authority.cert;
  const forms = {
    "with comments": `# mine\nsubject=/CN=server\n${server.cert}\n# theirs\n${authority.cert}`,
    "from Windows": bundle.replaceAll("\n", "\r\n"),
    "with a byte order mark": `\ufeff${bundle}`,
    "in two bytes a character": Buffer.from(`\ufeff${bundle}`, "utf16le"),
    "without an end of line": bundle.trimEnd(),
    "without any between them": server.cert.trimEnd() + authority.cert,
    "cut out of a YAML file": bundle.replaceAll(/^/gm, "    "),
    "with a key among them": server.cert + server.key + authority.cert,
  };
  for (const [name, content] of Object.entries(forms)) assert.deepEqual(subjects(content), both, name);
});

test("a bundle with an unreadable certificate is rejected, not truncated, unless it is read leniently", () => {
  const broken = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
  assert.throws(() => subjects(server.cert + broken + authority.cert), /bundle: certificate 2 is malformed$/);
  assert.equal(readCertificates(join(dir, "bundle"), { isLenient: true }).length, 2);
  assert.throws(() => subjects(server.cert + authority.cert.slice(0, -30)), /bundle: a PEM block has no END line$/);
  assert.throws(() => subjects(""), /bundle: no certificate in PEM form$/);
  const der = new X509Certificate(server.cert).raw;
  assert.throws(
    () => subjects(der),
    /no certificate in PEM form; the file looks like DER: convert it to PEM with "openssl x509 -inform DER"/,
  );
});

const pairWith = (content: string | Uint8Array, cert = server.cert) =>
  readKeyPair({ certFile: save("cert", cert), keyFile: save("key", content) });

test("private keys are read as PKCS #8, SEC 1 or PKCS #1, even among other PEM blocks or under the wrong label", () => {
  const pkcs8 = key.export({ type: "pkcs8", format: "pem" }) as string;
  const sec1 = key.export({ type: "sec1", format: "pem" }) as string;
  const parameters = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
  for (const content of [pkcs8, sec1, parameters + sec1, sec1.replaceAll("EC PRIVATE", "PRIVATE"), server.cert + pkcs8])
    assert.equal(pairWith(content).key.equals(key), true);
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const pkcs1 = privateKey.export({ type: "pkcs1", format: "pem" });
  assert.throws(() => pairWith(pkcs1), /the private key in .*key does not match the first certificate in .*cert$/);
});

test("an unusable key is rejected with the reason, and an encrypted or DER key also with advice on how to convert it", () => {
  const secret = { cipher: "aes-128-cbc", passphrase: "x", format: "pem" } as const;
  for (const type of ["pkcs8", "sec1"] as const)
    assert.throws(() => pairWith(key.export({ ...secret, type })), /key: the private key is encrypted, .*openssl pkey/);
  assert.throws(
    () => pairWith(key.export({ type: "pkcs8", format: "der" })),
    /looks like DER: convert it to PEM with "openssl pkey/,
  );
  assert.throws(() => pairWith(server.cert), /key: no private key in PEM form$/);
  assert.throws(() => pairWith(server.key, authority.cert + server.cert), /does not match the first certificate/);
  assert.throws(() => readKeyPair({ certFile: join(dir, "none"), keyFile: join(dir, "none") }), /ENOENT.*none/);
});
