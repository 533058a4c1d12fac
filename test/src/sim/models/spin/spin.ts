/** Runs one search of a Promela model in `packages/raft/model`. It needs Spin and a C compiler. */
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram } from "../../../harness/index.ts";

/** One search, and its expected result. */
export interface SpinSearch {
  /** The file name of the model. */
  readonly model: string;
  /** The values of the model's macros, by their names in lower case. */
  readonly definitions: Readonly<Record<string, string | number>>;
  /** Whether the search must violate an assertion. Otherwise it must be exhaustive, and find no error. */
  readonly expectsViolation: boolean;
  /** Whether even the exhaustive search takes only seconds. */
  readonly isQuick: boolean;
}

/** The result of a search. */
export interface SpinResult {
  readonly passed: boolean;
  /** One line with the search, its finding and the number of states. */
  readonly summary: string;
  /** The output of the verifier. */
  readonly output: string;
}

const models = new URL("../../../../../packages/raft/model/", import.meta.url);
const timeoutMs = 3_600_000;
const memoryMibMax = 8_000;

/**
 * Runs a search, and compares the result with the expected one. Throws if Spin, the compiler or the verifier cannot
 * run.
 */
export async function runSpin(search: SpinSearch): Promise<SpinResult> {
  const output = await verify(search);
  const isViolated = /assertion violated/.test(output);
  const isClean = /errors: 0/.test(output) && !/not completed|too small/.test(output);

  const states = /(\S+) states, stored/.exec(output)?.[1];
  const summary =
    `${search.model} ${flagsOf(search).join(" ")}: ` + `${isViolated ? "a" : "no"} violation in ${states} states`;
  return { passed: search.expectsViolation ? isViolated : isClean, summary, output };
}

function flagsOf({ definitions }: SpinSearch): string[] {
  return Object.entries(definitions).map(([name, value]) => `-D${name.toUpperCase()}=${value}`);
}

/** Generates, compiles and runs the verifier, and returns its output. */
async function verify(search: SpinSearch): Promise<string> {
  const { model, expectsViolation, isQuick } = search;
  const cwd = mkdtempSync(join(tmpdir(), "witness-model-"));
  const run = async (program: string, args: readonly string[]) => {
    const { code, stdout, stderr } = await runProgram(program, args, { cwd, timeout: timeoutMs });
    if (code !== 0) throw new Error(`${program} failed with ${code}: ${stdout}${stderr}`);
    return stdout;
  };

  try {
    copyFileSync(new URL(model, models), join(cwd, model));
    await run("spin", [...flagsOf(search), "-a", model]);

    // Compile short searches without optimization, which would take longer than the search itself.
    const level = isQuick || expectsViolation ? "-O0" : "-O1";
    await run("cc", [level, "-w", "-DSAFETY", "-DNOREDUCE", `-DMEMLIM=${memoryMibMax}`, "-o", "pan", "pan.c"]);

    // With -E, Spin does not report a deadlock when the search bounds leave no step to take.
    return await run(join(cwd, "pan"), ["-E", "-n", "-w24"]);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
