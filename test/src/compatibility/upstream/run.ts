/**
 * `npm run suite -- upstream`: the test suites of Kubernetes and of etcd, with their own deadlines, against this build.
 * `--tests PATTERN` selects tests by name.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { bin, type CheckContext, defineSuite, expectNoComplaints, runProgram } from "../../harness/index.ts";
import { apiserver, buildModule, etcdTests, type TestModule } from "./builds.ts";
import { expectedFailures, leftOut } from "./expectations.ts";
import { type Result, resultsOf, summaryOf, surprisesIn } from "./verdicts.ts";

/** One Go package of tests, and how it runs. */
interface UpstreamSuite {
  readonly name: string;
  readonly module: TestModule;
  readonly folder: string;
  /** The `etcdctl` that etcd's tests get. They always get Go's `etcdutl`, because they wait for its log lines. */
  readonly etcdctl?: "Go's" | "ours";
  /** How many tests run at once. More than one suits only tests that mostly wait. */
  readonly jobs: number;
}

const suites: readonly UpstreamSuite[] = [
  { name: "kubernetes etcd3", module: apiserver, folder: "pkg/storage/etcd3", jobs: 1 },
  { name: "kubernetes delegator", module: apiserver, folder: "pkg/storage/cacher/delegator", jobs: 1 },
  { name: "common", module: etcdTests, folder: "common", etcdctl: "Go's", jobs: 2 },
  { name: "our etcdctl", module: etcdTests, folder: "common", etcdctl: "ours", jobs: 2 },
  { name: "e2e", module: etcdTests, folder: "e2e", etcdctl: "Go's", jobs: 2 },
  { name: "robustness", module: etcdTests, folder: "robustness", etcdctl: "Go's", jobs: 1 },
];

/** The tests that measure a delay while they keep the cores busy. They run alone. */
const timedTests = /^TestWatchDelay/;

/** The default limit of `go test`, which here applies to each test. */
const testTimeoutMinutes = 10;

/** Runs a command with only a loopback interface. Whatever it has started ends with it. */
const isolated = [
  ...(process.getuid?.() === 0 ? [] : ["--user", "--map-root-user"]),
  ...["--net", "--pid", "--fork", "--kill-child", "--mount-proc"],
  ...["sh", "-c", 'ip link set lo up && "$@"; exit $?', "sh"],
];

/** Runs one check for each suite. */
export const main = defineSuite({
  name: "upstream",
  options: { tests: "" },
  checks: ({ options }) =>
    suites.map((suite) => ({
      name: suite.name,
      needs: ["go", "unshare", "ip", "curl"],
      timeoutMs: 2 * 60 * 60_000,
      run: (context: CheckContext) => runSuite(suite, options.tests, context),
    })),
});

async function runSuite(suite: UpstreamSuite, pattern: string, { dir, print }: CheckContext): Promise<string> {
  const root = await buildModule(suite.module);
  const cwd = join(root, suite.folder);
  const flags = suite.etcdctl === undefined ? [] : [`-bin-dir=${linkPrograms(suite, { root, dir })}`];

  const listing = await runProgram(join(cwd, "tests"), [`-test.list=${pattern || "."}`, ...flags], { cwd });
  const listed = listing.stdout.match(/^Test\w+$/gm) ?? [];
  assert(listed.length > 0, `no test is listed: ${listing.stderr}`);
  const tests = listed.filter((test) => leftOut[suite.folder]?.[test] === undefined);

  const expected = Object.keys(expectedFailures[suite.name] ?? {});
  const unknown = expected.filter((name) => pattern === "" && !tests.includes(name.split("/")[0]!));
  const complaints = unknown.map((name) => `${name} is expected to fail, but does not run`);

  const all: Result[] = [];
  const work = async (waiting: Iterable<string>) => {
    for (const test of waiting) {
      const results = await runTest(test, { cwd, dir, flags });
      const surprises = surprisesIn(results, expected);
      for (const surprise of surprises) print(surprise);
      complaints.push(...surprises);
      all.push(...results);
    }
  };
  const shared = tests.filter((test) => !timedTests.test(test)).values();
  await Promise.all(Array.from({ length: suite.jobs }, () => work(shared)));
  await work(tests.filter((test) => timedTests.test(test)));

  const summary = summaryOf(all, listed.length - tests.length);
  if (complaints.length > 0) print(summary);
  expectNoComplaints(complaints);
  return summary;
}

/** Returns a folder with the programs that etcd's tests start. */
function linkPrograms({ etcdctl }: UpstreamSuite, { root, dir }: { root: string; dir: string }): string {
  const folder = join(dir, "bin");
  mkdirSync(folder);
  symlinkSync(bin("etcd"), join(folder, "etcd"));
  symlinkSync(join(root, "etcdutl"), join(folder, "etcdutl"));
  symlinkSync(etcdctl === "ours" ? bin("etcdctl") : join(root, "etcdctl"), join(folder, "etcdctl"));
  return folder;
}

async function runTest(
  test: string,
  { cwd, dir, flags }: { cwd: string; dir: string; flags: readonly string[] },
): Promise<Result[]> {
  const scratch = mkdtempSync(join(dir, "t"));
  const env = {
    PATH: process.env["PATH"],
    TMPDIR: scratch,
    RESULTS_DIR: scratch,
    E2E_TEST_MINIMAL: "1",
    ETCD_TS_BINARY: bin("etcd"),
  };

  const command = ["./tests", "-test.v", `-test.run=^${test}$`, `-test.timeout=${testTimeoutMinutes}m`, ...flags];
  const timeout = (testTimeoutMinutes + 1) * 60_000;
  const finished = await runProgram("unshare", [...isolated, ...command], { cwd, env, timeout, killSignal: "SIGKILL" });
  rmSync(scratch, { recursive: true, force: true });
  return resultsOf(test, finished);
}
