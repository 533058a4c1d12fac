/**
 * Tests scripts/testing/test-reporter.mjs and scripts/testing/unit-guard.mjs, which `npm test` uses, by running small
 * test files.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type Finished, runProgram } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";

const scripts = new URL("../../../../scripts/testing/", import.meta.url).href;

function report(t: TestContext, { source, env = {} }: { source: string; env?: NodeJS.ProcessEnv }): Promise<Finished> {
  const file = join(freshDirectory(t), "example.test.mjs");
  writeFileSync(file, `import { after, describe, test } from "node:test";\n${source}`);

  return runProgram(process.execPath, ["--test", `--test-reporter=${scripts}test-reporter.mjs`, file], { env });
}

test("passing tests are counted, and their titles are not printed", async (t) => {
  const { code, stdout } = await report(t, { source: 'describe("group", () => { test("quiet title", () => {}); });' });

  assert.equal(code, 0);
  assert.match(stdout, /^1 passed, 0 failed, 0 skipped$/m);
  assert.doesNotMatch(stdout, /quiet title/);
});

const failures = {
  "a failed test": 'describe("group", () => { test("a", () => { throw new Error("the cause"); }); });',
  "a failed hook": 'describe("group", () => { after(() => { throw new Error("the cause"); }); test("a", () => {}); });',
  "a failed to-do test": 'test("a", { todo: true }, () => { throw new Error("the cause"); });',
  "a file that cannot be loaded": 'throw new Error("the cause");',
  "an error after the end of a test": 'test("a", () => { setImmediate(() => { throw new Error("the cause"); }); });',
};

for (const [name, source] of Object.entries(failures)) {
  test(`${name} fails the run, and its cause is printed`, async (t) => {
    const { code, stdout } = await report(t, { source });

    assert.equal(code, 1);
    assert.match(stdout, /the cause/);
    assert.match(stdout, /^\d passed, 1 failed, 0 skipped$/m);
  });
}

for (const runner of ["test", "describe"]) {
  test(`a skipped ${runner}() is listed with its reason, and fails the run only in CI`, async (t) => {
    const source = `${runner}("traces", { skip: "needs strace" }, () => {});`;

    const local = await report(t, { source });
    assert.equal(local.code, 0);
    assert.match(local.stdout, /traces \(needs strace\)/);
    assert.match(local.stdout, /^0 passed, 0 failed, 1 skipped$/m);

    const ci = await report(t, { source, env: { CI: "true" } });
    assert.equal(ci.code, 1);
  });
}

test("a unit test that starts a process fails, even if it catches the error", async (t) => {
  const source = `
    import "${scripts}unit-guard.mjs";
    import { spawnSync } from "node:child_process";
    test("a", () => { try { spawnSync(process.execPath, ["--version"]); } catch {} });`;

  const { code, stdout } = await report(t, { source });

  assert.equal(code, 1);
  assert.match(stdout, /a unit test called spawnSync/);
});
