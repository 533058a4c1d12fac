// `npm test`: installs, builds what the selected test files need, and runs them. test/README.md lists the options.

import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { slashedRelative } from "./bundling/slashed.mjs";
import { build, compiler, install, root, run, seeded, sourceOf, testFiles, testFolders } from "./setup.mjs";
import { allKinds, kindOf, quickKinds } from "./testing/test-kinds.mjs";
import { runOnChange } from "./testing/test-watch.mjs";
import { testTimeoutMs } from "./testing/test-watchdog.mjs";
import { groupUnitTests } from "./testing/unit-groups.mjs";

const usage = `usage: npm test -- [--all] [--kind ${allKinds.join("|")}] [--verbose] [--list]
  [--test-name-pattern REGEX] [--watch] [--inspect-brk[=PORT]] [NAME…]
See test/README.md.`;

/** Whether this Node runs the sources as they are, which needs both type stripping and `using`. */
const runsSources = Boolean(process.features.typescript) && Number.parseInt(process.versions.node, 10) >= 24;

function refuse(message) {
  console.error(message);
  process.exit(2);
}

function parseCommandLine() {
  const flag = { type: "boolean" };
  const options = {
    help: { ...flag, short: "h" },
    all: flag,
    verbose: flag,
    list: flag,
    watch: flag,
    "inspect-brk": { type: "string" },
    "test-name-pattern": { type: "string", multiple: true, default: [] },
    kind: { type: "string", multiple: true },
  };
  const args = process.argv.slice(2).map((word) => (word === "--inspect-brk" ? `${word}=${process.debugPort}` : word));
  try {
    return parseArgs({ args, options, allowPositionals: true });
  } catch (error) {
    return refuse(`${error.message}\n${usage}`);
  }
}

/**
 * Returns the test files of the given kinds whose path contains one of `names`. Every name must match a file, so that a
 * renamed file cannot silently drop out of CI.
 */
function selectFiles(kinds, names) {
  const unknownKind = kinds.find((kind) => !allKinds.includes(kind));
  if (unknownKind !== undefined) refuse(`unknown kind "${unknownKind}": use one of ${allKinds.join(", ")}`);

  const matches = (file, name) => [file, sourceOf(file)].some((path) => slashedRelative(root, path).includes(name));
  const files = testFiles(testFolders())
    .filter((file) => names.length === 0 || names.some((name) => matches(file, name)))
    .filter((file) => kinds.includes(kindOf(file)));

  const unmatched = names.filter((name) => !files.some((file) => matches(file, name)));
  if (unmatched.length > 0) refuse(`no test file of kind ${kinds.join(", ")} matches ${unmatched.join(" ")}`);
  if (files.length === 0) refuse(`there is no test file of kind ${kinds.join(", ")}`);
  return files;
}

/**
 * Builds what the files need: unit tests need no bundle, and on a recent Node no compiler. Returns Node's options, and
 * the function that maps a compiled test file to the file to run.
 */
function prepare(files) {
  if (files.some((file) => kindOf(file) !== "unit")) {
    build();
    return { options: [], pathOf: (file) => file };
  }

  if (runsSources) {
    // The cache also holds the sources without their types.
    process.env.NODE_COMPILE_CACHE ??= join(root, "node_modules/.cache/tests");
    return { options: ["--conditions=etcd-ts-source"], pathOf: sourceOf };
  }

  const folders = testFolders().filter((folder) => files.some((file) => file.startsWith(join(root, folder))));
  run(process.execPath, [compiler, "-b", ...folders.map((folder) => join(folder, ".."))]);
  return { options: ["--conditions=etcd-ts-workspace"], pathOf: (file) => file };
}

/** Returns the options of Node that shorten a run of `files`. */
function tuningFor(files) {
  // Node's default concurrency leaves one core unused. Integration tests often wait for servers, so they get one more.
  if (files.every((file) => kindOf(file) === "integration"))
    return [`--test-concurrency=${availableParallelism() + 1}`];

  // The other tests end before inlining has paid off, and take a fifth less CPU time without it.
  return [`--test-concurrency=${availableParallelism()}`, "--no-turbo-inlining"];
}

/** Runs one file in the process that the debugger attaches to, without a time limit. */
function debugFile(files, { address, filters }) {
  if (files.length > 1) refuse(`--inspect-brk needs one test file, but ${files.length} match: see them with --list`);

  const { options, pathOf } = prepare(files);
  const debugging = [`--inspect-brk=${address}`, "--enable-source-maps"];
  run(process.execPath, [...seeded, ...options, ...filters, ...debugging, pathOf(files[0])]);
}

function runFiles(files, { verbose, filters }) {
  const { options, pathOf } = prepare(files);
  const unitTests = files.filter((file) => kindOf(file) === "unit");
  const otherTests = files.filter((file) => !unitTests.includes(file));
  const reporters = [...(verbose ? ["spec"] : []), new URL("testing/test-reporter.mjs", import.meta.url).href];

  console.log(`running ${files.length} test ${files.length === 1 ? "file" : "files"} on Node ${process.version}`);
  run(process.execPath, [
    ...seeded,
    ...options,
    ...filters,
    "--import",
    new URL("testing/test-watchdog.mjs", import.meta.url).href,
    "--test",
    `--test-timeout=${testTimeoutMs}`,
    ...tuningFor(files),
    ...reporters.flatMap((reporter) => [`--test-reporter=${reporter}`, "--test-reporter-destination=stdout"]),
    ...groupUnitTests(unitTests.map(pathOf)),
    ...otherTests,
  ]);
}

/** Makes a path such as ./x.test.ts relative to the repository root. INIT_CWD is the folder in which npm was called. */
function nameOf(argument) {
  const path = resolve(process.env.INIT_CWD ?? ".", argument);
  return /^\.{0,2}[/\\]/.test(argument) && existsSync(path) ? slashedRelative(root, path) : argument;
}

const { values, positionals } = parseCommandLine();
const names = positionals.map(nameOf);
if (values.help) {
  console.log(usage);
  process.exit(0);
}

const files = selectFiles(values.kind ?? (values.all || names.length > 0 ? allKinds : quickKinds), names);
const filters = values["test-name-pattern"].map((pattern) => `--test-name-pattern=${pattern}`);
const address = values["inspect-brk"];
install();

if (values.list) for (const file of files) console.log(`${kindOf(file)}\t${slashedRelative(root, sourceOf(file))}`);
else if (values.watch) await runOnChange(process.argv.slice(1).filter((word) => word !== "--watch"));
else if (address !== undefined) debugFile(files, { address, filters });
else runFiles(files, { verbose: values.verbose, filters });
