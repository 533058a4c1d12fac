/**
 * The runner of all suites; `suite.ts` shows how to define one. However a run ends, its last line is
 * `NAME: N passed, N failed`. A failed run keeps its artifacts, and a successful one leaves no file behind.
 *
 * It is not built on `node:test`, which passes a selection that matches nothing and leaves the processes of a timed-out
 * test running.
 */
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { Artifacts } from "./artifacts.ts";
import { endAll } from "./program.ts";
import { ResourceScope } from "./resource-scope.ts";
import type { OptionDefaults, Resources, Suite, SuiteContext } from "./suite.ts";
import { planSuite, type Selected, type SuitePlan, usageOf } from "./suite-plan.ts";
import { missingTools } from "./tools.ts";

const defaultTimeoutMs = 10 * 60_000;

/** Returns a suite's entry point, which passes its command line to `runSuite`. */
export function defineSuite<Defaults extends OptionDefaults>(
  suite: Suite<Defaults>,
): (args: readonly string[]) => Promise<number> {
  return (args) => runSuite(suite, args);
}

/**
 * Runs the checks that the command line selects. Returns the exit code: 0 if all passed, 1 if one failed, and 2 for a
 * wrong command line. A signal or an uncaught error exits the process. Otherwise the caller must exit, because a check
 * that timed out may still be running.
 */
export async function runSuite<Defaults extends OptionDefaults>(
  suite: Suite<Defaults>,
  args: readonly string[],
): Promise<number> {
  if (args.includes("--help")) {
    console.log(usageOf(suite));
    return 0;
  }

  let run: SuiteRun | undefined;
  const fixture: SuiteContext["fixture"] = (open) => {
    let opened: ReturnType<typeof open> | undefined;
    return () => {
      if (run === undefined) throw new Error("only a running check can use a fixture");
      opened ??= run.openFixture(open);
      return opened;
    };
  };

  let plan: SuitePlan;
  try {
    plan = await planSuite(suite, { args, fixture });
  } catch (error) {
    console.error(`${suite.name}: ${error instanceof Error ? error.message : error}`);
    return 2;
  }

  if (plan.isListing) {
    for (const { check, parts } of plan.selected)
      console.log([check.name, ...(parts.length > 0 ? parts : (check.parts ?? []))].join("\n  "));
    return 0;
  }

  run = new SuiteRun(suite.name, plan);
  return await run.run();
}

/** Throws an error that lists the violations, if there are any. */
export function expectNoComplaints(complaints: readonly string[]): void {
  if (complaints.length > 0) throw new Error(complaints.join("\n"));
}

class SuiteRun {
  readonly #name: string;
  readonly #plan: SuitePlan;
  readonly #artifacts: Artifacts;
  readonly #removeTemporaryFiles: () => void;
  readonly #fixtures: ResourceScope[] = [];
  readonly #running = new Set<string>();
  #passedCount = 0;
  #failedCount = 0;

  constructor(name: string, plan: SuitePlan) {
    this.#name = name;
    this.#plan = plan;
    // Create the artifacts folder before redirecting TMPDIR, so that it is not removed with the temporary files.
    this.#artifacts = new Artifacts(name);
    this.#removeTemporaryFiles = redirectTemporaryFiles();
  }

  async run(): Promise<number> {
    const stopWatching = onEarlyExit((reason) => this.#abort(reason));
    const { selected, concurrency } = this.#plan;

    for (const one of selected.filter(({ check }) => check.isExclusive)) await this.#runCheck(one);

    // The workers share one iterator, so each lane runs once.
    const waiting = lanesOf(selected.filter(({ check }) => !check.isExclusive));
    const work = async () => {
      for (const lane of waiting) {
        for (const one of lane) await this.#runCheck(one);
      }
    };
    await Promise.all(Array.from({ length: Math.min(concurrency, selected.length) }, work));

    for (const scope of this.#fixtures.reverse()) {
      const errors = await scope.close();
      if (errors.length > 0) this.#fail("cleanup of a fixture", errors);
    }

    stopWatching();
    this.#finish();
    return this.#failedCount === 0 ? 0 : 1;
  }

  openFixture<T>(open: (resources: Resources) => Promise<T>): Promise<T> {
    const scope = new ResourceScope((program) => this.#artifacts.record(program, "fixtures"));
    this.#fixtures.push(scope);
    return scope.run(open);
  }

  async #runCheck({ check, parts }: Selected): Promise<void> {
    const { name, needs = [], timeoutMs = defaultTimeoutMs } = check;
    const missing = missingTools(needs);
    if (missing.length > 0) return this.#fail(name, [`not installed, or not on the PATH: ${missing.join(", ")}`]);

    const startedMs = performance.now();
    const scope = new ResourceScope((program) => this.#artifacts.record(program, name));
    const print = (line: string) => console.log(indent(this.#running.size > 1 ? `${name}: ${line}` : line));
    const errors: unknown[] = [];

    this.#running.add(name);
    const summary = await scope
      .run((resources) => check.run({ ...resources, parts, print }), timeoutMs)
      .catch((error) => errors.push(error));
    // Node reports a rejection that the check left unhandled only after the current task.
    await new Promise(setImmediate);
    errors.push(...(await scope.close()));
    this.#running.delete(name);

    const title = `${name} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`;
    if (errors.length > 0) return this.#fail(title, errors);
    this.#passedCount++;
    console.log(`ok      ${title}${typeof summary === "string" && summary !== "" ? `: ${summary}` : ""}`);
  }

  #fail(title: string, errors: readonly unknown[]): void {
    this.#failedCount++;
    console.log(`FAILED  ${title}`);
    for (const error of errors) console.log(indent(typeof error === "string" ? error : inspect(error)));
  }

  #abort(reason: string): void {
    const interrupted = this.#running.size > 0 ? this.#running : ["outside any check"];
    for (const name of interrupted) this.#fail(name, [reason]);

    const remaining = this.#plan.selected.length - this.#passedCount - this.#failedCount;
    if (remaining > 0) console.log(`${remaining} of ${this.#plan.selected.length} checks did not start`);
    this.#finish();
  }

  #finish(): void {
    endAll();
    this.#removeTemporaryFiles();

    const keep = this.#failedCount > 0;
    if (keep) console.log(`output and logs: ${this.#artifacts.dir}`);
    console.log(`${this.#name}: ${this.#passedCount} passed, ${this.#failedCount} failed`);
    this.#artifacts.close({ keep });
  }
}

/** Groups the checks by lane, in the order of each lane's first check. A check without a lane has one of its own. */
function lanesOf(selected: readonly Selected[]): IterableIterator<Selected[]> {
  const lanes = new Map<string | Selected, Selected[]>();
  for (const one of selected) {
    const key = one.check.lane ?? one;
    lanes.set(key, [...(lanes.get(key) ?? []), one]);
  }
  return lanes.values();
}

/**
 * Makes a signal, an uncaught error and `process.exit` call `report` and exit with a failure. Returns a function that
 * undoes this.
 */
function onEarlyExit(report: (reason: string) => void): () => void {
  let reason = "the process exited before the check finished";
  const onSignal = (signal: NodeJS.Signals) => {
    reason = `interrupted by ${signal}`;
    process.exit(128 + constants.signals[signal]);
  };
  const listeners = Object.entries({
    SIGHUP: onSignal,
    SIGINT: onSignal,
    SIGTERM: onSignal,
    uncaughtException: (error: unknown) => {
      reason = `uncaught error: ${inspect(error)}`;
      process.exit(1);
    },
    exit: (code: number) => {
      process.exitCode = code || 1;
      report(reason);
    },
  });

  for (const [event, listener] of listeners) process.on(event, listener);
  return () => {
    for (const [event, listener] of listeners) process.off(event, listener);
  };
}

/**
 * Points `TMPDIR` of this process and its children to a new folder. Returns a function that restores it and removes the
 * folder.
 */
function redirectTemporaryFiles(): () => void {
  const previous = tmpdir();
  // The name is short because the path of a Unix socket is limited to about 100 bytes.
  const dir = mkdtempSync(join(previous, "etcd-"));
  chmodSync(dir, 0o1777);
  process.env["TMPDIR"] = dir;

  return () => {
    process.env["TMPDIR"] = previous;
    try {
      rmSync(dir, { recursive: true, force: true, maxRetries: 3 });
    } catch (error) {
      console.log(`could not remove ${dir}: ${error}`);
    }
  };
}

function indent(text: string): string {
  return text.replace(/^/gm, " ".repeat(8));
}
