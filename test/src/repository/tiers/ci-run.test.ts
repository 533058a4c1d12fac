/**
 * Tests `.ci/run` with made-up stages. Scripts stand in for npm, apt and the service manager, and only record their
 * calls.
 */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { runProgram } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";

const ciFolder = fileURLToPath(new URL("../../../../.ci", import.meta.url));

const stages = `
phases=("2 bad good" "1 thrown aborted optional served" "1 idle first second")
background_stage=idle
declare -A needs=([served]="etcd pgbouncer postgresql")
is_installed() { [ "$1" = postgresql ]; }
as_root() { "$@"; }
fail() { echo "the reason"; false; }
stage_bad() { step fail; step echo "later step"; }
throw() { echo "Error: the reason"; printf '    at frame%s\\n' {1..20}; false; }
stage_thrown() { step throw; }
stage_good() { step true; }
stage_aborted() { exit 0; }
stage_optional() { did_not_run "no input"; }
stage_served() { step true; }
await_stage() { timeout 30 sh -c "until [ -e $results/$1.outcome ]; do sleep 0.05; done"; }
stage_idle() { step await_stage second; step when_idle sh -c 'chrt -p $$; exit 3'; }
stage_first() { step true; }
stage_second() { step test -e "$results/first.outcome"; }
`;

const standIns = {
  npm: "true",
  "apt-get": 'echo "apt-get $*"',
  service: 'echo "service $*"; [ "$*" != "pgbouncer status" ]',
};

async function runCi(t: TestContext, args: readonly string[], script = stages) {
  const dir = freshDirectory(t);
  cpSync(ciFolder, join(dir, ".ci"), { recursive: true });
  writeFileSync(join(dir, ".ci/stages.sh"), script);

  mkdirSync(join(dir, "bin"));
  for (const [name, script] of Object.entries(standIns))
    writeFileSync(join(dir, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });

  const artifacts = join(dir, "artifacts");
  const env = { HOME: dir, PATH: `${dir}/bin:${process.env["PATH"]}`, ETCD_TS_ARTIFACTS: artifacts };
  return { artifacts, ...(await runProgram("bash", [join(dir, ".ci/run"), ...args], { env })) };
}

describe(".ci/run", { skip: process.platform !== "linux" && "needs Linux" }, () => {
  test("a failed step fails the run, but later steps and stages still run, and the logs are kept", async (t) => {
    const { code, stdout, artifacts } = await runCi(t, ["bad", "good"]);

    assert.equal(code, 1);
    assert.match(stdout, /^bad +\d+ s {2}FAILED\ngood +\d+ s {2}passed$/m);
    assert.match(stdout, /\ntotal .*\nthe reason\nFAILED in bad: fail\nthe logs are in /s);

    const [folder = ""] = readdirSync(artifacts);
    assert.match(readFileSync(join(artifacts, folder, "bad.log"), "utf8"), /^later step$/m);
  });

  test("the excerpt after the summary has an error's message, however long its stack trace is", async (t) => {
    const { stdout } = await runCi(t, ["thrown"]);

    assert.match(stdout, /\ntotal .*\nError: the reason\n {4}at frame1\nFAILED in thrown: throw\n/s);
  });

  test("the background stage runs beside the rest of its phase at idle priority, and can fail the run", async (t) => {
    const { code, stdout } = await runCi(t, ["idle", "first", "second"]);

    assert.equal(code, 1);
    assert.match(stdout, /^idle: .*SCHED_IDLE$/m);
    assert.deepEqual(stdout.match(/^\w+: FAILED in \w+: \w+/gm), ["idle: FAILED in idle: when_idle"]);
  });

  test("a CI stage that ends early fails the run", async (t) => {
    const { code, stdout } = await runCi(t, ["aborted"]);

    assert.equal(code, 1);
    assert.match(stdout, /FAILED in aborted: it ended early/);
  });

  test("an optional stage reports that it did not run, and a successful run leaves no artifacts", async (t) => {
    const { code, stdout, artifacts } = await runCi(t, ["optional"]);

    assert.equal(code, 0);
    assert.match(stdout, /^optional +\d+ s {2}DID NOT RUN: no input$/m);
    assert.deepEqual(readdirSync(artifacts), []);
  });

  test(".ci/run runs every stage if it has no arguments, and exits with code 2 for an unknown stage", async (t) => {
    assert.match((await runCi(t, [])).stdout, /^bad .*\ngood .*\nthrown .*\noptional .*\nserved .*\nidle /m);
    assert.equal((await runCi(t, ["god"])).code, 2);
  });

  test(".ci/run stops only the services that it installed and that were not running before", async (t) => {
    const { stdout } = await runCi(t, ["served"]);

    assert.match(stdout, /^apt-get install .* etcd-server pgbouncer$/m);
    assert.deepEqual(stdout.match(/^service .* stop$/gm), ["service pgbouncer stop"]);
  });

  test("the kubelet stage fails, and says why, on a machine that cannot run a kubelet", async (t) => {
    const realStagesWithoutRoot = `
      cd "${ciFolder}/.."
      source .ci/stages.sh
      install_tools() { :; }
      id() { echo 1000; }
      export -f id`;

    const { code, stdout } = await runCi(t, ["kubelet"], realStagesWithoutRoot);

    assert.equal(code, 1);
    assert.match(stdout, /^this machine cannot run a kubelet: it needs root\nFAILED in kubelet: /m);
  });

  test("every CI stage in .ci/stages.sh is in exactly one phase", async () => {
    const script = readFileSync(join(ciFolder, "stages.sh"), "utf8");
    const defined = Array.from(script.matchAll(/^stage_(\w+)\(\)/gm), ([, name = ""]) => name.replaceAll("_", "-"));

    const { stdout } = await runProgram("bash", [join(ciFolder, "run"), "--list"]);

    assert.deepEqual(stdout.trim().split("\n").sort(), defined.sort());
  });
});
