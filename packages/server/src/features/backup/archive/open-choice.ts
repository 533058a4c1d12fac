/** Says in an operator's words why a backup needs a choice, with the commands that make it. */
import { shellWord, singleQuoted } from "../../../lib/shell-word.ts";
import { describePoint } from "./archive-error.ts";
import type { TimelineOverview } from "./choose-timeline.ts";
import type { BackupAdvice } from "./heartbeat.ts";
import {
  covers,
  currentTimelines,
  isBlank,
  isSplit,
  openQuestions,
  type Place,
  questionsOfRunning,
  standingOf,
} from "./production.ts";

/** The reason why a default restore would not return a running cluster's writes, and the remedy. */
export interface StandingProblem extends BackupAdvice {
  readonly text: string;
}

/** The maximum number of timelines that a message lists. */
const listedMax = 5;
const splitCause = "two copies of the cluster have diverged, and either may be production: ";

/**
 * Returns why nothing may be restored unless a timeline is named: the backup has no default, or an open question.
 * Undefined if there is no choice to make.
 */
export function whyUndecided(all: readonly TimelineOverview[], askers: Place): string | undefined {
  const current = currentTimelines(all);
  const [only] = current;
  if (only === undefined || current.length > 1)
    return `the backup has no default timeline. ${listChoices(only === undefined ? all : current, all)}`;

  const open = openQuestions(only, all, askers);
  if (open.length === 0) return undefined;
  return `the backup has later writes than its default timeline ${only.path}. ${listChoices([only, ...open], all)}`;
}

/** Returns the problem of the running cluster that writes `own`; undefined if its backup is healthy. */
export function problemOf(own: TimelineOverview, all: readonly TimelineOverview[]): StandingProblem | undefined {
  const keepOwn = `If this timeline is production's, run "${setDefaultCommand(own)}"`;
  const standing = standingOf(own, all);
  if (standing === "default") {
    const open = questionsOfRunning(own, all).at(-1);
    if (open === undefined) return undefined;

    const command = setDefaultCommand(open);
    const keepOther = `To keep those writes, stop this cluster, run "${command}", and restore the backup`;
    return { text: `${describeQuestion(open)}. ${keepOther}. ${keepOwn}`, needsChoice: true };
  }

  const others = currentTimelines(all).filter(({ path }) => path !== own.path);
  const names = others.map(({ path }) => path).join(", ") || "another timeline";
  const situation =
    others.length === 1 && standing !== "undecided"
      ? `timeline ${own.path} is not the default, because the production record names ${names}`
      : `the archive holds more than one history, ${own.path} and ${names}`;

  const earlier = historyBefore(own, all);
  if (earlier !== undefined) {
    const restore = { timeline: earlier.path, end: describePoint(earlier.end) };
    const key = earlier.isEncrypted ? " --backup-key-file KEY-FILE" : "";
    const text =
      `${situation}. This timeline began empty, and ${restore.timeline} has data up to ${restore.end}. ` +
      "If this cluster is to replace that one, stop it and restore the data: " +
      `"etcdutl snapshot restore ${urlOf(own)} --timeline ${earlier.path}${key} --data-dir NEW-DIR". ` +
      "Otherwise give it another --backup-url. " +
      "Only to give that data up, make this timeline the default with snapshot set-default";
    return { text, restore };
  }

  const lost = others.filter((other) => !covers(own, other, { all, mandate: {} })).slice(0, listedMax);
  const text =
    `${isSplit(own) ? splitCause : ""}${situation}. ` +
    "Stop the cluster that is not production, such as a practice copy, or give it another --backup-url. " +
    `${lost.map((other) => describeOtherWrites(own, other)).join("")}${keepOwn}`;
  return { text, needsChoice: true };
}

/** Returns the current timeline with data that was in the archive when `own` began empty, if there is one. */
export function historyBefore(own: TimelineOverview, all: readonly TimelineOverview[]): TimelineOverview | undefined {
  const isEarlier = (one: TimelineOverview) => one.path !== own.path && one.hasSnapshot && !isBlank(one);
  return own.beganEmpty && !own.wasProduction && own.settledIndex === undefined
    ? currentTimelines(all).findLast(isEarlier)
    : undefined;
}

/** Returns the command that makes a timeline the default. */
export function setDefaultCommand(one: TimelineOverview): string {
  return `etcdutl snapshot set-default ${urlOf(one)} --timeline ${one.path}`;
}

/** Returns a clause on a timeline that is an open question. */
export function describeQuestion(one: TimelineOverview): string {
  const cause = isSplit(one) ? splitCause : "";
  return `${cause}timeline ${one.path} has writes that the default timeline lacks, ${describeEnd(one)}`;
}

function urlOf({ timeline: { store } }: TimelineOverview): string {
  return singleQuoted(store.fullUrl ?? store.url);
}

/** Returns the sentences on what is given up with `other`, if `own` becomes the default. */
function describeOtherWrites({ parent, heartbeat }: TimelineOverview, { path, end }: TimelineOverview): string {
  const dataDir = heartbeat?.uploader?.match(/:(\/.*)/)?.[1];
  const place = dataDir === undefined ? "one member" : `the member at ${heartbeat?.uploader}`;
  const isAhead = parent?.timeline === path && end.revision > parent.revision;
  const writes = isAhead ? "has later writes, which this cluster lacks" : "may have later writes than this cluster";
  return (
    `Timeline ${path} ${writes}, up to ${describePoint(end)}. ` +
    `To keep those instead, stop this cluster, and restore them on ${place} with ` +
    `etcdutl recover --data-dir ${shellWord(dataDir ?? "DIR")} --keep backup --timeline ${path}. `
  );
}

function listChoices(choices: readonly TimelineOverview[], all: readonly TimelineOverview[]): string {
  const lossOf = (one: TimelineOverview) =>
    choices.filter((other) => other !== one && !covers(one, other, { all, mandate: {} })).length;
  const usable = choices.filter(({ heartbeat, hasSnapshot }) => hasSnapshot || heartbeat !== undefined);
  if (usable.length === 0) return `Timeline ${choices[0]?.path} is missing: put it back, or use a new --backup-url`;

  const ordered = usable.toSorted((a, b) => lossOf(a) - lossOf(b) || b.ranMs - a.ranMs).slice(0, listedMax);
  const lines = ordered.map((one) => `To keep the writes ${describeEnd(one)}, run "${setDefaultCommand(one)}"`);
  return (
    "Stop any other cluster that uses the backup, and choose production's timeline. " +
    `One that has the others' writes comes first, or else the one that ran last. ${lines.join(". ")}`
  );
}

function describeEnd({ end, heartbeat }: TimelineOverview): string {
  return `up to ${describePoint(end)}${heartbeat?.uploader === undefined ? "" : ` from ${heartbeat.uploader}`}`;
}
