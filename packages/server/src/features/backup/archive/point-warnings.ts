/**
 * Finds the reasons why a point that is not in doubt may still not be the one that the operator wants. `verify` then
 * fails, a restore warns, and a promotion needs `--force`.
 */

import { assessPoint } from "./assess-point.ts";
import type { TimelineOverview } from "./choose-timeline.ts";
import type { TimedIndex } from "./heartbeat.ts";
import { describeQuestion } from "./open-choice.ts";
import { currentTimelines, openQuestions } from "./production.ts";

/** How long a side must have gone on after a split before its state is used without a warning. */
const recentSplitMs = 3_600_000;

/** One timeline of an archive, and all timelines as they were listed with it. */
export interface TimelineChoice {
  readonly chosen: TimelineOverview;
  readonly all: readonly TimelineOverview[];
  /** Whether the operator or a running cluster has named the timeline, and so decided which copy is wanted. */
  readonly isNamed?: boolean | undefined;
}

/** Returns the warnings about a state that starts from `point` of the chosen timeline. */
export async function warningsAbout(choice: TimelineChoice, point: TimedIndex): Promise<string[]> {
  const { chosen, all, isNamed } = choice;
  const [production = chosen] = currentTimelines(all);
  const questions = (isNamed === true ? [] : openQuestions(production, all)).map(
    (one) => `${describeQuestion(one)}. Declare production's timeline with "etcdutl snapshot set-default"`,
  );
  const warnings = [missingEnd(chosen, point), ...questions, await recentSplit(chosen, point)];
  return warnings.filter((warning) => warning !== undefined);
}

function missingEnd({ path, heartbeat, end }: TimelineOverview, point: TimedIndex): string | undefined {
  const archivedIndex = heartbeat?.complete.index ?? 0;
  if (archivedIndex <= Math.max(end.index, point.index)) return undefined;
  return (
    `the newest objects of timeline ${path} are missing: ` +
    `entries ${end.index + 1} to ${archivedIndex} were archived`
  );
}

/**
 * Reports a split shortly before `point`, even a settled one: the side that kept the timeline may be a clone. The
 * search starts at the newest checkpoint that is `recentSplitMs` older, or else at the oldest.
 */
async function recentSplit(
  { timeline, checkpoints }: TimelineOverview,
  point: TimedIndex,
): Promise<string | undefined> {
  const earlier = checkpoints.filter(({ index }) => index < point.index);
  const start = earlier.findLast(({ timeMs }) => timeMs <= point.timeMs - recentSplitMs) ?? earlier[0];
  if (start === undefined) return undefined;

  const segments = await timeline.segmentsBetween(start.index, point.index);

  const base = { owner: `object ${start.name}`, index: start.index };
  const split = await assessPoint({ timeline, segments }, { base, throughIndex: point.index });
  if (split === undefined) return undefined;
  return (
    `the cluster was split after index ${split.safeIndex}, ` +
    `and this state has only the side that kept the timeline: ${split.reason}`
  );
}
