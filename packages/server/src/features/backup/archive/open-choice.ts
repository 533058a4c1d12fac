/** Says in an operator's words why a backup needs a choice, with the commands that make it. */
import { describePoint } from "./archive-error.ts";
import { findLaterWrites } from "./later-writes.ts";
import { currentTimelines, setDefaultAdvice, setDefaultCommand, type TimelineOverview } from "./lineage.ts";

/** The maximum number of timelines that a message lists. */
const listedMax = 5;

/**
 * Returns why nothing may be restored unless a timeline is named: the backup has no default, or later writes than the
 * default. Undefined if there is no choice to make. For `addresses` and failures, see `findLaterWrites`.
 */
export async function whyUndecided(
  all: readonly TimelineOverview[],
  addresses: readonly string[],
): Promise<string | undefined> {
  const current = currentTimelines(all);
  const [only] = current;
  if (only === undefined || current.length > 1)
    return `the backup has no default timeline. ${listChoices(only === undefined ? all : current)}`;

  const later = await findLaterWrites(only, all, addresses);
  if (later.length === 0) return undefined;

  const choices = listChoices([only, ...later]);
  return `the backup has later writes than its default timeline ${only.timeline.path}. ${choices}`;
}

/** Returns why a running cluster's timeline, which is the default, may not be production's; undefined if it is. */
export async function whyNotLatest(
  own: TimelineOverview,
  all: readonly TimelineOverview[],
): Promise<string | undefined> {
  const later = (await findLaterWrites(own, all)).at(-1);
  if (later === undefined) return undefined;

  return (
    `${describeLaterWrites(later)}. To keep those writes, stop this cluster, run "${setDefaultCommand(later)}", ` +
    `and restore the backup. ${setDefaultAdvice(own)}`
  );
}

/** Returns a clause on a timeline that `findLaterWrites` has returned. */
export function describeLaterWrites(one: TimelineOverview): string {
  return `timeline ${one.timeline.path} has writes that the default timeline lacks, ${describeEnd(one)}`;
}

function listChoices(choices: readonly TimelineOverview[]): string {
  const latestFirst = choices.toSorted((a, b) => b.completeAtMs - a.completeAtMs).slice(0, listedMax);
  const lines = latestFirst.map((one) => `To keep the writes ${describeEnd(one)}, run "${setDefaultCommand(one)}"`);
  return (
    "Stop any other cluster that uses the backup, and choose production's timeline. " +
    `The one that ran last comes first, whatever its revision. ${lines.join(". ")}`
  );
}

function describeEnd({ end, heartbeat }: TimelineOverview): string {
  return `up to ${describePoint(end)}${heartbeat?.uploader === undefined ? "" : ` from ${heartbeat.uploader}`}`;
}
