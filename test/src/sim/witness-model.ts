/**
 * `npm run suite -- sim --witness-model [--quick]`: checks `packages/raft/model/witness.pml` with Spin, which needs a C compiler.
 * Every search of the correct protocol must be exhaustive and find no violation. Every search with a deliberate bug must find a
 * violation.
 */
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram } from "../harness/index.ts";

/** The parameters of one Spin search. `witness.pml` documents each of them. */
interface Search {
  readonly nodes: number;
  readonly voters: number;
  readonly terms: number;
  readonly entries: number;
  readonly changes: number;
  readonly late: boolean;
  readonly disaster?: "RECOVERY" | "DATA_LOSS" | "REVERT" | "IMAGE";
  /** The name of a deliberate protocol bug to enable in the model. The search must then find a violation. */
  readonly error?: string;
  /** Whether the search is among the few that `--quick` runs. */
  readonly isQuick?: boolean;
}

const model = new URL("../../../packages/raft/model/witness.pml", import.meta.url);
const timeoutMs = 3_600_000;
const memoryMibMax = 8_000;

const pair = { nodes: 2, voters: 2, terms: 3, entries: 3, changes: 0, late: true };
const growing = { nodes: 3, voters: 2, terms: 2, entries: 3, changes: 1, late: false };
const shrinking = { ...growing, voters: 3, changes: 2 };
const replacing = { ...growing, entries: 4, changes: 3 };
const sites = { nodes: 4, voters: 4, terms: 2, entries: 2, changes: 0, late: true };

/** All Spin searches. For each search with a deliberate bug (`error`), there is a search with the same bounds and no bug. */
const searches: readonly Search[] = [
  { ...pair, isQuick: true },
  { ...pair, error: "IGNORES_HOLDER" },
  { ...pair, error: "RELEASES_EARLY", isQuick: true },
  { ...pair, error: "IGNORES_SEQUENCE" },
  { ...pair, disaster: "RECOVERY", isQuick: true },
  { ...pair, disaster: "RECOVERY", error: "SKIPS_FENCE" },
  { ...pair, disaster: "RECOVERY", error: "RECOVERY_IGNORES_HOLDER" },
  { ...growing, disaster: "RECOVERY" },
  { ...shrinking, disaster: "RECOVERY" },
  { ...pair, disaster: "IMAGE" },
  { ...pair, disaster: "IMAGE", error: "SKIPS_FENCE" },
  { ...pair, disaster: "DATA_LOSS", isQuick: true },
  { ...pair, disaster: "DATA_LOSS", error: "COUNTS_EMPTY_HOLDER" },
  { ...pair, disaster: "REVERT" },
  { ...pair, disaster: "REVERT", error: "OUTDATED_HOLDER_ELECTS_ITSELF" },
  { ...pair, disaster: "REVERT", error: "HOLD_KEEPS_TOKEN" },
  { ...growing, isQuick: true },
  { ...growing, error: "IGNORES_NEXT_VOTERS", isQuick: true },
  shrinking,
  { ...shrinking, error: "KEEPS_EPOCH" },
  replacing,
  { ...replacing, error: "IGNORES_EPOCH" },
  { ...pair, terms: 4, entries: 4 },
  sites,
];

/** Runs the Spin searches of the witness model, and returns the exit code. */
export async function checkWitnessModel(
  { isQuick }: { isQuick: boolean },
  print: (line: string) => void,
): Promise<number> {
  let failed = 0;
  for (const search of searches.filter((one) => one.isQuick === true || !isQuick)) {
    const output = await verify(search);
    const isViolated = /assertion violated/.test(output);
    const isClean = /errors: 0/.test(output) && !/not completed|too small/.test(output);
    const passed = search.error === undefined ? isClean : isViolated;
    const states = /(\S+) states, stored/.exec(output)?.[1];
    print(
      `${passed ? "ok" : "FAILED"}: ${definitionsOf(search).join(" ")}: ${isViolated ? "a" : "no"} violation in ${states} states`,
    );
    if (passed) continue;
    failed++;
    print(output);
  }
  return failed === 0 ? 0 : 1;
}

function definitionsOf(search: Search): string[] {
  const { nodes, voters, terms, entries, changes, late, disaster = "0", error = "0" } = search;
  const bounds = { nodes, voters: 2 ** voters - 1, terms, entries, changes, late: Number(late), disaster, error };
  return Object.entries(bounds).map(([name, value]) => `-D${name.toUpperCase()}=${value}`);
}

/** Generates, compiles and runs the verifier, and returns its output. Throws if a step cannot run. */
async function verify(search: Search): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), "witness-model-"));
  const run = async (program: string, args: readonly string[]) => {
    const { code, stdout, stderr } = await runProgram(program, args, { cwd, timeout: timeoutMs });
    if (code !== 0) throw new Error(`${program} failed with ${code}: ${stdout}${stderr}`);
    return stdout;
  };
  try {
    copyFileSync(model, join(cwd, "witness.pml"));
    await run("spin", [...definitionsOf(search), "-a", "witness.pml"]);
    // Compile short searches without optimization, which would take longer than the search itself.
    const level = search.isQuick === true || search.error !== undefined ? "-O0" : "-O1";
    await run("cc", [level, "-w", "-DSAFETY", "-DNOREDUCE", `-DMEMLIM=${memoryMibMax}`, "-o", "pan", "pan.c"]);
    // With -E, Spin does not report a deadlock when the search bounds leave no step to take.
    return await run(join(cwd, "pan"), ["-E", "-n", "-w24"]);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
