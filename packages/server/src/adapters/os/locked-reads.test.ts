/** Tests the real disk on a system whose locks block readers. */
import assert from "node:assert/strict";
import promises, { type FileHandle } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { system } from "../system/system.ts";
import { NodeDisk } from "./node-disk.ts";

Object.assign(system, { protectsOpenFiles: true });
const disk = new NodeDisk();

test("a file that this process has locked is read through the lock's handle, until that is closed", async (t) => {
  const folder = await promises.mkdtemp(join(tmpdir(), "locked-reads-"));
  t.after(() => promises.rm(folder, { recursive: true }));
  const writer = await disk.open(`${folder}/spare`, "create");
  writer.writeNow([Uint8Array.of(7)], 0);
  assert.ok(writer.tryLock());
  await disk.rename(`${folder}/spare`, `${folder}/segment`);

  const opening = t.mock.method(promises, "open");
  syncBuiltinESMExports();
  const reader = await disk.open(`${folder}/segment`, "read");
  const ownReads = t.mock.method((await opening.mock.calls[0]!.result) as FileHandle, "read");
  const bytes = new Uint8Array(2);

  await reader.read(bytes.subarray(0, 1), 0);
  assert.equal(ownReads.mock.callCount(), 0);
  await writer.close();
  await reader.read(bytes.subarray(1), 0);
  await reader.close();
  assert.deepEqual([...bytes], [7, 7]);
});

test("a rename is repeated while another program holds the file, but not after another error", async (t) => {
  const codes = ["EPERM", "EBUSY", "ENOENT"];
  t.mock.method(promises, "rename", () => Promise.reject(Object.assign(new Error(), { code: codes.shift() })));
  syncBuiltinESMExports();

  await assert.rejects(disk.rename("a", "b"), { code: "ENOENT" });
});
