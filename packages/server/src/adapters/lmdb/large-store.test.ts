/** Tests the behaviour of large stores, on real LMDB with lowered size thresholds. */
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { KeyValue } from "@etcd-ts/proto";
import { type BackendPair, type BackendView, buckets, StoreCorruptionError } from "../../ports/index.ts";
import { SeededRandom } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { alwaysLarge, changeAtRandom, contentOf } from "./testing/store-fixture.ts";

const root = mkdtempSync(join(tmpdir(), "lmdb-large-"));
after(() => rmSync(root, { recursive: true, force: true }));
const open = (name: string) => LmdbBackend.open(join(root, name), undefined, alwaysLarge);
const keyOf = (n: number) => Uint8Array.of(2, n >> 16, n >> 8, n);
const random = new SeededRandom(1);
const noise = Uint8Array.from({ length: 100_000 }, () => random.below(256));
const text = new TextEncoder().encode(
  Array.from({ length: 8000 }, () => `"containerPort":${random.below(100_000)},`).join(""),
);

function recordOf(value: Uint8Array, key: Uint8Array = noise.subarray(0, 30)): Uint8Array {
  return KeyValue.encode({ key, createRevision: 2, modRevision: 300, version: 4, value, lease: 77n });
}

function countKeys(view: Pick<BackendView, "slice">): number {
  return view.slice(buckets.key, { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY }).length;
}

test("records of up to 3 MiB round-trip, and a scan that omits values still reports their sizes", async () => {
  const backend = open("sizes");
  const sizes = [0, 1, 511, 512, 1950, 2000, 2100, 3900, 4000, 4070, 4096, 6000, 7000, 8200, 65_500, 99_000];
  const records = sizes.flatMap((size) => [
    recordOf(noise.subarray(0, size)),
    recordOf(text.subarray(0, size)),
    recordOf(text.subarray(0, size), noise.subarray(0, 900)),
    recordOf(noise.subarray(0, size), noise.subarray(0, 5000)),
  ]);
  records.push(recordOf(new Uint8Array(3 * 1024 * 1024)));
  for (const [n, record] of records.entries()) backend.put(buckets.key, keyOf(n), record);
  await backend.commit();
  await backend.defragment();
  const kept = records.map((_, n) => backend.get(buckets.key, keyOf(n)));
  assert.deepEqual(kept, records);
  let omittedCount = 0;
  const check = (key: Uint8Array, outline: Uint8Array, omittedBytes = 0) => {
    const found = KeyValue.decode(outline);
    const expected = KeyValue.decode(records[key[3]!]!);
    assert.deepEqual(
      { ...found, value: found.value.length + omittedBytes },
      { ...expected, value: expected.value.length },
    );
    if (omittedBytes > 0) omittedCount++;
  };
  backend.scan(buckets.key, check, { omitsValues: true });
  assert.ok(omittedCount > 30, `${omittedCount} values were left out`);
  await backend.close();
});

test("text values are compressed only once the store reaches compressionFromBytes", async () => {
  const sizeWith = async (compressionFromBytes: number) => {
    const backend = LmdbBackend.open(join(root, `from-${compressionFromBytes}`), undefined, {
      ...alwaysLarge,
      compressionFromBytes,
    });
    for (let n = 0; n < 200; n++) backend.put(buckets.key, keyOf(n), recordOf(text.subarray(n, n + 5000)));
    await backend.commit();
    const { sizeBytes } = backend;
    await backend.close();
    return sizeBytes;
  };
  assert.ok((await sizeWith(0)) < 0.6 * (await sizeWith(1e9)));
});

test("a corrupt overflow page header fails the first commit with a delete, and the file stays unchanged", async () => {
  const backend = open("header");
  backend.put(buckets.key, keyOf(1), recordOf(noise.subarray(100, 9000)));
  await backend.commit();
  await backend.close();
  const path = join(root, "header", "format2.1", "data.mdb");
  const file = readFileSync(path);
  const page = Math.floor(file.indexOf(noise.subarray(100, 200)) / 4096) * 4096;
  file[page + 20]! += 3;
  writeFileSync(path, file);
  const damaged = open("header");
  assert.equal(damaged.defersDeletes, true);
  damaged.delete(buckets.key, keyOf(1));
  await assert.rejects(damaged.commit(), StoreCorruptionError);
  await damaged.close();
  assert.deepEqual(readFileSync(path), file);
});

test("a commit of very many records is atomic for views and across a crash", async () => {
  const backend = open("many");
  backend.put(buckets.key, keyOf(0), Uint8Array.of(1));
  await backend.commit();
  const count = 40_000;
  for (let n = 1; n < count; n++) backend.put(buckets.key, keyOf(n), Uint8Array.of(n));
  backend.put(buckets.meta, keyOf(0), Uint8Array.of(2));
  const state = { isDone: false };
  const done = backend.commit().finally(() => {
    state.isDone = true;
  });
  const path = join(root, "many", "format2.1", "data.mdb");
  const crashes: Buffer[] = [];
  for (; !state.isDone; await nextTurn()) {
    const view = backend.view();
    const isCommitted = view.get(buckets.meta, keyOf(0)) !== undefined;
    assert.equal(countKeys(view), isCommitted ? count : 1);
    assert.equal(view.get(buckets.key, keyOf(5)) !== undefined, isCommitted);
    // Copy the file as a crash would leave it. The open view prevents LMDB from reusing pages while the file is being
    // read.
    const file = crashes.length === 0 && !isCommitted ? readFileSync(path) : undefined;
    if (file?.includes("uncommittedFrom") === true && file.length > 500_000) crashes.push(file);
    view.close();
  }
  await done;
  assert.equal(countKeys(backend), count);
  await backend.close();
  writeFileSync(path, crashes[0]!);
  for (let start = 0; start < 2; start++) {
    const reopened = open("many");
    assert.equal(countKeys(reopened), 1);
    await reopened.close();
  }
});

test("commits continue during a defragmentation, and all of them are in the new file", async () => {
  const backend = open("online");
  const model = new MemoryBackend();
  const both = {
    put: (...write: Parameters<LmdbBackend["put"]>) => {
      for (const store of [backend, model]) store.put(...write);
    },
    delete: (...write: Parameters<LmdbBackend["delete"]>) => {
      for (const store of [backend, model]) store.delete(...write);
    },
  };
  let next = 0;
  for (; next < 4000; next++) both.put(buckets.key, keyOf(next), recordOf(noise.subarray(0, 3000)));
  await backend.commit();
  const state = { isDone: false };
  const done = backend.defragment().finally(() => {
    state.isDone = true;
  });
  let commitsDuringCopy = 0;
  while (!state.isDone) {
    changeAtRandom(both, random);
    for (let count = 0; count < 600; count++) both.delete(buckets.key, keyOf(random.below(next)));
    if (next < 9000) both.put(buckets.key, keyOf(next++), recordOf(text.subarray(0, 5000)));
    await backend.commit();
    if (readdirSync(join(root, "online")).includes("partial.2")) commitsDuringCopy++;
  }
  await done;
  await backend.close();
  assert.ok(commitsDuringCopy > 0);
  const reopened = open("online");
  assert.equal(contentOf(reopened), contentOf(model));
  await reopened.close();
});

test("a defragmentation repacks half-empty pages", async () => {
  const backend = open("repack");
  for (let n = 0; n < 6000; n++) backend.put(buckets.key, keyOf(n), noise.subarray(0, 300));
  await backend.commit();
  for (let n = 0; n < 6000; n += 2) backend.delete(buckets.key, keyOf(n));
  await backend.commit();
  await backend.defragment();
  assert.ok(backend.sizeBytes < 1.2 * 3000 * 300, `${backend.sizeBytes} bytes`);
  await backend.close();
});

test("closing the store interrupts a defragmentation and leaves no copy", async () => {
  const backend = open("interrupted");
  const done = backend.defragment();
  await nextTurn();
  await Promise.all([assert.rejects(done, /interrupted: the store is being closed/), backend.close()]);
  assert.deepEqual(readdirSync(join(root, "interrupted")).sort(), ["format2.1", "live.999999999"]);
});

async function* pairsOf(value: number, { fails = false } = {}): AsyncGenerator<BackendPair> {
  yield { bucket: buckets.key, key: keyOf(1), value: Uint8Array.of(value) };
  if (fails) throw new Error("cut off");
}

test("a replacement store survives a restart, and install() passes it to prepare() before swapping it in for the live store", async () => {
  const first = open("received");
  first.put(buckets.key, keyOf(1), Uint8Array.of(1));
  await first.commit();
  await first.replacements.write("a", pairsOf(2));
  await first.replacements.write("a", pairsOf(2));
  await first.replacements.write("b", pairsOf(3));
  await assert.rejects(first.replacements.write("c", pairsOf(4, { fails: true })), /cut off/);
  await first.close();
  cpSync(join(root, "received"), join(root, "received-damaged"), { recursive: true });

  const backend = open("received");
  assert.deepEqual((await backend.replacements.names()).sort(), ["a", "b"]);
  const seen: unknown[] = [];
  const look = (store: Pick<BackendView, "get">) => void seen.push(store.get(buckets.key, keyOf(1))?.[0]);
  const prepare = async (view: BackendView) => [view, backend].forEach(look);
  await backend.replacements.install("a", { prepare, onReplaced: () => look(backend) });
  assert.deepEqual(seen, [2, 1, 2]);
  await backend.replacements.remove("b");
  await backend.close();
  assert.deepEqual(readdirSync(join(root, "received")).sort(), ["format2.2", "live.999999999"]);

  writeFileSync(join(root, "received-damaged", "received.a", "data.mdb"), new Uint8Array(100));
  const damaged = open("received-damaged");
  await assert.rejects(damaged.replacements.install("a", {}), StoreCorruptionError);
  await damaged.close();
});
