import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { KeyValue } from "@etcd-ts/proto";
import { buckets } from "../../ports/index.ts";
import { encodeRevisionKey } from "../../state/mvcc/index.ts";
import { LmdbBackend } from "./lmdb-backend.ts";

const loads = [
  { size: 20, isCompressed: false },
  { size: 800, isCompressed: false },
  { size: 2_200, isCompressed: false },
  { size: 5_000, isCompressed: false },
  { size: 1_600, isCompressed: true },
  { size: 5_000, isCompressed: true },
];

for (const { size, isCompressed } of loads) {
  const kind = `${isCompressed ? "compressed " : ""}values of ${size} bytes`;

  test(`the holes between ${kind} are what a defragmentation frees, also after a restart`, async (t) => {
    const path = mkdtempSync(join(tmpdir(), "lmdb-holes-"));
    const thresholds = { largeFromBytes: 0, compressionFromBytes: isCompressed ? 0 : Number.POSITIVE_INFINITY };
    let backend = LmdbBackend.open(path, undefined, thresholds);
    t.after(() => backend.close().then(() => rmSync(path, { recursive: true })));
    const packedBytes = () => backend.sizeInUseBytes - backend.sparseBytes;

    const keys = Array.from({ length: Math.ceil(4e6 / (size + 60)) }, (_, at) =>
      encodeRevisionKey({ main: at + 2, sub: 0, tombstone: false }),
    );
    for (const key of keys) {
      const value = randomBytes(size).fill(0, isCompressed ? size / 2 : size);
      backend.put(buckets.key, key, KeyValue.encode(KeyValue.create({ key: Uint8Array.of(1), value })));
    }
    await backend.commit();
    for (const [at, key] of keys.entries()) if (at % 3 > 0) backend.delete(buckets.key, key);
    await backend.commit();
    const counted = packedBytes();

    await backend.close();
    backend = LmdbBackend.open(path, undefined, thresholds);
    const restarted = packedBytes();
    await backend.defragment();

    assert.equal(backend.sparseBytes, 0);
    for (const estimate of [counted, restarted])
      assert.ok(Math.abs(estimate / backend.sizeBytes - 1) < 0.1, `${estimate} for ${backend.sizeBytes} bytes`);
  });
}
