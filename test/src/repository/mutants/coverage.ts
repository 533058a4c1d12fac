/** Records which mutants each test reaches, and what the test costs. The records are kept in the frozen build. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { deserialize, serialize } from "node:v8";
import { deflateSync, inflateSync } from "node:zlib";
import { digest } from "./mutant.ts";
import { noMutant } from "./trial.ts";
import type { TrialProcess } from "./trial-process.ts";

/** A test that passes when it runs alone on the original code. */
export interface MeasuredTest {
  readonly file: string;
  readonly index: number;
  readonly title: string;
  readonly cpuMs: number;
  /** Has a 1 at the number of each mutant that the test reaches. */
  readonly reached: Uint8Array;
}

/** The tests of one file, and a message for each that cannot be used. */
export interface FileCoverage {
  readonly tests: readonly MeasuredTest[];
  readonly problems: readonly string[];
}

const cpuMsMax = 60_000;

/** Returns the coverage of a test file. Unless `folder` has it already, runs each test alone without a mutant. */
export async function coverageOf(file: string, folder: string, trials: TrialProcess): Promise<FileCoverage> {
  const path = join(folder, "coverage", digest(file));
  if (existsSync(path)) return deserialize(inflateSync(readFileSync(path))) as FileCoverage;

  const tests: MeasuredTest[] = [];
  const problems: string[] = [];
  const loaded = await trials.run({ file, mutant: noMutant, isMeasured: true }, cpuMsMax);
  if (loaded.failure !== undefined) problems.push(`${file}: ${loaded.failure}`);

  for (const [index, title] of (loaded.titles ?? []).entries()) {
    const { failure, cpuMs, reached } = await trials.run({ file, index, mutant: noMutant, isMeasured: true }, cpuMsMax);
    if (failure !== undefined) problems.push(`${file}: ${title}: ${failure}`);
    else if (reached!.includes(1)) tests.push({ file, index, title, cpuMs, reached: reached! });
  }

  mkdirSync(join(folder, "coverage"), { recursive: true });
  writeFileSync(path, deflateSync(serialize({ tests, problems })));
  return { tests, problems };
}
