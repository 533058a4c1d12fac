// The node:test reporter of `npm test`. It prints progress, failures, diagnostics, skipped tests and a summary.
// With CI=true, a skipped test fails the run, because CI installs everything that tests need.
import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { basename, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";
import { root, sourceOf } from "../setup.mjs";

const progressIntervalMs = 10_000;
const slowFileMs = 5_000;
const slowFilesMax = 5;

/** Returns the source path of an event's test file, in the form that `npm test -- NAME` accepts. */
function pathOf({ file = "" }) {
  const path = file.startsWith("file:") ? fileURLToPath(file) : file;
  if (!path.startsWith(root)) return basename(path);
  return relative(root, path.endsWith(".js") ? sourceOf(path) : path);
}

/** Rewrites stack frames to point to the TypeScript sources. `--enable-source-maps` would slow down passing tests. */
function withSourceLocations(text) {
  return text.replace(/(file:\/\/\/[^\s():]+\.js):(\d+):(\d+)/g, (frame, url, line, column) => {
    const mapUrl = new URL(`${url}.map`);
    if (!existsSync(mapUrl)) return frame;

    const map = new SourceMap(JSON.parse(readFileSync(mapUrl, "utf8")));
    const { originalSource, originalLine, originalColumn } = map.findEntry(line - 1, column - 1);
    if (originalSource === undefined) return frame;
    return `${fileURLToPath(new URL(originalSource, mapUrl))}:${originalLine + 1}:${originalColumn + 1}`;
  });
}

function seconds(durationMs) {
  return `${Math.round(durationMs / 1000)} s`;
}

/** The results so far. Each method returns the text to print, which may be empty. */
class Results {
  passedCount = 0;
  failed = [];
  skipped = [];
  #durationsMs = new Map();
  #progressAtMs = performance.now();

  pass(test) {
    // For the tests that a name pattern leaves out, Node 20 reports each as skipped, and Node 26 their file as passed.
    if (test.skip === "test name does not match pattern" || resolve(test.name) === test.file) return "";
    this.#addDuration(test);

    const excuse = test.skip ?? test.todo;
    if (excuse !== undefined) this.skipped.push(`${pathOf(test)}: ${test.name} (${excuse})`);
    else if (test.details.type !== "suite") this.passedCount++;

    if (performance.now() - this.#progressAtMs < progressIntervalMs) return "";
    this.#progressAtMs = performance.now();
    return `${seconds(performance.now()).padStart(6)}  ${this.#counts()}  ${pathOf(test)}\n`;
  }

  fail(test) {
    this.#addDuration(test);

    // Do not report a test that failed only because of its subtests, which were already reported.
    const { error } = test.details;
    if (error.failureType === "subtestsFailed") return "";

    const title = `${pathOf(test)}: ${test.name}`;
    this.failed.push(title);

    // Node wraps what a test throws in another error, as its `cause`. If the test process crashed, the outer error
    // itself has the exit code and the signal.
    const cause = typeof error.cause === "object" ? error.cause : error;
    return `\nFAILED ${title}\n${withSourceLocations(inspect(cause, { depth: 4 })).replace(/^/gm, "  ")}\n\n`;
  }

  summary() {
    const slowest = [...this.#durationsMs]
      .filter(([, durationMs]) => durationMs >= slowFileMs)
      .sort(([, left], [, right]) => right - left)
      .slice(0, slowFilesMax)
      .map(([path, durationMs]) => `${path}: ${seconds(durationMs)}`);

    const sections = Object.entries({ "slowest files": slowest, skipped: this.skipped, failed: this.failed })
      .filter(([, lines]) => lines.length > 0)
      .map(([heading, lines]) => `\n${heading}:\n  ${lines.join("\n  ")}\n`);

    return `${sections.join("")}\nfinished in ${seconds(performance.now())}\n${this.#counts()}\n`;
  }

  #counts() {
    return `${this.passedCount} passed, ${this.failed.length} failed, ${this.skipped.length} skipped`;
  }

  #addDuration(test) {
    if (test.nesting > 0) return;
    const path = pathOf(test);
    this.#durationsMs.set(path, (this.#durationsMs.get(path) ?? 0) + test.details.duration_ms);
  }
}

/** Matches the lines with Node's own totals, which arrive as diagnostics. The summary replaces them. */
const nodeTotal = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/;

/** Turns the events of a test run into text. */
export default async function* report(events) {
  const results = new Results();

  for await (const { type, data } of events) {
    if (type === "test:pass") yield results.pass(data);
    else if (type === "test:fail") yield results.fail(data);
    else if (type === "test:stdout" || type === "test:stderr") yield data.message;
    else if (type === "test:diagnostic" && !nodeTotal.test(data.message)) yield `  ${pathOf(data)}: ${data.message}\n`;
  }

  yield results.summary();

  // Set the exit code here, because Node itself exits with 0 if the only failed tests are marked as `todo`.
  if (results.failed.length > 0) process.exitCode = 1;
  else if (results.passedCount + results.skipped.length === 0) {
    process.exitCode = 1;
    yield "FAILED: no test ran.\n";
  }
  if (results.skipped.length > 0 && process.env.CI === "true") {
    process.exitCode = 1;
    yield "FAILED: no test may be skipped with CI=true. Install what the skipped tests need.\n";
  }
}
