import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createFileWriter } from "./node-file-writer.ts";

test("createFileWriter() writes all chunks in order, from empty ones to 17 MiB", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const pieces = [0, 1, 2 ** 20 - 1, 17 * 2 ** 20 + 5, 32].map((size, n) => new Uint8Array(size).fill(n));
  const writer = await createFileWriter(join(folder, "file"));
  for (const piece of pieces) await writer.write(piece);
  await writer.finish();
  assert.ok(readFileSync(join(folder, "file")).equals(Buffer.concat(pieces)));
});
