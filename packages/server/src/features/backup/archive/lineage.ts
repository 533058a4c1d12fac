/**
 * Decides which timeline of an archive is the default, from what the timelines have recorded about each other and never
 * from clocks. Between two timelines, the first of these rules that applies decides:
 *
 * 1. An operator has chosen one over the other, with `set-default` or by a recovery.
 * 2. One was running when the other began. The newcomer is a side branch, such as a restore drill.
 * 3. One continues the other, which has written nothing since. The earlier one is superseded.
 * 4. One has no writes of its own (`redundant-timelines.ts`), and is superseded.
 *
 * A timeline that loses against no other is called current. If exactly one is current, it is the default; otherwise
 * there is no default.
 */
import { shellWord, singleQuoted } from "../../../lib/shell-word.ts";
import { ArchiveError, describePoint } from "./archive-error.ts";
import type { TimelineParent } from "./checkpoint.ts";
import {
  type Heartbeat,
  newestHeartbeat,
  overdueMsOf,
  type TimelineHeader,
  type TimelineReason,
  writeHeartbeat,
} from "./heartbeat.ts";
import type { ArchivePoint, CheckpointInfo } from "./object-names.ts";
import type { Timeline } from "./timeline.ts";

/** A timeline, summarized from its listing and its newest heartbeat or manifest. */
export interface TimelineOverview {
  readonly timeline: Timeline;
  readonly checkpoints: readonly CheckpointInfo[];
  readonly end: ArchivePoint;
  /** The Unix time in milliseconds up to which the timeline is known to hold every change. */
  readonly completeAtMs: number;
  /**
   * The timeline that this one continues. Undefined if there is none, or if this one has neither a heartbeat nor a
   * readable manifest.
   */
  readonly parent: TimelineParent | undefined;
  readonly heartbeat: Heartbeat | undefined;
  readonly isEncrypted: boolean;
  /** Whether the timeline is known to have no writes. This is examined only where it can affect another timeline. */
  readonly isBlank?: boolean;
  /** Whether the timeline would be current, but has no writes that the remaining timelines lack. */
  readonly isRedundant?: boolean;
}

/**
 * How a timeline relates to the others in its archive. It is `undecided` if it is one of several current timelines, so
 * that none is the default.
 */
export type TimelineStanding = "default" | "undecided" | "side branch" | "superseded";

/**
 * A timeline that was created for one of these reasons becomes a side branch if it begins while another cluster is
 * still running. For any other reason, an operator must choose between the timelines.
 */
const outlivable: readonly (TimelineReason | undefined)[] = [
  "bootstrap",
  "restore",
  "forced",
  "key change",
  "divergence",
];
/**
 * A timeline that was created for one of these reasons supersedes its parent, or the timelines that have since
 * continued that parent.
 */
const continuing: readonly (TimelineReason | undefined)[] = ["restore", "promotion", "forced"];

function standingAgainst(one: TimelineOverview, other: TimelineOverview): "side branch" | "superseded" | undefined {
  const choiceOf = (winner: TimelineOverview, loser: TimelineOverview) => {
    const choice = winner.heartbeat?.header.choice;
    return choice?.over.includes(loser.timeline.path) === true ? choice.number : 0;
  };
  const outlives = (earlier: TimelineOverview, later: TimelineOverview) =>
    earlier.heartbeat?.header.outlived.includes(later.timeline.path) === true;
  const own = choiceOf(one, other);
  const theirs = choiceOf(other, one);
  if (own > 0 || theirs > 0) return theirs > own ? "superseded" : undefined;
  if (outlives(one, other)) return undefined;
  if (outlives(other, one)) return isOutlivable(one, other) ? "side branch" : undefined;
  return supersedes(other, one) ? "superseded" : undefined;
}

function isOutlivable({ heartbeat }: TimelineOverview, by: TimelineOverview): boolean {
  const { reason, parent, supersedes: ended = [] } = heartbeat?.header ?? {};
  // If a current timeline is continued after a key change, the new timeline is a side branch only if its parent is
  // still running.
  if (reason === "key change" && ended.length > 0) return by.timeline.path === parent?.timeline;
  return outlivable.includes(reason);
}

function supersedes(later: TimelineOverview, { timeline, end, heartbeat }: TimelineOverview): boolean {
  const ends = later.heartbeat?.header.supersedes;
  // Releases before 1.0 wrote no heartbeats, so only the times of the objects relate their timelines.
  if (ends === undefined)
    return (
      later.parent?.timeline === timeline.path &&
      (heartbeat?.complete.timeMs ?? 0) <= startMsOf(later) &&
      end.timeMs <= startMsOf(later)
    );
  return ends.some(
    (one) => one.timeline === timeline.path && (heartbeat?.beat ?? 0) <= one.beat && end.index <= one.index,
  );
}

function startMsOf({ checkpoints, end }: TimelineOverview): number {
  return (checkpoints[0] ?? end).timeMs;
}

function lossOf(one: TimelineOverview, all: readonly TimelineOverview[]): "side branch" | "superseded" | undefined {
  if (one.isRedundant === true) return "superseded";

  const losses = all.map((other) => (other === one ? undefined : standingAgainst(one, other)));
  return losses.includes("side branch") ? "side branch" : losses.find((loss) => loss !== undefined);
}

/** Returns the timelines that are neither superseded nor side branches. */
export function currentTimelines(all: readonly TimelineOverview[]): TimelineOverview[] {
  return all.filter((one) => lossOf(one, all) === undefined);
}

/** Returns the standing of one of the timelines of an archive. */
export function standingOf(one: TimelineOverview, all: readonly TimelineOverview[]): TimelineStanding {
  return lossOf(one, all) ?? (currentTimelines(all).length === 1 ? "default" : "undecided");
}

// Heartbeats carry a problem only as text, so `doctor` recognizes two of them by these phrases.
const emptyStartPhrase = "This timeline began empty";
const setDefaultPhrase = "If this timeline is production's";
const emptyStartPattern = new RegExp(`${emptyStartPhrase}, and (\\S+) has data up to (revision \\d+ \\(\\S+\\))`);

/** Returns why a restore would not use a timeline by default, and what to do; undefined if it would. */
export function whyNotDefault(one: TimelineOverview, all: readonly TimelineOverview[]): string | undefined {
  const standing = standingOf(one, all);
  if (standing === "default") return undefined;
  const { path } = one.timeline;
  const others = currentTimelines(all).filter((other) => other !== one);
  const names =
    others
      .slice(0, 3)
      .map(({ timeline }) => timeline.path)
      .join(", ") || "another timeline";
  const isFork = [one, ...others].some(({ heartbeat }) => heartbeat?.header.reason === "fork");
  const situation = {
    superseded: `timeline ${path} is not the default, because ${names} has replaced it`,
    "side branch":
      `timeline ${path} is not the default, because another cluster was running when it began; ` +
      `the default is ${names}`,
    undecided: isFork
      ? `two copies of the cluster wrote to the archive, which has forked into ${path} and ${names}`
      : `the archive holds more than one history, ${path} and ${names}`,
  }[standing];

  const { url, fullUrl = url } = one.timeline.store;
  const earlier = historyBefore(one, all);
  if (earlier !== undefined) {
    const key = earlier.isEncrypted ? " --backup-key-file KEY-FILE" : "";
    const restore =
      `etcdutl snapshot restore ${singleQuoted(fullUrl)} --timeline ` +
      `${earlier.timeline.path}${key} --data-dir NEW-DIR`;
    return (
      `${situation}. ${emptyStartPhrase}, and ${earlier.timeline.path} has data up to ` +
      `${describePoint(earlier.end)}. If this cluster is to replace that one, stop it and restore the data: ` +
      `"${restore}". Otherwise give it another --backup-url. ` +
      "Only to give that data up, make this timeline the default with snapshot set-default"
    );
  }

  return (
    `${situation}. ` +
    "Stop the cluster that is not production, such as a practice copy, or give it another --backup-url. " +
    others
      .slice(0, 3)
      .map((other) => describeOtherWrites(one, other))
      .join("") +
    setDefaultAdvice(one)
  );
}

/** Returns the command that makes a timeline the default. */
export function setDefaultCommand({ timeline: { store, path } }: TimelineOverview): string {
  return `etcdutl snapshot set-default ${singleQuoted(store.fullUrl ?? store.url)} --timeline ${path}`;
}

/** Returns the sentence that ends a running cluster's problem with its timeline, and that `advisesDefault` detects. */
export function setDefaultAdvice(own: TimelineOverview): string {
  return `${setDefaultPhrase}, run "${setDefaultCommand(own)}"`;
}

/** Returns the sentences on what is given up with `other`, if `one` becomes the default. */
function describeOtherWrites({ parent, heartbeat }: TimelineOverview, { timeline, end }: TimelineOverview): string {
  const isParent = parent?.timeline === timeline.path;
  if (isParent && heartbeat?.header.reason === "restore" && end.index <= parent.index) return "";

  const dataDir = heartbeat?.uploader?.match(/:(\/.*)/)?.[1];
  const place = dataDir === undefined ? "one member" : `the member at ${heartbeat?.uploader}`;
  const isAhead = isParent && end.revision > parent.revision;
  const writes = isAhead ? "has later writes, which this cluster lacks" : "may have later writes than this cluster";
  return (
    `Timeline ${timeline.path} ${writes}, up to ${describePoint(end)}. ` +
    `To keep those instead, stop this cluster, and restore them on ${place} with ` +
    `etcdutl recover --data-dir ${shellWord(dataDir ?? "DIR")} --keep backup --timeline ${timeline.path}. `
  );
}

/** Returns the current timeline beside which `one` began empty, if there is one. */
export function historyBefore(one: TimelineOverview, all: readonly TimelineOverview[]): TimelineOverview | undefined {
  return currentTimelines(all).findLast((other) => other !== one && isEmptyBeside(one, { other, all }));
}

/** Returns whether a text of `whyNotDefault` advises to make its timeline the default. */
export function advisesDefault(problem: string): boolean {
  return problem.includes(setDefaultPhrase);
}

/** Returns the timeline that a text of `whyNotDefault` advises to restore, if any, and a description of its end. */
export function timelineToRestore(problem: string): { readonly timeline: string; readonly end: string } | undefined {
  const match = emptyStartPattern.exec(problem);
  return match === null ? undefined : { timeline: match[1]!, end: match[2]! };
}

/**
 * Returns whether a cluster was bootstrapped without data although the archive had a history, which `other` holds or
 * continues. That happens when the machines of a lost cluster are provisioned again before anybody has restored.
 */
function isEmptyBeside(
  one: TimelineOverview,
  { other, all }: { readonly other: TimelineOverview; readonly all: readonly TimelineOverview[] },
): boolean {
  const [first] = one.checkpoints;
  if (one.heartbeat?.header.reason !== "bootstrap" || first?.revision !== 1) return false;
  // Up to release 1.3, a new cluster could replace its first timeline, which then ends before this one begins.
  if (other.end.revision === 1 && other.end.index <= first.index) return false;

  const older = all.slice(0, all.indexOf(one)).map(({ timeline }) => timeline.path);
  const ancestry = ancestryOf(other, all);
  const hasData = other.checkpoints.length > 0 && other.isBlank !== true;
  return hasData && ancestry.some((path) => older.includes(path));
}

/**
 * The facts about a new timeline: its path, its parent, why it was created, and the last index that its cluster has
 * applied.
 */
export interface TimelineBeginning {
  readonly path: string;
  readonly parent: TimelineParent | undefined;
  readonly reason: TimelineReason | undefined;
  readonly appliedIndex: number;
  /** Whether a recovery has begun the timeline. Its restore then supersedes even those that it does not continue. */
  readonly isChosen?: boolean;
}

/**
 * Returns the header for the first heartbeat of a timeline. `all` may include that timeline, if it began without
 * heartbeats.
 */
export function headerOf(beginning: TimelineBeginning, all: readonly TimelineOverview[]): TimelineHeader {
  const { path, parent, reason, appliedIndex, isChosen = false } = beginning;
  const own = all.find(({ timeline }) => timeline.path === path);
  const isContinued = (one: TimelineOverview) =>
    reason === "key change"
      ? one.timeline.path === parent?.timeline
      : continuing.includes(reason) && ancestryOf(one, all).includes(parent?.timeline ?? "");
  const ended =
    own === undefined
      ? currentTimelines(all).filter((one) => (isChosen && reason === "restore") || isContinued(one))
      : all.filter((one) => supersedes({ ...own, parent }, one));
  const supersedesAll = ended.map(({ timeline, heartbeat, end }) => {
    // After a key change, allow for one more heartbeat and all applied entries, because this cluster's previous
    // uploader may be in the middle of a round.
    const isOwn = reason === "key change" && timeline.path === parent?.timeline;
    const beat = (heartbeat?.beat ?? 0) + Number(isOwn);
    return { timeline: timeline.path, beat, index: Math.max(end.index, isOwn ? appliedIndex : 0) };
  });
  return { parent, reason, supersedes: supersedesAll, outlived: [] };
}

/** Returns the paths of a timeline and of its ancestors, as far back as the archive still records them. */
export function ancestryOf(one: TimelineOverview, all: readonly TimelineOverview[]): string[] {
  const paths = new Set([one.timeline.path]);
  for (const path of paths) {
    const parent = all.find(({ timeline }) => timeline.path === path)?.parent;
    if (parent !== undefined) paths.add(parent.timeline);
  }
  return [...paths];
}

/**
 * Writes a `notice` heartbeat that announces the timeline `path` into each of `others`. A running cluster responds with
 * a heartbeat within one upload interval.
 */
export async function announceTimeline(path: string, others: readonly TimelineOverview[]): Promise<void> {
  for (const { timeline } of others) {
    const newest = await newestHeartbeat(timeline);
    if (newest !== undefined) await writeHeartbeat(timeline, { ...newest, number: newest.number + 1, notice: path });
  }
}

/**
 * Sends a `notice` heartbeat to each of these timelines, which makes their clusters and replicas compare the timelines
 * again. No new timeline is announced.
 */
export async function alertTimelines(others: readonly TimelineOverview[]): Promise<void> {
  for (const other of others) await announceTimeline(other.timeline.path, [other]);
}

/**
 * Returns the choice of a recovery's timeline over the earlier ones of the clusters that it `replaces`, so that their
 * members cannot take the default back when they return. Undefined if there is none to record now.
 */
export function choiceOfRecovery(
  own: TimelineOverview,
  all: readonly TimelineOverview[],
  { replaces, wallMs }: { readonly replaces: readonly string[]; readonly wallMs: number },
): TimelineHeader["choice"] {
  const { path, clusterId } = own.timeline;
  const isOverruled = all.some(({ heartbeat }) => heartbeat?.header.choice?.over.includes(path));
  if (own.checkpoints.length === 0 || own.heartbeat?.header.choice !== undefined || isOverruled) return undefined;

  // Beside a running cluster, a restore was practice. A quorum recovery was a split, which ends when one side stops.
  const isInTheWay = (one: TimelineOverview) =>
    one.heartbeat?.header.outlived.includes(path) &&
    !(one.timeline.clusterId === clusterId && seemsStopped(one, wallMs));
  const replaced = all.slice(0, all.indexOf(own)).filter(({ timeline }) => replaces.includes(timeline.clusterId));
  return replaced.length === 0 || all.some(isInTheWay) ? undefined : choiceOver(replaced, all);
}

/** Returns whether a timeline's uploader has shut down, or has missed a heartbeat by this machine's clock. */
export function seemsStopped({ heartbeat, completeAtMs }: TimelineOverview, wallMs: number): boolean {
  return heartbeat?.activity === "stopped" || wallMs - completeAtMs > overdueMsOf(heartbeat);
}

function choiceOver(others: readonly TimelineOverview[], all: readonly TimelineOverview[]): TimelineHeader["choice"] {
  const number = 1 + Math.max(...all.map(({ heartbeat }) => heartbeat?.header.choice?.number ?? 0));
  const ends = others.map(({ timeline, end }) => ({ timeline: timeline.path, index: end.index }));
  return { number, over: ends.map(({ timeline }) => timeline), ends };
}

/** Records an operator's choice of one timeline over all others that exist now. */
export async function setDefaultTimeline(chosen: TimelineOverview, all: readonly TimelineOverview[]): Promise<void> {
  const { timeline, parent, end, checkpoints } = chosen;
  if (checkpoints.length === 0) throw new ArchiveError(`timeline ${timeline.path} has no complete snapshot yet`);
  const others = all.filter((one) => one !== chosen);
  const choice = choiceOver(others, all);
  const newest: Heartbeat = (await newestHeartbeat(timeline)) ?? {
    number: 0,
    header: { parent, supersedes: [], outlived: [] },
    beat: 0,
    incarnation: "",
    applied: { index: 0, fingerprint: "" },
    complete: { index: end.index, timeMs: end.timeMs },
    keyId: undefined,
    intervalMs: 1_000,
    activity: "running",
    checkpoints: "",
    problem: "",
  };
  const record = (last: Heartbeat) =>
    writeHeartbeat(timeline, {
      ...last,
      header: { ...last.header, choice },
      number: last.number + 1,
      notice: timeline.path,
    });

  // If a running cluster uses the same number at that moment, it misses the first heartbeat, and reads the second.
  await record(newest);
  await record((await newestHeartbeat(timeline)) ?? newest);
  await alertTimelines(currentTimelines(all).filter((one) => one !== chosen));
}
