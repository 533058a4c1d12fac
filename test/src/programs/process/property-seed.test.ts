import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../../../", import.meta.url));
const failing = 'import fc from "fast-check"; fc.assert(fc.property(fc.nat(), (n) => n < 1000));';

/** Runs a failing fast-check property with the test suite's seed setup, and returns its stderr. */
function failure(env: Record<string, string>): string {
  const args = ["--import", "./scripts/testing/property-seed.mjs", "--input-type=module", "--eval", failing];
  const { status, stderr } = spawnSync(process.execPath, args, {
    cwd: root,
    env: { PATH: process.env["PATH"], ...env },
    encoding: "utf8",
  });
  assert.equal(status, 1);
  return stderr;
}

test("a failing property test reports the same counterexample on every run, and prints the command that reproduces it", () => {
  const first = failure({});
  assert.match(first, /Counterexample: \[\d+\]/);
  assert.match(first, /npm run suite -- properties --seed 1 /);
  assert.equal(failure({}), first);
  assert.match(failure({ ETCD_TS_SEED: "77" }), /npm run suite -- properties --seed 77 /);
});
