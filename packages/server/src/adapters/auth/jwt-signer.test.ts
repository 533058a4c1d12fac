import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { JwtSigner } from "./jwt-signer.ts";

const dir = mkdtempSync(join(tmpdir(), "jwt-signer-"));
after(() => rmSync(dir, { recursive: true }));

const user = { username: "alice", revision: 7 };
const curves: Readonly<Record<string, string>> = { ES256: "P-256", ES384: "P-384", ES512: "P-521" };

/** Writes a file, and returns its path. */
function fileOf(name: string, content: string): string {
  const path = join(dir, name);
  writeFileSync(path, content);
  return path;
}

/** Writes new keys for a JWT signing method to files, and returns their paths. */
function keysFor(method: string, name = method): { publicKeyFile: string; privateKeyFile: string } {
  if (method.startsWith("HS")) return { publicKeyFile: "", privateKeyFile: fileOf(`${name}.key`, "any text\n") };
  const { publicKey, privateKey } = pairFor(method);
  return {
    publicKeyFile: fileOf(`${name}.pub`, publicKey.export({ type: "spki", format: "pem" }) as string),
    privateKeyFile: fileOf(`${name}.pem`, privateKey.export({ type: "pkcs8", format: "pem" }) as string),
  };
}

function pairFor(method: string) {
  if (method === "EdDSA") return generateKeyPairSync("ed25519");
  if (method.startsWith("ES")) return generateKeyPairSync("ec", { namedCurve: curves[method]! });
  return generateKeyPairSync("rsa", { modulusLength: 2048 });
}

function open(config: { method: string; publicKeyFile: string; privateKeyFile: string }, clock = new FakeClock()) {
  return JwtSigner.open({ config: { ttlMs: 60_000, ...config }, clock, log: silentLogger });
}

for (const method of [
  "HS256",
  "HS384",
  "HS512",
  "RS256",
  "RS512",
  "PS256",
  "PS384",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
]) {
  test(`a token signed with ${method} identifies its user until it expires, and a modified token is rejected`, async () => {
    const clock = new FakeClock();
    const signer = await open({ method, ...keysFor(method) }, clock);
    const token = await signer.sign(user);
    const found = await signer.verify(token);
    assert.deepEqual([found?.username, found?.revision], ["alice", 7]);
    assert.ok(Math.abs(found!.expiresMs! - clock.wallMs() - 60_000) < 1000);
    const [head, , signature] = token.split(".");
    const claims = Buffer.from(JSON.stringify({ username: "root", revision: 7 })).toString("base64url");
    assert.equal(await signer.verify(`${head}.${claims}.${signature}`), undefined);
    const unsigned = Buffer.from(JSON.stringify({ alg: "none", typ: "JWT" })).toString("base64url");
    assert.equal(await signer.verify(`${unsigned}.${claims}.`), undefined);
    assert.equal(await signer.verify("no token"), undefined);
    clock.advance(61_000);
    assert.equal(await signer.verify(token), undefined);
  });
}

test("a token signed by etcd 3.7.1 is accepted", async () => {
  const keys = { publicKeyFile: "", privateKeyFile: fileOf("etcd.key", "short\n") };
  const signer = await open({ method: "HS256", ...keys });
  const claims = "eyJleHAiOjUzOTc1NzA0OTcsInJldmlzaW9uIjozLCJ1c2VybmFtZSI6InJvb3QifQ";
  const token = `eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.${claims}.HiRBWUgVT6eu0laBNF3k1AN0AYyrR1_k6hhAg8fqouM`;
  assert.deepEqual(await signer.verify(token), { username: "root", revision: 3, expiresMs: 5_397_570_497_000 });
});

test("with only a public key, tokens can be verified but not signed", async () => {
  const keys = keysFor("RS256");
  const token = await (await open({ method: "RS256", ...keys })).sign(user);
  const verifier = await open({ method: "RS256", ...keys, privateKeyFile: "" });
  assert.equal((await verifier.verify(token))?.username, "alice");
  await assert.rejects(verifier.sign(user), { code: "authVerifyOnly" });
});

test("missing or mismatched keys are rejected", async () => {
  const { publicKeyFile } = keysFor("RS256", "one");
  const { privateKeyFile } = keysFor("RS256", "two");
  await assert.rejects(open({ method: "RS256", publicKeyFile, privateKeyFile }), { code: "authKeyMismatch" });
  const none = { publicKeyFile: "", privateKeyFile: "" };
  await assert.rejects(open({ method: "RS256", ...none }), { code: "authMissingKey" });
  await assert.rejects(open({ method: "HS256", ...none }), { code: "authMissingKey" });
  await assert.rejects(open({ method: "RS256", ...none, privateKeyFile: join(dir, "nowhere") }), { code: "ENOENT" });
});

test("refresh() loads replaced key files, and keeps the old keys while a file is invalid", async () => {
  const clock = new FakeClock();
  const keys = keysFor("ES256", "rotating");
  const signer = await open({ method: "ES256", ...keys }, clock);
  const token = await signer.sign(user);
  assert.equal(signer.refresh(), false);
  writeFileSync(keys.privateKeyFile, "half a key");
  clock.advance(2000);
  assert.equal(signer.refresh(), false);
  assert.equal((await signer.verify(token))?.username, "alice");
  keysFor("ES256", "rotating");
  clock.advance(2000);
  assert.equal(signer.refresh(), true);
  assert.equal(await signer.verify(token), undefined);
  assert.equal((await signer.verify(await signer.sign(user)))?.username, "alice");
});
