/**
 * The one question that guards an empty start, `recover`, `prune` and the status of a backup: did another timeline take
 * writes that the source lacks, at a time when the source's cluster was not running, and has nobody given them up?
 *
 * A drill beside a running production never counts. `lineage.ts` proposes the default without clocks; this question
 * needs them, so a wrong clock can cause a needless wait, or hide a write for as long as the clock is wrong.
 */
import { DecodeError } from "@etcd-ts/proto";
import { isClientWrite } from "../../../member/index.ts";
import { isArchiveDamage } from "./archive-error.ts";
import { startOf } from "./choose-timeline.ts";
import { overdueMsOf, type TimelineReason } from "./heartbeat.ts";
import type { TimelineOverview } from "./lineage.ts";
import type { ArchivePoint, CheckpointInfo, SegmentInfo } from "./object-names.ts";

/** A period in Unix milliseconds. */
interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The part of a timeline that is searched for a write: the entries after an index, in any of the ordered periods. */
interface Search {
  readonly afterIndex: number;
  readonly periods: readonly Period[];
}

const always: readonly Period[] = [{ fromMs: 0, toMs: Number.POSITIVE_INFINITY }];
/** The maximum number of segments that are read. A timeline with more counts as written. */
const readsMax = 100;
/** A cluster begins its first snapshot before it serves. One that is later than this may have clients' writes. */
const firstSnapshotMs = 5_000;
/** The timelines whose first snapshot only copies older data. A promoted cluster takes writes before its first. */
const copying: readonly (TimelineReason | undefined)[] = ["bootstrap", "restore"];

/**
 * Returns the timelines with later writes than `source`. `addresses` are those of the members that ask, in the form of
 * a heartbeat. Rejects if the store fails. A timeline that is damaged or cannot be decrypted counts as written.
 */
export async function findLaterWrites(
  source: TimelineOverview,
  all: readonly TimelineOverview[],
  addresses: readonly string[] = [],
): Promise<TimelineOverview[]> {
  // Without heartbeats, an idle cluster cannot be told from a stopped one.
  if (source.heartbeat === undefined) return [];

  const line = productionLine(source, all);
  const outages = outagesOf(source, line);

  const found: TimelineOverview[] = [];
  for (const other of all.filter((one) => one !== source)) {
    const periods = hasTakenPlace(other, source, addresses) ? always : outages;
    if (await hasWrites(other, { afterIndex: givenUpIndex(other, line), periods })) found.push(other);
  }
  return found;
}

/** Returns whether the cluster of `other` has run at one of these addresses after that of `source`. It was no drill. */
export function hasTakenPlace(
  other: TimelineOverview,
  source: TimelineOverview,
  addresses: readonly string[],
): boolean {
  return addresses.includes(other.heartbeat?.address ?? "") && other.completeAtMs > source.completeAtMs;
}

/** Returns whether a timeline can restore a write that its own cluster has taken. */
export function hasOwnWrites(one: TimelineOverview): Promise<boolean> {
  return hasWrites(one, { afterIndex: 0, periods: always });
}

/** Returns `source` and the timelines that it has continued or replaced, as far as the archive still has them. */
export function productionLine(source: TimelineOverview, all: readonly TimelineOverview[]): TimelineOverview[] {
  const line = new Set([source]);
  for (const later of line) for (const one of all) if (follows(later, one)) line.add(one);
  return [...line];
}

function follows({ parent, heartbeat }: TimelineOverview, { timeline: { path } }: TimelineOverview): boolean {
  return parent?.timeline === path || heartbeat?.header.supersedes.some(({ timeline }) => timeline === path) === true;
}

/** Returns the latest time at which a timeline's cluster may have run. */
function lastRanMs({ heartbeat, completeAtMs }: TimelineOverview): number {
  return heartbeat?.stoppedAtMs ?? completeAtMs + overdueMsOf(heartbeat);
}

/** Returns the periods since the line began in which none of its clusters ran. The last one has no end. */
function outagesOf(source: TimelineOverview, line: readonly TimelineOverview[]): Period[] {
  const runs = line.map((one) => {
    // A replaced cluster that runs again is no longer production.
    const successors = line.filter((later) => follows(later, one)).map(({ timeline }) => startOf(timeline));
    const replacedMs = one === source ? Number.POSITIVE_INFINITY : Math.max(...successors);
    return { fromMs: Math.min(startOf(one.timeline), replacedMs), toMs: Math.min(lastRanMs(one), replacedMs) };
  });
  runs.sort((a, b) => a.fromMs - b.fromMs);

  const outages: Period[] = [];
  let ranUntilMs: number | undefined;
  for (const { fromMs, toMs } of runs) {
    if (ranUntilMs !== undefined && ranUntilMs < fromMs) outages.push({ fromMs: ranUntilMs, toMs: fromMs });
    ranUntilMs = Math.max(ranUntilMs ?? toMs, toMs);
  }
  return [...outages, { fromMs: ranUntilMs ?? 0, toMs: Number.POSITIVE_INFINITY }];
}

/** Returns the index up to which the line has the entries of a timeline, or has given them up. */
function givenUpIndex({ timeline: { path } }: TimelineOverview, line: readonly TimelineOverview[]): number {
  const indexes = line.flatMap(({ parent, heartbeat }) => {
    const { supersedes = [], choice } = heartbeat?.header ?? {};
    if (choice?.ends === undefined && choice?.over.includes(path)) return Number.POSITIVE_INFINITY;

    const ends = [parent, ...supersedes, ...(choice?.ends ?? [])];
    return ends.flatMap((end) => (end?.timeline === path ? end.index : []));
  });
  return Math.max(0, ...indexes);
}

async function hasWrites(one: TimelineOverview, { afterIndex, periods }: Search): Promise<boolean> {
  const { timeline, checkpoints, end } = one;
  const [first] = checkpoints;
  const overlapping = periods.filter(({ fromMs, toMs }) => fromMs < end.timeMs && toMs > (first?.timeMs ?? 0));
  const [earliest] = overlapping;
  // Nothing can be restored from a timeline without a snapshot, so it offers no choice.
  if (first === undefined || earliest === undefined || end.index <= afterIndex || one.isBlank === true) return false;

  const isWanted = ({ index, timeMs }: ArchivePoint) =>
    index > afterIndex && overlapping.some(({ fromMs, toMs }) => fromMs < timeMs && timeMs < toMs);
  if (isWanted(first) && !isCopy(first, one)) return true;

  const base = checkpoints.findLast(({ index, timeMs }) => index <= afterIndex || timeMs <= earliest.fromMs) ?? first;
  let knownIndex = Math.max(base.index, afterIndex);
  let readCount = 0;
  for await (const segment of timeline.segments(knownIndex + 1)) {
    if (overlapping.every(({ toMs }) => toMs <= segment.timeMs)) return false;

    const followsGap = segment.firstIndex > knownIndex + 1;
    if (isWanted(segment) && (followsGap || ++readCount > readsMax || (await holdsWrite(one, segment, knownIndex))))
      return true;
    knownIndex = segment.index;
  }

  // After an outage of the archive, a snapshot can have entries that no segment has.
  return end.index > knownIndex && isWanted(end);
}

function isCopy({ timeMs }: CheckpointInfo, { timeline, heartbeat }: TimelineOverview): boolean {
  return copying.includes(heartbeat?.header.reason) && timeMs <= startOf(timeline) + firstSnapshotMs;
}

/** Reads the entries, because writes to users, leases and v2 keys do not change the revision in a segment's name. */
async function holdsWrite({ timeline }: TimelineOverview, segment: SegmentInfo, afterIndex: number): Promise<boolean> {
  try {
    const { entries } = await timeline.read(segment);
    return entries.some((entry) => entry.index > afterIndex && isClientWrite(entry));
  } catch (error) {
    if (isArchiveDamage(error) || error instanceof DecodeError) return true;
    throw error;
  }
}
