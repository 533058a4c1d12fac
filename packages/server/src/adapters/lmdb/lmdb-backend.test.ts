import assert from "node:assert/strict";
import fs, { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import promises from "node:fs/promises";
import { createRequire, syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { after, type TestContext, test } from "node:test";
import type { RootDatabase } from "lmdb";
import { buckets } from "../../ports/index.ts";
import { backendContract } from "../../ports/testing/index.ts";
import { LmdbBackend } from "./lmdb-backend.ts";

const root = mkdtempSync(join(tmpdir(), "lmdb-backend-"));
after(() => rmSync(root, { recursive: true, force: true }));
let stores = 0;

async function open() {
  const path = join(root, `${stores++}`);
  const backend = LmdbBackend.open(path);
  return {
    backend,
    path,
    async reopen() {
      await backend.close();
      return LmdbBackend.open(path);
    },
  };
}

const generationsIn = (path: string) => readdirSync(path).filter((name) => name !== "live.999999999");

for (const { name, run } of backendContract) test(`LmdbBackend ${name}`, () => run(open, assert));

test("a nearly empty LmdbBackend, minus its spareBytes, fits into a quota of 13 pages, even after commits and a defragmentation", async () => {
  const { backend } = await open();
  const writeAndCommit = async () => {
    for (const bucket of [buckets.key, buckets.alarm, buckets.meta])
      backend.put(bucket, Uint8Array.of(1), new Uint8Array(64));
    await backend.commit();
  };
  for (let n = 0; n < 5; n++) await writeAndCommit();
  await backend.defragment();
  for (let n = 0; n < 5; n++) await writeAndCommit();
  assert.ok(backend.sizeBytes > 13 * 4096, "nothing to spare any more");
  assert.ok(backend.sizeBytes - backend.spareBytes < 12 * 4096, `${backend.sizeBytes} bytes`);
});

test("LmdbBackend shrinks its file by defragmentation and keeps only the new generation's directory", async () => {
  const { backend, path } = await open();
  const keyOf = (n: number) => Uint8Array.of(n >> 8, n & 255);
  for (let n = 0; n < 2000; n++) backend.put(buckets.key, keyOf(n), new Uint8Array(1000));
  await backend.commit();
  for (let n = 0; n < 1990; n++) backend.delete(buckets.key, keyOf(n));
  await backend.commit();
  const before = backend.sizeBytes;
  assert.ok(backend.sizeInUseBytes < before / 10);
  await backend.defragment();
  assert.ok(backend.sizeBytes < before / 10);
  assert.deepEqual(generationsIn(path), ["format2.2"]);
  assert.ok(statSync(join(path, "format2.2", "data.mdb")).size < before / 2);
  assert.equal(backend.slice(buckets.key, { start: keyOf(0), limit: 100 }).length, 10);
  await backend.close();
});

test("LmdbBackend refuses a replacement with a key that it cannot store, and keeps its content", async () => {
  const { backend } = await open();
  await putAll(backend, 1);
  const long = { bucket: buckets.authRoles, key: new Uint8Array(2500).fill(1), value: Uint8Array.of(1) };
  for (const before of [[], [{ ...long, key: Uint8Array.of(2) }]]) {
    const content = (async function* pairs() {
      yield* [...before, ...before, long];
    })();
    await assert.rejects(backend.replace(content), /bucket "authRoles" has a key of 2500 bytes/);
  }
  await putAll(backend, 2);
  assert.equal(contentOf(backend), "2222222222");
  await backend.close();
});

test("LmdbBackend has less than 10 % space overhead for values slightly larger than half a page, one page or two pages", async () => {
  for (const valueBytes of [2100, 4150, 8300]) {
    const { backend } = await open();
    for (let n = 0; n < 1000; n++) backend.put(buckets.key, Uint8Array.of(n >> 8, n & 255), new Uint8Array(valueBytes));
    await backend.commit();
    assert.ok(backend.sizeBytes < 1.1 * 1000 * valueBytes, `${backend.sizeBytes} bytes for values of ${valueBytes}`);
    await backend.close();
  }
});

test("LmdbBackend reads a view without the write lock, which a commit holds during its fsync", async (t) => {
  const lmdb = createRequire(import.meta.url)("lmdb") as typeof import("lmdb");
  const opening = t.mock.method(lmdb, "open");
  const { backend } = await open();
  const locking = t.mock.method(opening.mock.calls[0]!.result as RootDatabase, "openDB");
  await putAll(backend, 1);
  const view = backend.view();
  assert.equal(view.slice(buckets.key, { start: new Uint8Array(0), limit: 100 }).length, 10);
  assert.equal(locking.mock.callCount(), 0);
  view.close();
  await backend.close();
});

test("LmdbBackend can keep views of 140 different commits open, which is more than LMDB's default number of reader slots", async () => {
  const { backend } = await open();
  const views = [];
  for (let n = 0; n < 140; n++) {
    backend.put(buckets.key, Uint8Array.of(1), Uint8Array.of(n));
    await backend.commit();
    views.push(backend.view());
  }
  for (const [n, view] of views.entries()) {
    assert.deepEqual(view.get(buckets.key, Uint8Array.of(1)), Uint8Array.of(n));
    view.close();
  }
  await backend.close();
});

test("LmdbBackend rejects reads from a view of a closed store, but the view can still be closed", async () => {
  const { backend } = await open();
  backend.put(buckets.key, Uint8Array.of(1), Uint8Array.of(2));
  await backend.commit();
  const view = backend.view();
  await backend.close();
  const read = () => view.scan(buckets.key, { start: new Uint8Array(0), limit: 1 }, () => {});
  assert.throws(read);
  view.close();
  view.close();
});

for (const how of ["defragmented", "replaced"] as const)
  test(`LmdbBackend deletes many keys in one commit right after it was ${how}`, async () => {
    const { backend, reopen } = await open();
    const keys = Array.from({ length: 40_000 }, (_, n) => Uint8Array.of(n >> 8, n & 255));
    for (const key of keys) backend.put(buckets.key, key, new Uint8Array(200));
    await backend.commit();
    if (how === "defragmented") await backend.defragment();
    else
      await backend.replace(
        (async function* pairs() {
          for (const key of keys) yield { bucket: buckets.key, key, value: new Uint8Array(200) };
        })(),
      );
    for (const key of keys.slice(1)) backend.delete(buckets.key, key);
    await backend.commit();
    const again = await reopen();
    assert.equal(again.slice(buckets.key, { start: Uint8Array.of(0), limit: 10 }).length, 1);
    await again.close();
  });

test("LmdbBackend.open() does not write to an existing data file, so that it works on a full disk", async () => {
  const { backend, path } = await open();
  backend.put(buckets.key, Uint8Array.of(1), new Uint8Array(100));
  await backend.commit();
  await backend.defragment();
  await backend.close();
  const bytes = () => fs.readFileSync(join(path, "format2.2", "data.mdb"));
  const before = bytes();
  const again = LmdbBackend.open(path);
  assert.equal(again.get(buckets.key, Uint8Array.of(1))?.length, 100);
  assert.deepEqual(bytes(), before);
  await again.close();
});

test("LmdbBackend never reports more bytes in use than its size, even during a commit", async () => {
  const { backend } = await open();
  for (let round = 1; round < 20; round++) {
    let isDone = false;
    assert.ok(backend.sizeInUseBytes <= backend.sizeBytes);
    backend.put(buckets.key, Uint8Array.of(round), new Uint8Array(round * 10_000));
    const done = backend.commit().then(() => {
      isDone = true;
    });
    while (!isDone) {
      assert.ok(backend.sizeInUseBytes <= backend.sizeBytes);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await done;
  }
  await backend.close();
});

test("LmdbBackend grows far beyond the initial size of its memory map", async () => {
  const { backend } = await open();
  for (let round = 0; round < 8; round++) {
    for (let n = 0; n < 64; n++) backend.put(buckets.key, Uint8Array.of(round, n), new Uint8Array(64 * 1024).fill(n));
    await backend.commit();
    assert.equal(backend.get(buckets.key, Uint8Array.of(0, 5))?.[100], 5);
  }
  assert.ok(backend.sizeBytes > 32 * 1024 * 1024);
  await backend.close();
});

/** Returns the first byte of the values of keys 1 to 10 as one string, with "-" for a missing key. */
function contentOf(source: { get(bucket: "key", key: Uint8Array): Uint8Array | undefined }): string {
  return Array.from({ length: 10 }, (_, n) => source.get(buckets.key, Uint8Array.of(n + 1))?.[0] ?? "-").join("");
}

function putAll(backend: LmdbBackend, value: number): Promise<void> {
  for (let n = 0; n < 10; n++) backend.put(buckets.key, Uint8Array.of(n + 1), new Uint8Array(3000).fill(value));
  return backend.commit();
}

test("LmdbBackend opens a complete store, old or new, after a crash at three stages of a defragmentation (etcd-io/etcd#14685)", async () => {
  const { backend, path } = await open();
  await putAll(backend, 1);
  await backend.close();
  const before = `${path}-before`;
  cpSync(path, before, { recursive: true });
  const again = LmdbBackend.open(path);
  await again.defragment();
  await putAll(again, 2);
  await again.close();
  const whole = join(path, "format2.2");
  const deaths: [string, (dir: string) => void, string][] = [
    ["the copy was made in part", (dir) => halfCopy(join(dir, "partial.2"), join(dir, "format2.1")), "1111111111"],
    ["the copy had no name yet", (dir) => cpSync(whole, join(dir, "partial.2"), { recursive: true }), "1111111111"],
    ["the old one was still there", (dir) => cpSync(whole, join(dir, "format2.2"), { recursive: true }), "2222222222"],
  ];
  for (const [name, die, expected] of deaths) {
    const dir = `${path}-${name.replaceAll(" ", "-")}`;
    cpSync(before, dir, { recursive: true });
    die(dir);
    const found = LmdbBackend.open(dir);
    assert.equal(contentOf(found), expected, name);
    await putAll(found, 3);
    await found.defragment();
    await found.close();
    const reopened = LmdbBackend.open(dir);
    assert.equal(contentOf(reopened), "3333333333", name);
    await reopened.close();
    assert.equal(generationsIn(dir).length, 1);
  }
});

function halfCopy(to: string, from: string): void {
  mkdirSync(to);
  writeFileSync(join(to, "data.mdb"), new Uint8Array(statSync(join(from, "data.mdb")).size >> 1).fill(0xee));
}

test("LmdbBackend commits while a view of a replaced store is still open, so a slow reader blocks no writer", async () => {
  const { backend, path } = await open();
  await putAll(backend, 1);
  const view = backend.view();
  await backend.defragment();
  await putAll(backend, 2);
  assert.equal(contentOf(backend), "2222222222");
  assert.equal(contentOf(view), "1111111111");
  const again = backend.defragment();
  await putAll(backend, 3);
  view.close();
  await again;
  assert.equal(contentOf(backend), "3333333333");
  await backend.close();
  assert.deepEqual(generationsIn(path), ["format2.3"]);
});

test("LmdbBackend keeps an open view intact across defragmentations and commits (etcd-io/etcd#20271, #20650)", async () => {
  const { backend, path } = await open();
  await putAll(backend, 1);
  const view = backend.view();
  const done: Promise<void>[] = [];
  for (let round = 2; round < 6; round++) done.push(putAll(backend, round), backend.defragment());
  // The first defragmentation switches to its copy (format2.2), and the second waits until the view is closed.
  for (let after = 0; after < 200; after += readdirSync(path).includes("format2.2") ? 1 : 0) {
    assert.equal(contentOf(view), "1111111111");
    await new Promise<void>((resolve) => setImmediate(resolve));
  }
  view.close();
  await Promise.all(done);
  assert.equal(contentOf(backend), "5555555555");
  const last = backend.view();
  assert.equal(contentOf(last), "5555555555");
  last.close();
  await backend.close();
  const reopened = LmdbBackend.open(path);
  assert.equal(contentOf(reopened), "5555555555");
  await reopened.close();
});

test("LmdbBackend leaves no files behind after an incomplete replacement", async () => {
  const { backend, path } = await open();
  await putAll(backend, 1);
  async function* half() {
    for (let n = 0; n < 10; n++)
      yield { bucket: buckets.key, key: Uint8Array.of(n + 1), value: new Uint8Array(3000).fill(9) };
    throw new Error("the connection was cut off");
  }
  await assert.rejects(backend.replace(half()), { message: "the connection was cut off" });
  assert.deepEqual(generationsIn(path), ["format2.1"]);
  assert.equal(contentOf(backend), "1111111111");
  await backend.close();
});

/** Returns an array to which every later fsync, rename and removal is appended, with paths relative to `dir`. */
function traceNames(t: TestContext, dir: string): string[] {
  const trace: string[] = [];
  const { open: openFile, rename, rm: remove } = promises;
  const short = (path: unknown) => relative(dir, String(path)) || ".";
  t.mock.method(promises, "open", async (path: string, flags: string) => {
    const file = await openFile(path, flags);
    const sync = file.sync.bind(file);
    file.sync = () => {
      trace.push(`sync ${short(path)}`);
      return sync();
    };
    return file;
  });
  t.mock.method(promises, "rename", (from: string, to: string) => {
    trace.push(`rename ${short(from)} ${short(to)}`);
    return rename(from, to);
  });
  t.mock.method(promises, "rm", (path: string, options: object) => {
    if (existsSync(path)) trace.push(`remove ${short(path)}`);
    return remove(path, options);
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  return trace;
}

test("LmdbBackend makes a defragmented copy durable before it removes the old file", async (t) => {
  const { backend, path } = await open();
  const trace = traceNames(t, path);
  await putAll(backend, 1);
  await backend.defragment();
  const copied = ["sync partial.2/data.mdb", "sync partial.2", "rename partial.2 format2.2", "sync ."];
  assert.deepEqual(trace, [...copied, "remove format2.1"]);
  await backend.close();
});

test("LmdbBackend includes writes staged just before a commit in its check for free disk space", async (t) => {
  const { backend } = await open();
  t.mock.method(promises, "statfs", async () => ({ bavail: 20 * 1024, bsize: 1024 }));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    return backend.close();
  });
  backend.beforeCommit(() => {
    backend.put(buckets.v2, Uint8Array.of(1), new Uint8Array(10 * 1024 * 1024));
    return true;
  });
  backend.put(buckets.key, Uint8Array.of(1), Uint8Array.of(1));
  await assert.rejects(backend.commit(), { code: "ENOSPC", message: /ENOSPC: no space left on device$/ });
});

test("LmdbBackend commits on a file system that reports no size, such as ramfs", async (t) => {
  const { backend } = await open();
  t.mock.method(promises, "statfs", async () => ({ blocks: 0, bavail: 0, bsize: 4096 }));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    return backend.close();
  });
  backend.put(buckets.key, Uint8Array.of(1), Uint8Array.of(1));
  await backend.commit();
});
