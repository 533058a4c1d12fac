import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { witnessStoreContract } from "../../testing/index.ts";
import { openWitnessStore } from "./open-witness-store.ts";

const first = { expected: undefined, bytes: Uint8Array.of(1) };
const open = (root: string, timeoutMs = 60_000) => openWitnessStore(`file://${root}`, { ownDirs: [], timeoutMs });

function scratch(t: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), "etcd-witness-"));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  return root;
}

for (const one of witnessStoreContract) {
  test(`in a folder, ${one.name}`, (t) => {
    const root = scratch(t);
    return one.run(() => open(root), assert);
  });
}

test("a folder that does not exist is not created", async (t) => {
  const root = join(scratch(t), "unmounted");
  await assert.rejects((await open(root)).swap("a/b", first), /the folder does not exist/);
  assert.equal(existsSync(root), false);
});

test("a folder inside the data directory is refused", async () => {
  await assert.rejects(openWitnessStore("file:///data/w", { ownDirs: ["/data"] }), /outside the data directory/);
  (await openWitnessStore("file:///data-witness", { ownDirs: ["/data"] })).close();
});

test("old versions are deleted, and an object that lacks a file is damaged", async (t) => {
  const root = scratch(t);
  const store = await open(root);
  await store.swap("a", first);
  const expected = (await store.read("a"))?.version;
  for (const byte of [2, 3]) await store.swap("a", { expected, bytes: Uint8Array.of(byte) });
  await store.swap("a", { expected: (await store.read("a"))?.version, bytes: Uint8Array.of(4) });
  const files = readdirSync(join(root, "a"));
  assert.equal(files.length, 2);
  rmSync(join(root, "a", files[0]!));
  await assert.rejects(store.read("a"), { failure: "damaged" });
});

test("a system call that hangs times out, and no further one is started until it returns", async (t) => {
  const root = scratch(t);
  const store = await open(root);
  await store.swap("a", first);
  // Opening a named pipe blocks, as any call on a hung mount does.
  const pipe = join(root, "a", `${(await store.read("a"))?.version}.data`);
  rmSync(pipe);
  execFileSync("mkfifo", [pipe]);
  await assert.rejects((await open(root, 1_000)).read("a"), /no response within 1 s/);
  await assert.rejects(store.read("a"), /has not returned/);
  closeSync(openSync(pipe, "w"));
});
