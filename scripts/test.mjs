// `npm test [-- NAME…]`: install, compile, run every test file (or those whose path holds one of the names).
// `npm run test:unit [-- NAME…]` runs only those that need no processes or ports: see unit-tests.mjs.
// In continuous integration (CI=true) a skipped test is a failure: everything that tests need is installed there.
// A file that is still not through after a quarter of an hour is ended, and has failed.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join, relative } from "node:path";
import { build, install, root, run, seeded, testFiles, testFolders } from "./setup.mjs";
import { inSharedProcesses, isUnitTest } from "./unit-tests.mjs";

install();
build();
const isUnitOnly = process.argv[2] === "--unit";
const wanted = process.argv.slice(isUnitOnly ? 3 : 2);
const preloads = isUnitOnly ? [...seeded, "--import", new URL("unit-guard.mjs", import.meta.url).href] : seeded;
// Files that take minutes begin first: at the end they would run alone.
const longFirst = ["test/dist/sim/", "test/dist/", ""];
const rankOf = (file) => longFirst.findIndex((folder) => file.includes(folder));
const selected = testFiles(testFolders())
  .filter((file) => wanted.length === 0 || wanted.some((name) => relative(root, file).includes(name)))
  .filter((file) => !isUnitOnly || isUnitTest(file))
  .sort((a, b) => rankOf(a) - rankOf(b));
if (selected.length === 0) {
  console.error(`no test file matches ${wanted.join(" ")}`);
  process.exit(1);
}
const files = [...selected.filter((file) => !isUnitTest(file)), ...inSharedProcesses(selected.filter(isUnitTest))];
const fileLimitMs = 15 * 60_000;
// By default one processor is left out: with two, the files would run one by one.
const limits = [`--test-timeout=${fileLimitMs}`, `--test-concurrency=${availableParallelism()}`];
const toScreen = [...limits, "--test-reporter=spec", "--test-reporter-destination=stdout"];
if (process.env.CI === "true") runWithoutSkips();
else run(process.execPath, [...preloads, "--test", ...toScreen, ...files]);

function runWithoutSkips() {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-tests-"));
  const record = join(folder, "tests.tap");
  run(process.execPath, [
    ...preloads,
    "--test",
    ...toScreen,
    "--test-reporter=tap",
    `--test-reporter-destination=${record}`,
    ...files,
  ]);
  const skipped = readFileSync(record, "utf8")
    .split("\n")
    .filter((line) => /^\s*(not )?ok \d+ .*# (SKIP|TODO)/.test(line));
  rmSync(folder, { recursive: true, force: true });
  if (skipped.length === 0) return;
  console.error(
    `${skipped.length} tests were skipped, which continuous integration does not allow:\n${skipped.join("\n")}`,
  );
  process.exit(1);
}
