/**
 * Tests the migration from storage format 1. The tests write their own format 1 stores, in the way that older releases
 * did.
 */
import assert from "node:assert/strict";
import fs, { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { createRequire, syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { after, type TestContext, test } from "node:test";
import type { RootDatabaseOptions } from "lmdb";
import { type Bucket, buckets, StoreCorruptionError } from "../../ports/index.ts";
import { SeededRandom } from "../../ports/testing/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { changeAtRandom, contentOf } from "./testing/store-fixture.ts";

const lmdb = createRequire(import.meta.url)("lmdb") as typeof import("lmdb");
const root = mkdtempSync(join(tmpdir(), "lmdb-directory-"));
after(() => rmSync(root, { recursive: true, force: true }));
const migrated = ["format2.1", "live.999999999"];
let stores = 0;

/** Writes a store of format 1 with this many commits; returns its directory and its content. */
async function writeFormat1(commits: number): Promise<{ path: string; content: string; file: string }> {
  const path = join(root, `${stores++}`);
  const encodings = { keyEncoding: "binary", encoding: "binary" } as const;
  const options = { ...encodings, noSubdir: false, maxDbs: 15, overlappingSync: true, safeRestore: true };
  const old = lmdb.open(join(path, "live.3"), options as RootDatabaseOptions);
  const databases = new Map(Object.values(buckets).map((name) => [name, old.openDB({ ...encodings, name })]));
  const model = new MemoryBackend({ disk: new MemoryDisk() });
  const store = {
    put: (bucket: Bucket, key: Uint8Array, value: Uint8Array) => void databases.get(bucket)!.put(key, value),
    delete: (bucket: Bucket, key: Uint8Array) => void databases.get(bucket)!.remove(key),
  };
  for (let seed = 1; seed <= commits; seed++) {
    changeAtRandom(store, new SeededRandom(seed));
    changeAtRandom(model, new SeededRandom(seed));
    await old.committed;
    await old.flushed;
  }
  await old.close();
  return { path, content: contentOf(model), file: join(path, "live.3", "data.mdb") };
}

async function contentAt(path: string): Promise<string> {
  const backend = LmdbBackend.open(path);
  const content = contentOf(backend);
  await backend.close();
  return content;
}

const operations = [
  "mkdirSync",
  "openSync",
  "writeSync",
  "fsyncSync",
  "writeFileSync",
  "renameSync",
  "rmSync",
] as const;

/** Runs `work`, calling `before` ahead of each of its file operations with the operation's name and path. */
function intercept(t: TestContext, before: (name: string, path: string) => void, work: () => void): void {
  const paths = new Map<unknown, string>();
  let isInside = false;
  for (const name of operations) {
    const original = fs[name] as (...args: unknown[]) => unknown;
    t.mock.method(fs, name, (...args: unknown[]) => {
      if (isInside) return original(...args);
      isInside = true;
      try {
        before(name, paths.get(args[0]) ?? String(args[0]));
        const result = original(...args);
        if (name === "openSync") paths.set(result, String(args[0]));
        return result;
      } finally {
        isInside = false;
      }
    });
  }
  syncBuiltinESMExports();
  try {
    work();
  } finally {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  }
}

test("a store of format 1 is migrated completely, and a marker file keeps older releases from opening it", async () => {
  for (const commits of [0, 1, 2, 9]) {
    const { path, content } = await writeFormat1(commits);
    assert.equal(await contentAt(path), content);
    assert.deepEqual(readdirSync(path), migrated);
    assert.equal(await contentAt(path), content);
  }
});

test("a migration that is killed at any of its file operations is completed at the next start", async (t) => {
  const { path, content } = await writeFormat1(5);
  const states: string[] = [];
  const steps: string[] = [];
  let backend: LmdbBackend | undefined;
  const record = (name: string, target: string) => {
    states.push(`${path}-${states.length}`);
    cpSync(path, states.at(-1)!, { recursive: true });
    if (/fsync|rename|rm/.test(name)) steps.push(`${name} ${relative(path, target) || "."}`);
  };
  intercept(t, record, () => {
    backend = LmdbBackend.open(path);
  });
  await backend!.close();
  // To survive a power cut, the new file and its directory entries must be fsynced before the old store is removed.
  const synced = [
    "fsyncSync partial.1/data.mdb",
    "fsyncSync partial.1",
    "renameSync partial.1",
    "fsyncSync .",
    "fsyncSync ..",
  ];
  assert.deepEqual(steps, ["rmSync partial.1", ...synced, "rmSync live.3"]);
  for (const state of states) {
    assert.equal(await contentAt(state), content, state);
    assert.deepEqual(readdirSync(state), migrated);
  }
});

test("a migration that runs out of space leaves the store of format 1 as it was", async (t) => {
  const { path, content, file } = await writeFormat1(5);
  const bytes = readFileSync(file);
  for (const failing of ["writeSync", "fsyncSync", "writeFileSync", "renameSync"]) {
    const fail = (name: string) => {
      if (name === failing) throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
    };
    intercept(t, fail, () => assert.throws(() => LmdbBackend.open(path), /the existing data is unchanged/));
    assert.deepEqual(readdirSync(path), ["live.3"]);
    assert.deepEqual(readFileSync(file), bytes);
  }
  assert.equal(await contentAt(path), content);
});

test("a truncated store of format 1 throws StoreCorruptionError, and is not deleted", async () => {
  const { path, file } = await writeFormat1(5);
  truncateSync(file, 20_000);
  assert.throws(() => LmdbBackend.open(path), StoreCorruptionError);
  assert.deepEqual(readdirSync(path), ["live.3"]);
});

test("a missing data file is not treated as an empty store, and a newer format is rejected", () => {
  const missing = join(root, "missing");
  const newer = join(root, "newer");
  mkdirSync(join(missing, "format2.4"), { recursive: true });
  assert.throws(() => LmdbBackend.open(missing), /data\.mdb is corrupt: the file is missing/);
  mkdirSync(join(newer, "format3.1"), { recursive: true });
  assert.throws(() => LmdbBackend.open(newer), /written by a newer release/);
});
