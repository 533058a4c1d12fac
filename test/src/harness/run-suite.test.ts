import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { Program } from "./program.ts";

const prelude = `
  import assert from "node:assert/strict";
  import { mkdtempSync } from "node:fs";
  import { tmpdir } from "node:os";
  import { createArtifactsFolder } from "${new URL("./artifacts.js", import.meta.url)}";
  import { Program } from "${new URL("./program.js", import.meta.url)}";
  import { runSuite } from "${new URL("./run-suite.js", import.meta.url)}";

  const forever = new Promise(() => {});
  let member;
  async function startMember() {
    const script = "console.error('term', 6 * 7); process.stdin.resume()";
    member = new Program([process.execPath, "-e", script, "--", "--name", "m1"], { input: "", keepsInputOpen: true });
    await member.until("its first line", () => member.stderr.includes("term 42") || undefined);
    console.log("the member runs");
    return member;
  }
`;

/**
 * Runs a suite in a process of its own, with an empty temporary folder. `body` is the source of its `checks` function.
 */
async function run(t: TestContext, body: string, { args = [] as string[], artifacts = "" } = {}) {
  const dir = mkdtempSync(join(tmpdir(), "etcd-runner-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));

  const suite = `{ name: "demo", checks({ fixture }) { ${body} } }`;
  const source = `${prelude} process.exit(await runSuite(${suite}, ${JSON.stringify(args)}));`;
  const env = { TMPDIR: dir, ETCD_TS_ARTIFACTS: artifacts && join(dir, artifacts) };
  const program = new Program([process.execPath, "--input-type=module", "-e", source], { env, timeout: 60_000 });
  const { code } = await program.exited;

  const kept = /^output and logs: (.*)$/m.exec(program.output)?.[1] ?? "";
  return { code, output: program.output, dir, kept };
}

test("a passing suite prints durations and a closing line, and leaves no file", async (t) => {
  const { code, output, dir } = await run(
    t,
    'return [{ name: "a", run: async () => { await startMember(); mkdtempSync(tmpdir() + "/left-"); ' +
      'return "3 keys"; } }];',
  );

  assert.match(output, /^ok {6}a \(\d+\.\d s\): 3 keys\ndemo: 1 passed, 0 failed\n$/m);
  assert.equal(code, 0);
  assert.deepEqual(readdirSync(dir), []);
});

const endings = [
  { cause: "a failed assertion", step: "assert.fail('planted')", reason: /planted/ },
  { cause: "a failed cleanup", step: "defer(() => assert.fail('planted'))", reason: /planted/ },
  { cause: "an uncaught error", step: "setImmediate(assert.fail, 'planted'); await forever", reason: /planted/ },
  { cause: "an unhandled rejection", step: "Promise.reject(new Error('planted'))", reason: /planted/ },
  { cause: "an exit with code 0", step: "process.exit(0)", reason: /exited before/ },
  { cause: "SIGTERM", step: "process.kill(process.pid); await forever", reason: /by SIGTERM/, exitCode: 143 },
];

for (const { cause, step, reason, exitCode = 1 } of endings) {
  test(`${cause} fails the suite, which keeps its output and the members' logs`, async (t) => {
    const body = `return [{ name: "a", run: async ({ defer }) => { await startMember(); ${step}; } }];`;
    const { code, output, dir, kept } = await run(t, body);

    assert.match(output, reason);
    assert.match(output, /\ndemo: 0 passed, 1 failed\n$/);
    assert.equal(code, exitCode);

    assert.equal(dirname(kept), dir);
    assert.equal(readdirSync(dir).length, 1);
    assert.equal(readFileSync(join(kept, "output.log"), "utf8"), output);
    assert.match(readFileSync(join(kept, "a/0001-m1.log"), "utf8"), /term 42/);
  });
}

test("a check that times out is cleaned up and its programs are killed before the next one starts", async (t) => {
  const { code, output, dir, kept } = await run(
    t,
    `let started;
    return [
      { name: "a", timeoutMs: 1, run: ({ defer }) => { started = startMember(); defer(() => started); return forever; } },
      { name: "b", run: () => assert.equal(member.alive, false) },
    ];`,
    { artifacts: "new/folder" },
  );

  assert.match(output, /FAILED {2}a .*timed out after 0.001 s.*ok {6}b .*demo: 1 passed, 1 failed\n$/s);
  assert.equal(code, 1);
  assert.equal(dirname(kept), join(dir, "new/folder"));
  assert.match(readFileSync(join(kept, "a/0001-m1.log"), "utf8"), /term 42\n.* exited with SIGKILL/);
});

test("a check whose tool is missing fails", async (t) => {
  const needs = `[process.execPath, "no-such-tool", { name: "a library", isInstalled: () => false }]`;
  const { code, output } = await run(t, `return [{ name: "a", needs: ${needs}, run() {} }];`);

  assert.match(output, /FAILED {2}a\n.*: no-such-tool, a library\n/);
  assert.equal(code, 1);
});

test("a fixture opens once, outlives a failed check, and closes after the last check", async (t) => {
  const { output } = await run(
    t,
    `const shared = fixture(({ defer }) => { defer(() => console.log("closed")); return startMember(); });
    fixture(() => assert.fail("nothing uses this one"));
    return [
      { name: "a", run: async () => { await shared(); assert.fail(); } },
      { name: "b", run: async () => assert.ok((await shared()).alive) },
    ];`,
  );

  assert.equal(output.match(/the member runs/g)?.length, 1);
  assert.match(output, /ok {6}b .*\nclosed\n.*\ndemo: 1 passed, 1 failed\n$/);
});

test("up to --jobs checks run concurrently, but a check with isExclusive runs alone", async (t) => {
  const { output } = await run(
    t,
    `let active = 0;
    const run = async () => { active++; await new Promise(setImmediate); return "one of " + active--; };
    return [{ name: "a", run }, { name: "b", run }, { name: "c", run }, { name: "d", run, isExclusive: true }];`,
    { args: ["--jobs", "2"] },
  );

  assert.match(output, /^ok {6}d .*: one of 1\nok {6}a .*: one of 2\n/);
  assert.match(output, /demo: 4 passed, 0 failed/);
});

test("checks with the same lane never run concurrently", async (t) => {
  const { output } = await run(
    t,
    `let active = 0;
    const run = async () => { active++; await new Promise(setImmediate); assert.equal(active--, 1); };
    return ["a", "b"].map((name) => ({ name, run, lane: "database" }));`,
    { args: ["--jobs", "2"] },
  );

  assert.match(output, /demo: 2 passed, 0 failed/);
});

test("a folder from createArtifactsFolder() is kept with the logs when its check fails", async (t) => {
  const { kept } = await run(t, `return [{ name: "a", run() { createArtifactsFolder("history"); assert.fail(); } }];`);

  assert.match(readdirSync(kept).join(), /history-/);
});

test("a suite with an invalid command line runs nothing and exits with code 2", async (t) => {
  const { code, output, dir } = await run(t, `return [{ name: "a", run() {} }];`, { args: ["--only", "b"] });

  assert.equal(output, 'demo: --only "b" matches none of the names that --list prints\n');
  assert.equal(code, 2);
  assert.deepEqual(readdirSync(dir), []);
});
