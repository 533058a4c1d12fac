/** Describes the results of a run in text. */
import type { Verdict } from "./judge.ts";

/** The share of the mutants that are not equivalent which the tests must catch, in percent. */
export const targetPercent = 95;

/** Returns the state of a mutant in a few words. */
export function describeVerdict({ killer, tried, reaching }: Verdict, equivalence: string | undefined): string {
  if (killer !== undefined) {
    const warning = equivalence === undefined ? "" : ", but listed as equivalent";
    return `caught${warning} by ${killer.file}: ${killer.title}`;
  }

  if (equivalence !== undefined) return `equivalent: ${equivalence}`;
  return reaching === 0 ? "SURVIVED: no test reaches it" : `SURVIVED ${tried} of the ${reaching} tests that reach it`;
}

/** Returns the last line of a run, and whether the tests have met the target. */
export function summarize(
  verdicts: readonly Verdict[],
  equivalents: Readonly<Record<string, string>>,
): { line: string; isMet: boolean } {
  const counted = verdicts.filter(({ id, killer }) => killer !== undefined || equivalents[id] === undefined);
  const survivors = counted.filter(({ killer }) => killer === undefined);
  const caught = counted.length - survivors.length;
  const percent = counted.length === 0 ? 100 : (100 * caught) / counted.length;

  const unreached = survivors.filter(({ reaching }) => reaching === 0).length;
  const unfinished = survivors.filter(({ tried, reaching }) => tried < reaching).length;
  const line =
    `mutants: ${caught} of ${counted.length} caught (${percent.toFixed(1)} %), ` +
    `${verdicts.length - counted.length} more are equivalent; ` +
    `survivors: ${survivors.length}, of which ${unreached} are not reached and ${unfinished} used up the budget`;
  return { line, isMet: percent >= targetPercent };
}
