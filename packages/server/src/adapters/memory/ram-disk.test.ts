import assert from "node:assert/strict";
import { test } from "node:test";
import { diskContract } from "../../ports/testing/index.ts";
import { RamDisk } from "./ram-disk.ts";

for (const { name, run } of diskContract) {
  test(`RamDisk: ${name}`, async () => {
    const disk = new RamDisk();
    await disk.mkdir("data");
    await run({ disk, dir: "data" }, assert);
  });
}

test("a copy of a RamDisk is unaffected by later writes to the original, and does not inherit its directory locks", async () => {
  const disk = new RamDisk();
  await disk.mkdir("data");
  await disk.lockDirectory("data");
  const file = await disk.open("data/f", "create");
  file.writeNow([Uint8Array.of(1)], 0);
  const copy = disk.copy();
  file.writeNow([Uint8Array.of(2)], 0);
  const into = new Uint8Array(1);
  await (await copy.open("data/f", "read")).read(into, 0);
  assert.equal(into[0], 1);
  await copy.lockDirectory("data");
});
