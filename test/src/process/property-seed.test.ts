import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const failing = 'import fc from "fast-check"; fc.assert(fc.property(fc.nat(), (n) => n < 1000));';

/** Returns the output of a property that does not hold, under the settings of the tests. */
function failure(env: Record<string, string>): string {
  const args = ["--import", "./scripts/property-seed.mjs", "--input-type=module", "--eval", failing];
  const { status, stderr } = spawnSync(process.execPath, args, {
    cwd: root,
    env: { PATH: process.env["PATH"], ...env },
    encoding: "utf8",
  });
  assert.equal(status, 1);
  return stderr;
}

test("a property fails with the same input each time, and prints how to reproduce it", () => {
  const first = failure({});
  assert.match(first, /Counterexample: \[\d+\]/);
  assert.match(first, /npm run suite -- properties --seed 1 /);
  assert.equal(failure({}), first);
  assert.match(failure({ ETCD_TS_SEED: "77" }), /npm run suite -- properties --seed 77 /);
});
