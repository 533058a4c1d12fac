import assert from "node:assert/strict";
import { mkdtempSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { KeyValue } from "@etcd-ts/proto";
import { buckets } from "../../ports/index.ts";
import { SeededRandom } from "../../ports/testing/index.ts";
import { dataFileOf } from "./environment.ts";
import { loadLeaves } from "./file/index.ts";
import { PageFile } from "./file/page-file.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { pageBytes } from "./record-format.ts";
import { generationPath } from "./store-directory.ts";

/**
 * Number of records in each store. It gives a B+ tree of three levels, so that the leaves are under several branch
 * pages.
 */
const records = 10_000;
const random = new SeededRandom(1);
const noise = Uint8Array.from({ length: 4096 }, () => random.below(256));
const keyOf = (n: number) => Buffer.from(String(n).padStart(17, "0"));

async function storeOf(t: TestContext, valueBytes: number) {
  const path = mkdtempSync(join(tmpdir(), "lmdb-leaves-"));
  const backend = LmdbBackend.open(path);
  t.after(() => backend.close().then(() => rmSync(path, { recursive: true, force: true })));
  for (let n = 0; n < records; n++) {
    const record = KeyValue.create({ key: keyOf(n), value: noise.subarray(0, valueBytes) });
    backend.put(buckets.key, keyOf(n), KeyValue.encode(record));
  }
  await backend.commit();
  return { backend, file: dataFileOf(generationPath(path, 1)) };
}

/**
 * Scans without values, 100 keys at a time. Counts the keys visited before their leaf was read, the reads, and the
 * distinct pages.
 */
function scanOutlines(t: TestContext, backend: LmdbBackend) {
  const { read } = PageFile.prototype;
  const loadedKeys = new Set<string>();
  const positions = new Set<number>();
  const { mock } = t.mock.method(PageFile.prototype, "read", function (this: PageFile, into: Uint8Array, at: number) {
    read.call(this, into, at);
    positions.add(at);
    for (const [key] of Buffer.from(into)
      .toString("latin1")
      .matchAll(/0{13}\d{4}/g))
      loadedKeys.add(key);
  });
  let unloaded = 0;
  const visit = (key: Uint8Array) => void (loadedKeys.has(Buffer.from(key).toString()) || unloaded++);
  const view = backend.view();
  for (let start: Uint8Array | undefined = new Uint8Array(0); start !== undefined; )
    start = view.scan(buckets.key, { start, limit: 100, omitsValues: true }, visit);
  view.close();
  return { unloaded, reads: mock.callCount(), pages: positions.size };
}

test("a scan without values loads each leaf before it visits the leaf's records, and rereads few pages", async (t) => {
  const { unloaded, reads, pages } = scanOutlines(t, (await storeOf(t, 4096)).backend);
  assert.equal(unloaded, 0);
  assert.ok(pages > 200 && reads < 1.1 * pages, `${reads} reads of ${pages} pages`);
});

test("a scan of a store with small values prefetches no pages", async (t) => {
  assert.equal(scanOutlines(t, (await storeOf(t, 100)).backend).reads, 0);
});

test("loadLeaves() returns undefined for a truncated or missing file", async (t) => {
  const { backend, file } = await storeOf(t, 4096);
  await backend.close();
  const load = () => loadLeaves(file, { pageBytes, database: buckets.key, key: keyOf(0) });
  assert.notEqual(load(), undefined);
  truncateSync(file, 3 * pageBytes);
  assert.equal(load(), undefined);
  rmSync(file);
  assert.equal(load(), undefined);
});
