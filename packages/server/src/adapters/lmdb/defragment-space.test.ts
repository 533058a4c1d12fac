/** Tests a defragmentation on a disk that fills up while it runs. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { LmdbBackend } from "./lmdb-backend.ts";

const mebibyte = 1024 * 1024;

test("a defragmentation aborts before its copy uses the space that commits need", async (t) => {
  const path = mkdtempSync(join(tmpdir(), "lmdb-space-"));
  const backend = LmdbBackend.open(path);
  t.after(async () => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    await backend.close();
    rmSync(path, { recursive: true });
  });
  const put = (key: number) => backend.put(buckets.key, Uint8Array.of(1, key), new Uint8Array(mebibyte));
  for (let key = 0; key < 4; key++) put(key);
  await backend.commit();
  // Simulate a disk that has room when the copy starts, but afterwards too little for both the copy and the next
  // commit.
  const freeMebibytes = () => (readdirSync(path).includes("partial.2") ? 23 : 1024);
  t.mock.method(promises, "statfs", async () => ({ bavail: freeMebibytes() * 256, bsize: 4096 }));
  syncBuiltinESMExports();
  await assert.rejects(backend.defragment(), { code: "ENOSPC" });
  assert.ok(!readdirSync(path).includes("partial.2"));
  put(4);
  await backend.commit();
});
