import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { freeBytesAt } from "./free-space.ts";

test("blocks are counted in the fragment size, not in the preferred size of a transfer", async (t) => {
  const fragmentBytes = Number(execFileSync("stat", ["--file-system", "--format=%S", tmpdir()], { encoding: "utf8" }));
  const statfs = t.mock.method(promises, "statfs");
  syncBuiltinESMExports();
  t.after(() => {
    statfs.mock.restore();
    syncBuiltinESMExports();
  });

  for (const reported of [{}, { frsize: fragmentBytes }]) {
    statfs.mock.mockImplementation((async () => ({ blocks: 9, bavail: 3, bsize: 2 ** 20, ...reported })) as never);
    assert.equal(await freeBytesAt(tmpdir()), 3 * fragmentBytes);
  }
});
