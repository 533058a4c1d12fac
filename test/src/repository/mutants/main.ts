/**
 * `npm run suite -- mutants`: draws mutants from a seed, and reports those that the tests do not catch. See README.md.
 */
import assert from "node:assert/strict";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { figuresAvailable, numberOption, type Options, parseOptions, textOption } from "../../harness/index.ts";
import { coverageOf, type MeasuredTest } from "./coverage.ts";
import { equivalents } from "./equivalents.ts";
import { compiledPathOf, type FrozenBuild, freezeBuild, openBuild, type Repository } from "./freeze-build.ts";
import { judge, rankTests, type Verdict } from "./judge.ts";
import { describeMutant, digest, draw, type Mutant } from "./mutant.ts";
import { describeVerdict, summarize } from "./report.ts";
import { noMutant } from "./trial.ts";
import { TrialProcess } from "./trial-process.ts";

const usage = `usage: npm run suite -- mutants [--seed N] [--count N] [--only ID|PATH,…] [--tests PATH,…] [--simulation]
  [--budget-ms N] [--unreached] [--build FOLDER]
See test/src/repository/mutants/README.md.`;
const optionNames = ["seed", "count", "only", "tests", "simulation", "budget-ms", "unreached", "build", "help"];

const cache = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "etcd-ts", "mutants");

/** Matches the test files that can catch a mutant within their own process. */
const inProcessTest = /^(packages\/(raft|server)\/|test\/dist\/sim\/smoke)/;
/** Matches the server's folders whose tests do not run the mutated code. */
const unrelatedTest = /^packages\/server\/dist\/(lib|ports|config|adapters|storage\/b\w+|state\/(mvcc|v2|auth))\//;

/** Runs the suite, and returns the exit code. `repository.testFiles` are the candidate test files. */
export async function main(args: readonly string[], repository: Repository): Promise<number> {
  const options = parseOptions(args, optionNames);
  if (options["help"] === true) {
    console.log(usage);
    return 0;
  }
  assert.ok(figuresAvailable, "the suite needs Linux, because it reads CPU times from /proc");

  const build = await selectBuild(options, repository);
  const selected = select(build.mutants, options["only"], ({ id, file }) => `${id} ${file}`);
  console.log(`${selected.length} mutants in ${build.folder}`);

  const trials = new TrialProcess({
    worker: join(build.folder, "test/dist/repository/mutants/trial-worker.js"),
    folder: build.folder,
    mutantCount: build.mutants.length,
    nodeOptions: ["--import", pathToFileURL(join(build.folder, "scripts/testing/property-seed.mjs")).href],
  });
  process.once("exit", () => trials.stop());

  const loaded = await reachedByLoading(build, trials);
  const tests = await measureTests(build, options, trials);
  if (options["unreached"] === true) {
    const isReached = ({ number }: Mutant) => loaded.has(number) || tests.some(({ reached }) => reached[number] === 1);
    for (const mutant of selected) if (!isReached(mutant)) console.log(describeMutant(mutant));
    return 0;
  }

  const drawn = draw(selected, { seed: numberOption(options, "seed", 1), count: numberOption(options, "count", 150) });
  const budgetMs = numberOption(options, "budget-ms", 10_000);
  const { line, isMet } = summarize(await judgeAll(drawn, { build, tests, loaded, trials, budgetMs }), equivalents);
  console.log(line);
  return isMet || options["simulation"] === true ? 0 : 1;
}

async function selectBuild(options: Options, { root, testFiles }: Repository): Promise<FrozenBuild> {
  if (options["build"] === undefined) {
    const related = testFiles.filter((file) => inProcessTest.test(file) && !unrelatedTest.test(file));
    return freezeBuild({ root, testFiles: related }, cache);
  }

  const folder = textOption(options, "build", "");
  return openBuild(folder) ?? assert.fail(`--build: "${folder}" is not a folder that an earlier run has printed`);
}

/**
 * Returns the items whose name contains one of an option's comma-separated words. Throws for a word that matches
 * nothing.
 */
function select<T>(items: readonly T[], option: string | true | undefined, nameOf: (item: T) => string): T[] {
  const words = typeof option === "string" ? option.split(",") : [""];
  const matches = (item: T, word: string) => nameOf(item).includes(word);

  const unmatched = words.filter((word) => !items.some((item) => matches(item, word)));
  assert.ok(unmatched.length === 0, `nothing matches ${unmatched.join(", ")}`);
  return items.filter((item) => words.some((word) => matches(item, word)));
}

/** Returns the numbers of the static mutants, whose code runs when the mutated modules are loaded. */
async function reachedByLoading({ mutants }: FrozenBuild, trials: TrialProcess): Promise<Set<number>> {
  const numbers = new Set<number>();
  for (const source of new Set(mutants.map(({ file }) => file))) {
    const trial = { file: compiledPathOf(source), mutant: noMutant, isMeasured: true };
    const { failure, reached } = await trials.run(trial, 60_000);
    assert.ok(reached !== undefined, `cannot load the instrumented ${source}: ${failure}`);
    for (const [number, isReached] of reached.entries()) if (isReached === 1) numbers.add(number);
  }
  return numbers;
}

async function measureTests(build: FrozenBuild, options: Options, trials: TrialProcess): Promise<MeasuredTest[]> {
  const files =
    options["simulation"] === true
      ? ["test/dist/repository/mutants/simulation-seeds.js"]
      : select(build.testFiles, options["tests"], (file) => file.replace("/dist/", "/src/").replace(/js$/, "ts"));

  const all: MeasuredTest[] = [];
  for (const file of files) {
    const { tests, problems } = await coverageOf(file, build.folder, trials);
    for (const problem of problems) console.log(`not used, because it fails without a mutant: ${problem}`);
    all.push(...tests);
  }

  console.log(`${all.length} tests reach the mutated code`);
  return all;
}

interface Run {
  readonly build: FrozenBuild;
  readonly tests: readonly MeasuredTest[];
  readonly loaded: ReadonlySet<number>;
  readonly trials: TrialProcess;
  readonly budgetMs: number;
}

/** Judges and prints each mutant. Verdicts are appended to a file in the build, from which a later run continues. */
async function judgeAll(drawn: readonly Mutant[], { build, tests, loaded, trials, budgetMs }: Run): Promise<Verdict[]> {
  const path = join(build.folder, `verdicts-${digest(...new Set(tests.map(({ file }) => file)))}.jsonl`);
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
  const saved = new Map(lines.map((line) => JSON.parse(line) as Verdict).map((verdict) => [verdict.id, verdict]));

  const verdicts: Verdict[] = [];
  for (const mutant of drawn) {
    // Coverage does not show who reads a constant, so a static mutant gets the tests that reach any code in its folder.
    const isStatic = loaded.has(mutant.number);
    const folder = mutant.file.slice(0, mutant.file.lastIndexOf("/") + 1);
    const targets = isStatic ? build.mutants.filter(({ file }) => file.startsWith(folder)) : [mutant];
    const numbers = targets.map(({ number }) => number);

    const earlier = saved.get(mutant.id);
    const ranked = rankTests(mutant.file, numbers, tests);
    const verdict = await judge(mutant, { tests: ranked, trials, isStatic, budgetMs, earlier });
    if (verdict !== earlier) appendFileSync(path, `${JSON.stringify(verdict)}\n`);

    console.log(`${describeMutant(mutant)}\n    ${describeVerdict(verdict, equivalents[mutant.id])}`);
    verdicts.push(verdict);
  }
  return verdicts;
}
