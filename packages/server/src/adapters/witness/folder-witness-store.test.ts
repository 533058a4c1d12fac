import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chownSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { witnessStoreContract } from "../../ports/testing/index.ts";
import { guardingOwners } from "../os/owner-guard.ts";
import { openWitnessStore } from "./open-witness-store.ts";

const first = { expected: undefined, bytes: Uint8Array.of(1) };
const open = (root: string, timeoutMs = 60_000) => openWitnessStore(`file://${root}`, { ownDirs: [], timeoutMs });

function scratch(t: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), "etcd-witness-"));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  return root;
}

for (const one of witnessStoreContract) {
  test(`the folder witness store meets the contract: ${one.name}`, (t) => {
    const root = scratch(t);
    return one.run(() => open(root), assert);
  });
}

test("swap() fails if the witness folder does not exist, and does not create it", async (t) => {
  const root = join(scratch(t), "unmounted");
  await assert.rejects((await open(root)).swap("a/b", first), /the folder does not exist/);
  assert.equal(existsSync(root), false);
});

test("openWitnessStore() rejects a witness folder inside the data directory", async () => {
  await assert.rejects(openWitnessStore("file:///data/w", { ownDirs: ["/data"] }), /outside the data directory/);
  (await openWitnessStore("file:///data-witness", { ownDirs: ["/data"] })).close();
});

test("the files of old versions are deleted, and a read fails as damaged if a file of the current version is missing", async (t) => {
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

/**
 * Returns a witness folder with an object `a` whose reads hang. The object's data file is a named pipe, and opening it
 * blocks like any call on a hung mount.
 */
async function hungFolder(t: TestContext): Promise<string> {
  const root = join(scratch(t), "share");
  mkdirSync(root);
  const store = await open(root);
  await store.swap("a", first);

  const pipe = join(root, "a", `${(await store.read("a"))?.version}.data`);
  rmSync(pipe);
  execFileSync("mkfifo", [pipe]);
  return root;
}

test("reads of a hung witness folder time out, and block neither another folder nor the same path after a remount", async (t) => {
  const root = await hungFolder(t);
  const hung = await open(root, 1_000);
  await Promise.all(Array.from({ length: 40 }, () => assert.rejects(hung.read("a"), /no response within 1 s/)));
  assert.equal(await (await open(scratch(t))).swap("a", first), true);

  renameSync(root, `${root}.detached`);
  mkdirSync(root);
  assert.equal(await (await open(root)).swap("a", first), true);
});

/** Runs a process that reads the object `a`, prints the outcome and exits. */
function readInProcess(root: string, setUp = ""): string {
  const program = `
    import { openWitnessStore } from "${new URL("open-witness-store.js", import.meta.url).href}";
    ${setUp}
    const store = await openWitnessStore("file://${root}", { ownDirs: [], timeoutMs: 2000 });
    console.log(await store.read("a").then(({ bytes }) => bytes.join(), ({ message }) => message));
    process.exit(0);`;
  const options = { encoding: "utf8", timeout: 60_000, killSignal: "SIGKILL" } as const;
  return execFileSync(process.execPath, ["--input-type=module", "-e", program], options);
}

test("a process can exit while a read of the witness folder hangs", async (t) => {
  assert.match(readInProcess(await hungFolder(t)), /no response within 2 s/);
});

test("a process that cannot spawn a child process reads the witness folder directly", async (t) => {
  const root = scratch(t);
  await (await open(root)).swap("a", first);
  assert.equal(readInProcess(root, `process.execPath = "${root}/missing";`), "1\n");
});

test("what a tool that runs as root writes belongs to the owner of the witness folder", async (t) => {
  const root = scratch(t);
  const owner = statSync(root).uid || 65_534;
  chownSync(root, owner, -1);
  const store = await open(root);

  await guardingOwners([], async () => {
    await store.swap("a/b", first);
    await store.swap("a/b", { expected: (await store.read("a/b"))?.version, bytes: Uint8Array.of(2) });
  });

  const owners = readdirSync(root, { recursive: true }).map((name) => statSync(`${root}/${name}`).uid);
  assert.deepEqual(owners, [owner, owner, owner, owner]);
});
