import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { NodeShell } from "./node-shell.ts";

test("if two writers create the same file, the first fails in finish() and the file holds only the second's data", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "backup.db.part");
  const { createFile } = NodeShell.prototype;
  const first = await createFile(path);
  await first.write(Uint8Array.of(1, 1));
  const second = await createFile(path);
  await second.write(Uint8Array.of(2));
  await first.write(Uint8Array.of(1));
  await assert.rejects(first.finish(), /was replaced by another process/);
  await Promise.all([first.close(), second.finish()]);
  assert.deepEqual([...readFileSync(path)], [2]);
});
