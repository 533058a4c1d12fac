/** Checks that LMDB can read, change and shrink a data file that etcd-ts wrote directly, without the LMDB library. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import fc from "fast-check";
import { compareBytes } from "../../lib/bytes.ts";
import { type BackendEntry, type BackendPair, type Bucket, backendKeyBytesMax, buckets } from "../../ports/index.ts";
import { pageKinds } from "./file/format.ts";
import { LmdbBackend } from "./lmdb-backend.ts";

const root = mkdtempSync(join(tmpdir(), "lmdb-file-"));
after(() => rmSync(root, { recursive: true, force: true }));
let stores = 0;

const pageBytes = 4096;
const everything = { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY };

async function* slowly(pairs: Iterable<BackendPair>): AsyncGenerator<BackendPair> {
  yield* pairs;
}

async function storeOf(pairs: Iterable<BackendPair>): Promise<{ backend: LmdbBackend; path: string }> {
  const path = join(root, `${stores++}`);
  const backend = LmdbBackend.open(path);
  await backend.replace(slowly(pairs));
  return { backend, path };
}

/** Generates value lengths: mostly short, and some near the threshold for overflow pages or near the page size. */
const lengths = fc.oneof(
  { weight: 6, arbitrary: fc.nat(60) },
  { weight: 2, arbitrary: fc.integer({ min: 1990, max: 2040 }) },
  { weight: 1, arbitrary: fc.integer({ min: 4060, max: 4110 }) },
  { weight: 1, arbitrary: fc.nat(20_000) },
);
const keys = fc.oneof(
  { weight: 9, arbitrary: fc.uint8Array({ minLength: 1, maxLength: 20 }) },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: backendKeyBytesMax }).map((length) => new Uint8Array(length)) },
);
const entries = fc.array(fc.tuple(keys, lengths), { maxLength: 400 }).map((all) => {
  const byKey = new Map(all.map(([key, length], at) => [key.join(), { key, value: new Uint8Array(length).fill(at) }]));
  return [...byKey.values()];
});

const ordered = (all: readonly BackendEntry[]) => [...all].sort((left, right) => compareBytes(left.key, right.key));
const pairsOf = (bucket: Bucket, all: readonly BackendEntry[]) => all.map((entry) => ({ bucket, ...entry }));

test("a bulk-written file has all records, and accepts later changes", async () => {
  await fc.assert(
    fc.asyncProperty(entries, entries, fc.boolean(), async (some, others, isOrdered) => {
      const content = { [buckets.key]: isOrdered ? ordered(some) : some, [buckets.v2]: ordered(others) };
      const { backend } = await storeOf([
        ...pairsOf(buckets.key, content.key),
        ...pairsOf(buckets.v2, content.v2),
        // Repeat a record, which must not be stored twice.
        ...pairsOf(buckets.key, content.key.slice(0, 1)),
      ]);
      const check = (expected: readonly BackendEntry[]) => {
        assert.deepEqual(backend.slice(buckets.key, everything), ordered(expected));
        assert.deepEqual(backend.slice(buckets.v2, everything), content.v2);
        assert.ok(backend.sizeInUseBytes <= backend.sizeBytes);
      };
      check(content.key);
      const left = content.key.filter((_, at) => at % 3 === 0);
      for (const { key } of content.key.filter((_, at) => at % 3 !== 0)) backend.delete(buckets.key, key);
      await backend.commit();
      check(left);
      await backend.defragment();
      check(left);
      await backend.close();
    }),
    { numRuns: 40 },
  );
});

test("every branch page has at least two children, which LMDB needs in order to delete keys", async () => {
  for (let count = 1; count < 260; count += 37) {
    const all = Array.from({ length: count }, (_, at) => {
      const key = new Uint8Array([1200, 1978, 700][at % 3]!);
      new DataView(key.buffer).setUint32(0, at);
      return { key, value: new Uint8Array(900) };
    });
    const { backend, path } = await storeOf(pairsOf(buckets.key, all));
    assert.equal(backend.slice(buckets.key, everything).length, count);
    await backend.close();
    const file = readFileSync(join(path, "format2.2", "data.mdb"));
    for (let at = 2 * pageBytes; at < file.length; at += pageBytes) {
      if (file.readUInt16LE(at + 18) === pageKinds.branch) assert.ok(file.readUInt16LE(at + 20) / 2 >= 2);
    }
  }
});
