import assert from "node:assert/strict";
import { test } from "node:test";
import { openKeyFile } from "../formats/index.ts";
import { pruneProblem } from "./plan-import.ts";

/** Returns why `prefix` cannot be pruned with an export of `/app/db/` that was edited to have these keys. */
async function problemOf(keys: readonly string[], prefix: string): Promise<string | undefined> {
  const lines = [
    { etcd_export: 1, prefix: "/app/db/", revision: 3 },
    ...keys.map((key) => ({ key, value: "" })),
    { etcd_export_end: true, keys: keys.length },
  ];
  const file = await openKeyFile(() => [Buffer.from(lines.map((line) => JSON.stringify(line)).join("\n"))]);
  return pruneProblem(file, Buffer.from(prefix));
}

test("a key that is added outside an export's prefix does not allow pruning a wider prefix", async () => {
  assert.match((await problemOf(["/app/color", "/app/db/host"], "/app/")) ?? "", /narrower/);
  assert.equal(await problemOf(["/app/color", "/app/db/host"], "/app/db/"), undefined);
});

test("an export whose keys were all renamed can prune their new prefix", async () => {
  assert.equal(await problemOf(["/test/host"], "/test/"), undefined);
});
