import assert from "node:assert/strict";
import { mkdtempSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { dataFileOf } from "./environment.ts";
import { loadPages } from "./file/index.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { ColdReads } from "./prefetch.ts";
import { pageBytes } from "./record-format.ts";
import { generationPath } from "./store-directory.ts";

test("ColdReads prefetches only in a store that exceeds the cache: it starts after a slow read, and stops after 32 fast reads", () => {
  for (const isLarge of [false, true]) {
    let nowMs = 0;
    const reads = new ColdReads({ exceedsCache: () => isLarge, nowMs: () => nowMs });
    const loads = [0, 3, ...new Array<number>(100).fill(0.02)].filter((tookMs) => {
      const isLoaded = reads.begin();
      nowMs += tookMs;
      reads.end();
      return isLoaded;
    });
    assert.equal(loads.length, isLarge ? 32 : 0);
  }
});

test("loadPages() returns the number of databases that hold a key, and 0 for a truncated or missing file", async (t) => {
  const path = mkdtempSync(join(tmpdir(), "lmdb-cold-"));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  const keyOf = (n: number) => Uint8Array.of(2, n >> 8, n);
  const backend = LmdbBackend.open(path);
  for (let n = 0; n < 600; n += 2) backend.put(buckets.key, keyOf(n), new Uint8Array(n % 4 === 0 ? 1000 : 4200));
  await backend.commit();
  await backend.close();
  const file = dataFileOf(generationPath(path, 1));
  const found = (n: number) => loadPages(file, { pageBytes, databases: ["key", "key.body"], key: keyOf(n) });
  for (let n = 0; n < 600; n++) assert.equal(found(n), [1, 0, 2, 0][n % 4]);
  truncateSync(file, 3 * pageBytes);
  assert.equal(found(2), 0);
  rmSync(file);
  assert.equal(found(2), 0);
});
