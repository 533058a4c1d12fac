// Installs, compiles and runs test files.
//
//   npm test                        the unit and smoke tests
//   npm run test:all                every file
//   npm test -- NAME…               the files of any kind whose path contains one of the names
//   npm test -- --kind KIND         the files of one kind (see test-kinds.mjs); can be repeated
//   npm test -- --verbose           also prints the title of every test
//   npm test -- --list              prints the selected files instead of running them
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { build, install, root, run, seeded, sourceOf, testFiles, testFolders } from "./setup.mjs";
import { allKinds, kindOf, quickKinds } from "./test-kinds.mjs";
import { testTimeoutMs } from "./test-watchdog.mjs";
import { groupUnitTests } from "./unit-groups.mjs";

const usage = `usage: npm test -- [--all] [--kind ${allKinds.join("|")}] [--verbose] [--list] [NAME…]
See test/README.md.`;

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
    kind: { type: "string", multiple: true },
  };
  try {
    return parseArgs({ options, allowPositionals: true });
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

  const candidates = testFiles(testFolders()).filter((file) => kinds.includes(kindOf(file)));
  if (candidates.length === 0) refuse(`there is no test file of kind ${kinds.join(", ")}`);
  if (names.length === 0) return candidates;

  const matches = (file, name) => [file, sourceOf(file)].some((path) => relative(root, path).includes(name));
  const unmatched = names.filter((name) => !candidates.some((file) => matches(file, name)));
  if (unmatched.length > 0) refuse(`no test file of kind ${kinds.join(", ")} matches ${unmatched.join(" ")}`);

  return candidates.filter((file) => names.some((name) => matches(file, name)));
}

/** Returns the options of Node that shorten a run of `files`. */
function tuningFor(files) {
  // Node's default concurrency leaves one core unused. Integration tests often wait for servers, so they get one more.
  if (files.every((file) => kindOf(file) === "integration"))
    return [`--test-concurrency=${availableParallelism() + 1}`];

  // The other tests end before inlining has paid off, and take a fifth less CPU time without it.
  return [`--test-concurrency=${availableParallelism()}`, "--no-turbo-inlining"];
}

function runFiles(files, { verbose }) {
  const unitTests = files.filter((file) => kindOf(file) === "unit");
  const otherTests = files.filter((file) => !unitTests.includes(file));
  const reporters = [...(verbose ? ["spec"] : []), new URL("test-reporter.mjs", import.meta.url).href];

  console.log(`running ${files.length} test ${files.length === 1 ? "file" : "files"} on Node ${process.version}`);
  run(process.execPath, [
    ...seeded,
    "--import",
    new URL("test-watchdog.mjs", import.meta.url).href,
    "--test",
    `--test-timeout=${testTimeoutMs}`,
    ...tuningFor(files),
    ...reporters.flatMap((reporter) => [`--test-reporter=${reporter}`, "--test-reporter-destination=stdout"]),
    ...groupUnitTests(unitTests),
    ...otherTests,
  ]);
}

/** Makes a path such as ./x.test.ts relative to the repository root. INIT_CWD is the folder in which npm was called. */
function nameOf(argument) {
  const path = resolve(process.env.INIT_CWD ?? ".", argument);
  return /^\.{0,2}\//.test(argument) && existsSync(path) ? relative(root, path) : argument;
}

const { values, positionals } = parseCommandLine();
const names = positionals.map(nameOf);
if (values.help) {
  console.log(usage);
  process.exit(0);
}

install();
build();

const files = selectFiles(values.kind ?? (values.all || names.length > 0 ? allKinds : quickKinds), names);
if (values.list) for (const file of files) console.log(`${kindOf(file)}\t${relative(root, sourceOf(file))}`);
else runFiles(files, values);
