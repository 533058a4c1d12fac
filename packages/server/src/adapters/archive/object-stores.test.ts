/**
 * Tests FolderStore, SealedStore and key files. `npm run suite -- backup` also runs `objectStoreContract` against a
 * real S3 server.
 */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MemoryObjectStore } from "../../features/backup/testing/index.ts";
import { objectStoreContract } from "../../ports/testing/index.ts";
import { openArchive } from "./open-archive.ts";
import { readKeyFile } from "./read-key-file.ts";
import { SealedStore } from "./sealed-store.ts";

function scratch(t: TestContext): string {
  const dir = mkdtempSync(join(tmpdir(), "etcd-objects-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

for (const { name, run } of objectStoreContract) {
  test(`memory: ${name}`, () => run(new MemoryObjectStore(), assert));
  test(`folder: ${name}`, async (t) =>
    await run(await openArchive({ url: `file://${scratch(t)}/new%20folder` }), assert));
}

const key = randomBytes(32);
const content = Buffer.from("secret value ".repeat(100));

for (const [kind, sealingKey] of [
  ["plain", undefined],
  ["encrypted", key],
] as const) {
  test(`${kind}: SealedStore reports an object as damaged if it is truncated, has any byte changed, or was renamed`, async () => {
    const inner = new MemoryObjectStore();
    const store = new SealedStore(inner, { keys: sealingKey ? [sealingKey] : [] });
    await store.put("a", content);
    const sealed = Uint8Array.from(inner.objects.get("a")!);
    assert.ok(sealed.length < content.length / 4);
    assert.equal(Buffer.from(sealed).includes("secret"), sealingKey === undefined);
    for (let at = 0; at < sealed.length; at++) {
      for (const damaged of [sealed.slice(0, at), sealed.with(at, sealed[at]! ^ 1)]) {
        inner.objects.set("a", damaged);
        await assert.rejects(store.get("a"), { failure: "damaged", message: /^object a is damaged/ });
      }
    }
    inner.objects.set("a", sealed).set("b", sealed);
    await assert.rejects(store.get("b"), { failure: "damaged" });
    assert.deepEqual(Buffer.from(await store.get("a")), content);
  });
}

test("an encrypted object is rejected if it was altered and given a matching checksum", async () => {
  const inner = new MemoryObjectStore();
  await new SealedStore(inner, { keys: [key] }).put("a", content);
  const altered = Buffer.from(inner.objects.get("a")!.subarray(0, -32));
  altered[60]! ^= 1;
  inner.objects.set("a", Buffer.concat([altered, createHash("sha256").update("a\0").update(altered).digest()]));
  await assert.rejects(new SealedStore(inner, { keys: [key] }).get("a"), /authentication failed/);
});

test("a wrong, missing or unneeded encryption key fails with wrongKey, not as corruption", async () => {
  const inner = new MemoryObjectStore();
  await new SealedStore(inner, { keys: [key] }).put("encrypted", content);
  await new SealedStore(inner, { keys: [] }).put("plain", content);
  const failure = "wrongKey";
  await assert.rejects(new SealedStore(inner, { keys: [randomBytes(32)] }).get("encrypted"), {
    failure,
    message: /different key/,
  });
  await assert.rejects(new SealedStore(inner, { keys: [] }).get("encrypted"), { failure, message: /is encrypted/ });
  await assert.rejects(new SealedStore(inner, { keys: [key] }).get("plain"), { failure, message: /is not encrypted/ });
});

test("readKeyFile() strips the line ending and byte order mark of a text key, keeps a binary key as is, and rejects a short key", async (t) => {
  const path = join(scratch(t), "key");
  const read = async (bytes: string | Buffer) => {
    writeFileSync(path, bytes);
    return Buffer.from(await readKeyFile(path));
  };
  const hex = key.toString("hex");
  for (const saved of [`${hex}\n`, `\ufeff${hex}\r\n`, Buffer.from(`\ufeff${hex}\r\n`, "utf16le")]) {
    assert.equal((await read(saved)).toString(), hex);
  }
  const binary = Buffer.alloc(32, 10).fill(0x80, 1, 2);
  assert.deepEqual(await read(binary), binary);
  await assert.rejects(read("password\n"), /holds 8 bytes, but a key needs at least 32/);
  await assert.rejects(readKeyFile(`${path}.missing`), /cannot read the backup key file: ENOENT/);
});

test("SealedStore does not leak memory when it repeatedly writes and reads a 1 MB object", async () => {
  const store = new SealedStore(new MemoryObjectStore(), { keys: [] });
  const megabyte = randomBytes(1_000_000);
  const rssAfter = async (count: number) => {
    for (let i = 0; i < count; i++) {
      await store.put("a", megabyte);
      await store.get("a");
      await nextTurn();
    }
    return process.memoryUsage.rss();
  };
  const before = await rssAfter(20);
  const grown = (await rssAfter(100)) - before;
  assert.ok(grown < 100e6, `grew by ${grown} bytes`);
});

test("with several key files, the first key encrypts and any key decrypts, and if a file is missing on reload, the old keys stay in use", async (t) => {
  const dir = scratch(t);
  const current = `${dir}/current.key`;
  const previous = `${dir}/previous.key`;
  for (const path of [current, previous]) writeFileSync(path, "a".repeat(32));
  const open = (keyFile?: string) => openArchive({ url: `file://${dir}/archive`, keyFile });
  const store = await open(`${current}, ${previous}`);
  const heartbeat = "1/a/heartbeats/99999999/9998.heartbeat";
  await store.put("old", Uint8Array.of(1));
  writeFileSync(current, "b".repeat(32));
  assert.equal((await store.reloadKeys!()).length, 2);
  for (const name of ["new", heartbeat]) await store.put(name, Uint8Array.of(2));
  await assert.rejects((await open(previous)).get("new"), /different key \(ID [0-9a-f]{16}, not/);
  assert.deepEqual(await (await open()).get(heartbeat), Uint8Array.of(2));
  rmSync(current);
  await assert.rejects(store.reloadKeys!(), /cannot read the backup key file/);
  assert.deepEqual([await store.get("old"), await store.get("new")], [Uint8Array.of(1), Uint8Array.of(2)]);
});
