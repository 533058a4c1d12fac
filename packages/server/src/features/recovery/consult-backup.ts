/** Finds the newest point in a stopped member's continuous backup. It reads no data, so it needs no encryption key. */
import { within } from "../../lib/wait.ts";
import type { Clock, ObjectStore } from "../../ports/index.ts";
import { formatId, hasMoved } from "../../state/membership/index.ts";
import {
  type ArchivePoint,
  clusterOf,
  findSuccessor,
  findTimelines,
  type Heartbeat,
  historyBefore,
  listRecords,
  makeDefault,
  newestHeartbeat,
  Timeline,
  type TimelineOverview,
  writeRecord,
} from "../backup/archive/index.ts";
import { mandateOf } from "../backup/index.ts";
import { highestRevisionIn } from "./recovery-record.ts";
import { listedUrlsOf, type Survivor } from "./survivor.ts";

const timeoutMs = 10_000;

/** The timeline that has run at a member's addresses since its data was last used, and its end. */
export interface Successor extends ArchivePoint {
  readonly timeline: string;
  /** Whether the backup has writes that the member's timeline lacks, or has given some of its writes up. */
  readonly differs: boolean;
  /** Whether it has the member's cluster ID, so that the member may just be behind its peers. */
  readonly isSameCluster: boolean;
}

/** The newest point of the timeline that a member has last written or followed. */
export interface BackupEnd extends ArchivePoint {
  /** Another timeline that ends later, such as that of an earlier recovery on another member. */
  readonly laterTimeline?: string | undefined;
  /** The end of the history that the backup already had when this member's cluster began empty, if there is one. */
  readonly otherHistory?: (ArchivePoint & { readonly timeline: string }) | undefined;
  readonly successor?: Successor | undefined;
  /**
   * The time of the newest point on the other timelines of the same cluster ID, or on the default; 0 if there are none.
   */
  readonly othersEndMs: number;
  /** The highest revision on any timeline. Clients may have seen it. */
  readonly highestRevision?: number;
}

/** The newest archived point, or the reason why it is unknown. */
export type BackupFinding = BackupEnd | Error;

/** The last index in a timeline, and its last uploader as the heartbeat describes it. */
export interface LastUpload extends Pick<Heartbeat, "address" | "uploader" | "movedAtIndex"> {
  readonly index: number;
}

/** Returns the end of the survivor's timeline in `store`; undefined if the cluster has no backup. Never rejects. */
export async function consultBackup(
  clock: Clock,
  survivor: Survivor,
  store: ObjectStore | undefined,
): Promise<BackupFinding | undefined> {
  const { timeline } = survivor;
  if (store === undefined) return timeline === undefined ? undefined : new Error("--backup-url is not set");
  if (survivor.branch === undefined) return new Error("this member's store names no timeline");

  const end = findEnd(store, survivor, clock).catch((error: Error) => error);
  return (
    (await within(clock, timeoutMs, end)) ?? new Error(`${store.url} did not respond within ${timeoutMs / 1_000} s`)
  );
}

/** Returns the last upload to a timeline, with few requests; undefined if it is empty. Rejects if the store fails. */
export async function readLastUpload(store: ObjectStore, path: string): Promise<LastUpload | undefined> {
  const timeline = new Timeline(store, path);
  const [end, heartbeat] = await Promise.all([timeline.end(), newestHeartbeat(timeline)]);
  return end && { ...heartbeat, index: end.index };
}

/** Returns whether the backup shows no sign of a successor. It takes three requests. Rejects if the store fails. */
export async function isUndisturbed(store: ObjectStore, { timeline }: Survivor): Promise<boolean> {
  if (timeline === undefined) return false;

  const [records, heartbeat] = await Promise.all([listRecords(store), newestHeartbeat(new Timeline(store, timeline))]);
  const newest = records.filter(({ number }) => number === records[0]?.number);
  return heartbeat?.notice === undefined && newest.every((record) => record.timeline === timeline);
}

/** Returns the successor of a member's data among the timelines of its backup, if there is one. */
export function successorOf(survivor: Survivor, all: readonly TimelineOverview[], clock: Clock): Successor | undefined {
  const found = successionOf(survivor, all, clock);
  if (found === undefined) return undefined;

  const { successor, differs } = found;
  const isSameCluster = clusterOf(successor) === formatId(survivor.clusterId);
  return { ...successor.end, timeline: successor.path, differs, isSameCluster };
}

function successionOf(survivor: Survivor, all: readonly TimelineOverview[], clock: Clock) {
  const { branch = {}, timelines = [], membership, index, advertisedUrls } = survivor;
  const path = timelines.findLast((named) => all.some((one) => one.path === named)) ?? branch.timeline;
  const isMoved = advertisedUrls !== undefined && hasMoved(listedUrlsOf(survivor), advertisedUrls);
  const peerUrls = isMoved ? advertisedUrls : membership.members.flatMap((member) => member.peerUrls);

  const { parent, reason } = branch;
  const data = { path, parent, reason, peerUrls, hasMoved: isMoved, nowMs: clock.wallMs() };
  return findSuccessor({ ...mandateOf(branch, { index, hasMoved: isMoved }), ...data }, all);
}

/**
 * Takes the production record back from a successor. With `isChosen`, an operator has given that one's writes up.
 * Rejects if the store fails.
 */
export async function takeBack(
  { clock, store }: { readonly clock: Clock; readonly store: ObjectStore },
  survivor: Survivor,
  isChosen: boolean,
): Promise<void> {
  const all = await findTimelines(store);
  const { record, successor } = successionOf(survivor, all, clock) ?? {};
  if (record !== undefined) return await writeRecord(store, record, all);

  const own = all.find(({ path }) => path === survivor.timeline);
  if (isChosen && own !== undefined && (successor?.record ?? own.record) !== undefined)
    await makeDefault(store, own.path);
}

/** Returns whether the backup has writes that a log with this last index lacks, on its own timeline or a successor. */
export function isBackupAhead(backup: Pick<BackupEnd, "index" | "successor"> | undefined, index: number): boolean {
  return backup !== undefined && (backup.index > index || backup.successor?.differs === true);
}

async function findEnd(store: ObjectStore, survivor: Survivor, clock: Clock): Promise<BackupEnd> {
  const all = await findTimelines(store);
  const own = all.find(({ path }) => path === survivor.timeline);
  const successor = successorOf(survivor, all, clock);
  if (successor === undefined && survivor.timeline !== undefined && !own?.hasSnapshot && !own?.end.index)
    throw new Error(`${store.url} has nothing of timeline ${survivor.timeline}`);

  const { index, revision, timeMs } = own?.end ?? { index: 0, revision: 1, timeMs: 0 };
  const earlier = own && historyBefore(own, all);
  const others = all.filter((one) => one !== own);
  const rivals = others.filter((one) => one.record !== undefined || clusterOf(one) === formatId(survivor.clusterId));
  return {
    index,
    revision,
    timeMs,
    successor,
    laterTimeline: others.findLast(({ end }) => end.timeMs > timeMs)?.path,
    otherHistory: earlier && { ...earlier.end, timeline: earlier.path },
    othersEndMs: rivals.reduce((latest, { end }) => Math.max(latest, end.timeMs), 0),
    highestRevision: highestRevisionIn(all),
  };
}
