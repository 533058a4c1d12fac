/**
 * Finds the timelines of an archive and picks one: the one that the user names, or else the default that `lineage.ts`
 * decides.
 */
import { type ObjectStore, ObjectStoreError } from "../../../ports/index.ts";
import { ArchiveError, describePoint, isArchiveDamage } from "./archive-error.ts";
import { heartbeatPeriodMs, newestHeartbeat } from "./heartbeat.ts";
import { currentTimelines, standingOf, type TimelineOverview } from "./lineage.ts";
import { type CheckpointInfo, compactTime } from "./object-names.ts";
import { markRedundant } from "./redundant-timelines.ts";
import { Timeline } from "./timeline.ts";

const clusterPattern = /^[0-9a-f]{1,16}$/;
const timelinePattern = /^\d{8}T\d{6}Z-[0-9a-f]{8}$/;

/** Returns the ID for a timeline that starts now. IDs sort by time; `random` is a 32-bit number. */
export function newTimelineId(timeMs: number, random: number): string {
  return `${compactTime(timeMs).replace(/\.\d+/, "")}-${random.toString(16).padStart(8, "0")}`;
}

/** Returns the time in the ID of a timeline plus one second, because the ID drops the fraction of a second. */
export function startOf({ path }: Timeline): number {
  return Date.parse(path.replace(/^.*\/(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z.*$/, "$1-$2-$3T$4:$5:$6Z")) + 1000;
}

/** Lists the timelines that are not empty, oldest first. Throws `ArchiveError` if there is none. */
export async function listTimelines(store: ObjectStore): Promise<TimelineOverview[]> {
  const found = await findTimelines(store);
  if (found.length === 0) throw new ArchiveError(`no backup found at ${store.url}: use the cluster's --backup-url`);
  return found;
}

/** Like `listTimelines`, but returns an empty list for an empty archive instead of throwing. */
export async function findTimelines(store: ObjectStore): Promise<TimelineOverview[]> {
  const found: TimelineOverview[] = [];
  for (const cluster of (await store.folders("")).filter((name) => clusterPattern.test(name))) {
    for (const id of (await store.folders(`${cluster}/`)).filter((name) => timelinePattern.test(name))) {
      const overview = await overviewOf(new Timeline(store, `${cluster}/${id}`));
      if (overview !== undefined) found.push(overview);
    }
  }

  found.sort((a, b) => startOf(a.timeline) - startOf(b.timeline) || a.end.timeMs - b.end.timeMs);
  return await markRedundant(found);
}

/**
 * Returns a text that changes when a cluster or a timeline of this one's cluster is added or deleted. It costs two
 * listings.
 */
export async function summarizeFolders({ store, path }: Timeline): Promise<string> {
  const clusters = await store.folders("");
  const timelines = await store.folders(`${path.split("/")[0]}/`);
  return [...clusters, ...timelines].join();
}

async function overviewOf(timeline: Timeline): Promise<TimelineOverview | undefined> {
  // Read the heartbeat first, so that the listings include everything that it reports as complete.
  const heartbeat = await newestHeartbeat(timeline);
  const checkpoints = await timeline.checkpoints();
  const newest = checkpoints.at(-1);
  const firstIndex = (newest?.index ?? 0) + 1;
  const complete = heartbeat?.complete ?? { index: 0, timeMs: 0 };
  const recent = complete.index > firstIndex ? await timeline.lastSegment(complete.index) : undefined;
  const last = recent ?? (await timeline.lastSegment(firstIndex)) ?? newest;
  if (last === undefined && heartbeat === undefined) return undefined;

  const end = last ?? { index: 0, revision: 1, timeMs: startOf(timeline) };
  const completeAtMs = end.index >= complete.index ? Math.max(end.timeMs, complete.timeMs) : end.timeMs;
  const origin =
    heartbeat?.keyId === undefined
      ? await originIn(timeline, newest)
      : { parent: heartbeat.header.parent, isEncrypted: heartbeat.keyId !== "" };
  return { timeline, checkpoints, end, completeAtMs, heartbeat, ...origin };
}

/**
 * Reads a timeline's `parent` and `isEncrypted` from a checkpoint manifest, for use when no heartbeat has them.
 * `isEncrypted` is true only if the read fails with `wrongKey`.
 */
async function originIn(timeline: Timeline, checkpoint: CheckpointInfo | undefined) {
  try {
    return { parent: checkpoint && (await timeline.manifest(checkpoint)).parent, isEncrypted: false };
  } catch (error) {
    if (!isArchiveDamage(error)) throw error;
    return { parent: undefined, isEncrypted: error instanceof ObjectStoreError && error.failure === "wrongKey" };
  }
}

function idOf({ timeline }: TimelineOverview): string {
  return timeline.path.slice(timeline.path.indexOf("/") + 1);
}

/**
 * Returns the timeline with the path or ID `wanted`, or else the default. Throws an `ArchiveError` that lists the
 * choices.
 */
export function chooseTimeline(all: readonly TimelineOverview[], wanted: string | undefined): TimelineOverview {
  const matching =
    wanted === undefined ? currentTimelines(all) : all.filter((one) => [one.timeline.path, idOf(one)].includes(wanted));
  if (matching[0] !== undefined && matching.length === 1) return matching[0];

  const problem =
    wanted === undefined
      ? "the archive holds more than one history"
      : `the archive has no timeline ${JSON.stringify(wanted)}`;
  const choices = all.map(
    (one) => `\n  ${one.timeline.path}, up to ${describePoint(one.end)}: ${describeStanding(one, all)}`,
  );
  throw new ArchiveError(`${problem}. Choose one with --timeline:${choices.join("")}`);
}

/**
 * Returns where the newest restorable state of a timeline is. If its cluster was lost before its first snapshot, that
 * is the point of an earlier timeline from which it began; undefined in any other case.
 */
export function earlierStateOf(
  start: TimelineOverview,
  all: readonly TimelineOverview[],
): { readonly timeline: string; readonly toIndex: number } | undefined {
  let one = start;
  for (let depth = 0; depth < all.length && one.checkpoints.length === 0; depth++) {
    const { parent, heartbeat } = one;
    const ancestor = all.find(({ timeline }) => timeline.path === parent?.timeline);
    if (parent === undefined || ancestor === undefined) break;

    // A snapshot that the heartbeat lists has been deleted. After a fork or divergence, the parent is foreign.
    const reason = heartbeat?.header.reason;
    if (heartbeat?.checkpoints.trim() !== "" || reason === "fork" || reason === "divergence") break;

    if (ancestor.checkpoints.length > 0)
      return { timeline: parent.timeline, toIndex: Math.min(parent.index, ancestor.end.index) };
    one = ancestor;
  }
  return undefined;
}

function describeStanding(one: TimelineOverview, all: readonly TimelineOverview[]): string {
  const reason = one.heartbeat?.header.reason;
  const origin = reason === undefined ? "" : `, origin: ${reason}`;
  const uploader = one.heartbeat?.uploader === undefined ? "" : `, from ${one.heartbeat.uploader}`;
  return `${standingOf(one, all)}${origin}${uploader}, complete until ${new Date(one.completeAtMs).toISOString()}`;
}

/**
 * Returns warnings that the default timeline, `chosen`, may be the wrong one, for a reader that has named no timeline.
 */
export function warningsAboutDefault(chosen: TimelineOverview, all: readonly TimelineOverview[]): string[] {
  const { timeline, completeAtMs, parent } = chosen;
  const warnings: string[] = [];
  for (const other of all.filter(({ isRedundant }) => !isRedundant)) {
    // An idle cluster proves only with each heartbeat that it still runs, and a heartbeat can be a little late.
    const intervalMs = Math.max(other.heartbeat?.intervalMs ?? 0, chosen.heartbeat?.intervalMs ?? 0);
    const marginMs = 1.5 * heartbeatPeriodMs(intervalMs);
    if (other !== chosen && other.completeAtMs > completeAtMs + marginMs && other.end.index > 0)
      warnings.push(
        `timeline ${other.timeline.path} was written later, ` +
          `but is not the default (${describeStanding(other, all)}). Choose one with --timeline`,
      );
    else if (other.timeline.path === parent?.timeline && other.heartbeat === undefined)
      warnings.push(
        `timeline ${timeline.path} branched from ${other.timeline.path}, which has no heartbeats to prove ` +
          `that it had ended. If the branch was a test, pass --timeline ${other.timeline.path}`,
      );
  }

  return warnings;
}
