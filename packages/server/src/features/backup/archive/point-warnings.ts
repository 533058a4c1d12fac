/**
 * Finds the reasons why a point that is not in doubt may still not be the one that the operator wants. `verify` then
 * fails, a restore warns, and a promotion needs `--force`.
 */
import { describePoint } from "./archive-error.ts";
import { assessPoint } from "./assess-point.ts";
import { standingOf, type TimelineOverview } from "./lineage.ts";
import type { ArchivePoint, SegmentInfo } from "./object-names.ts";

/** How long a side must have gone on after a split before its state is used without a warning. */
const recentSplitMs = 3_600_000;

/** One timeline of an archive, and all timelines as they were listed with it. */
export interface TimelineChoice {
  readonly chosen: TimelineOverview;
  readonly all: readonly TimelineOverview[];
  /** Whether the operator or a running cluster has named the timeline, and so decided which copy is wanted. */
  readonly isNamed?: boolean;
}

type Position = Pick<ArchivePoint, "index" | "timeMs">;

/** Returns the warnings about a state that starts from `point` of the chosen timeline. */
export async function warningsAbout(choice: TimelineChoice, point: Position): Promise<string[]> {
  const { chosen } = choice;
  const warnings = [missingEnd(chosen, point), divergedCopy(choice), await recentSplit(chosen, point)];
  return warnings.filter((warning) => warning !== undefined);
}

function missingEnd({ timeline, heartbeat, end }: TimelineOverview, point: Position): string | undefined {
  const archivedIndex = heartbeat?.complete.index ?? 0;
  if (archivedIndex <= Math.max(end.index, point.index)) return undefined;
  return (
    `the newest objects of timeline ${timeline.path} are missing: ` +
    `entries ${end.index + 1} to ${archivedIndex} were archived`
  );
}

/**
 * Reports a copy of the cluster that found another history in the timeline, and left it. That copy is a side branch
 * only because it started second, which production does if its clone boots faster. An operator's choice ends the
 * warning.
 */
export function divergedCopy({ chosen, all, isNamed }: TimelineChoice): string | undefined {
  if (isNamed === true) return undefined;

  // A new key or a quorum recovery starts a timeline, but does not say which copy is production.
  const line = new Set([chosen]);
  for (const { parent, heartbeat } of line) {
    const ancestor = all.find(({ timeline }) => timeline.path === parent?.timeline);
    const reason = heartbeat?.header.reason;
    if (ancestor !== undefined && (reason === "key change" || reason === "forced")) line.add(ancestor);
  }

  const paths = Array.from(line, ({ timeline }) => timeline.path);
  const rejected = [...line].flatMap(({ heartbeat }) => heartbeat?.header.choice?.over ?? []);
  const copy = all.findLast(
    (one) =>
      one.heartbeat?.header.reason === "divergence" &&
      paths.includes(one.parent?.timeline ?? "") &&
      !rejected.includes(one.timeline.path) &&
      standingOf(one, all) === "side branch",
  );
  if (copy === undefined) return undefined;

  return (
    `two copies of the cluster have diverged, and either may be production: this is timeline ${describeEnd(chosen)}, ` +
    `and the other is ${describeEnd(copy)}. Declare production's with "etcdutl snapshot set-default"`
  );
}

function describeEnd({ timeline, end, heartbeat }: TimelineOverview): string {
  const uploader = heartbeat?.uploader === undefined ? "" : ` from ${heartbeat.uploader}`;
  return `${timeline.path}${uploader}, up to ${describePoint(end)}`;
}

/**
 * Reports a split shortly before `point`, even a settled one: the side that kept the timeline may be a clone. The
 * search starts at the newest checkpoint that is `recentSplitMs` older, or else at the oldest.
 */
async function recentSplit({ timeline, checkpoints }: TimelineOverview, point: Position): Promise<string | undefined> {
  const earlier = checkpoints.filter(({ index }) => index < point.index);
  const start = earlier.findLast(({ timeMs }) => timeMs <= point.timeMs - recentSplitMs) ?? earlier[0];
  if (start === undefined) return undefined;

  const segments: SegmentInfo[] = [];
  for await (const segment of timeline.segments(start.index)) {
    if (segment.firstIndex > point.index) break;
    segments.push(segment);
  }

  const base = { owner: `object ${start.name}`, index: start.index };
  const split = await assessPoint({ timeline, segments }, { base, throughIndex: point.index });
  if (split === undefined) return undefined;
  return (
    `the cluster was split after index ${split.safeIndex}, ` +
    `and this state has only the side that kept the timeline: ${split.reason}`
  );
}
