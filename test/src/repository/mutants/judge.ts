/** Decides whether the tests catch a mutant. In doubt the mutant survives, so the reported rate is a lower bound. */
import { dirname } from "node:path";
import type { MeasuredTest } from "./coverage.ts";
import { compiledPathOf } from "./freeze-build.ts";
import type { Mutant } from "./mutant.ts";
import { noMutant } from "./trial.ts";
import type { TrialProcess } from "./trial-process.ts";

/** The state of a mutant after some of its tests. */
export interface Verdict {
  readonly id: string;
  /** The number of tests that reach the mutant. */
  readonly reaching: number;
  /** The number of those that have run. */
  readonly tried: number;
  readonly cpuMs: number;
  /** The test that caught the mutant, and its failure. Undefined for a survivor. */
  readonly killer?: { readonly file: string; readonly title: string; readonly failure: string };
}

/** The tests and limits with which a mutant is judged. */
export interface Judging {
  readonly tests: readonly MeasuredTest[];
  readonly trials: Pick<TrialProcess, "run" | "stop">;
  /** Whether the mutant's code runs when its module is loaded, like the value of a constant. */
  readonly isStatic: boolean;
  /** No further test starts once the mutant has used this much CPU time. */
  readonly budgetMs: number;
  /** The verdict of an earlier run with the same tests, from which this one continues. */
  readonly earlier?: Verdict | undefined;
}

/** Returns the tests that reach one of a file's mutants, the most promising first: near the file, and cheap. */
export function rankTests(file: string, numbers: readonly number[], tests: readonly MeasuredTest[]): MeasuredTest[] {
  const stem = compiledPathOf(file).replace(/\.js$/, "");
  const distance = (test: MeasuredTest) => {
    if (test.file === `${stem}.test.js`) return 1;
    if (dirname(test.file) === dirname(stem)) return 4;
    return test.file.startsWith(dirname(dirname(stem))) ? 16 : 32;
  };

  // A file's tests are alike, so each further one counts as more expensive. That gives every file an early turn.
  const taken = new Map<string, number>();
  return tests
    .filter(({ reached }) => numbers.some((number) => reached[number] === 1))
    .sort((a, b) => a.cpuMs - b.cpuMs)
    .map((test) => {
      const turn = (taken.get(test.file) ?? 0) + 1;
      taken.set(test.file, turn);
      return { test, rank: distance(test) * (test.cpuMs + 20) * Math.sqrt(turn) };
    })
    .sort((a, b) => a.rank - b.rank)
    .map(({ test }) => test);
}

/** Runs `tests` in order with the mutant, until one fails or the budget is used up. */
export async function judge(mutant: Mutant, { tests, trials, isStatic, budgetMs, earlier }: Judging): Promise<Verdict> {
  let { tried, cpuMs } = earlier ?? { tried: 0, cpuMs: 0 };
  const verdict = () => ({ id: mutant.id, reaching: tests.length, tried, cpuMs });
  if (earlier?.killer !== undefined || cpuMs >= budgetMs || tried === tests.length) return earlier ?? verdict();

  // A static mutant takes effect only in a new process, and stays in effect there.
  const isolate = () => isStatic && trials.stop();
  isolate();

  for (const { file, index, title, cpuMs: usualMs } of tests.slice(tried)) {
    if (cpuMs >= budgetMs) break;

    const cpuMsMax = 4000 + 5 * usualMs;
    const { failure, cpuMs: usedMs } = await trials.run({ file, index, mutant: mutant.number }, cpuMsMax);
    tried++;
    cpuMs += usedMs;
    if (failure === undefined) continue;

    // The failure counts only if the test still passes without the mutant. An earlier trial may have damaged the
    // process.
    isolate();
    const control = await trials.run({ file, index, mutant: noMutant }, cpuMsMax);
    if (control.failure === undefined) return { ...verdict(), killer: { file, title, failure } };

    trials.stop();
    const again = await trials.run({ file, index, mutant: mutant.number }, cpuMsMax);
    trials.stop();
    if (again.failure === undefined) continue;

    const cleanControl = await trials.run({ file, index, mutant: noMutant }, cpuMsMax);
    if (cleanControl.failure === undefined) return { ...verdict(), killer: { file, title, failure: again.failure } };
    trials.stop();
  }

  isolate();
  return verdict();
}
