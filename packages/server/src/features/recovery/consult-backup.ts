/** Finds the newest point in a stopped member's continuous backup. It reads no data, so it needs no encryption key. */
import { within } from "../../lib/wait.ts";
import type { Clock, ObjectStore } from "../../ports/index.ts";
import { type ArchivePoint, findTimelines, historyBefore, newestHeartbeat, Timeline } from "../backup/archive/index.ts";
import { highestRevisionIn } from "./recovery-record.ts";
import { findSuccessor, type Predecessor, type Successor } from "./successor.ts";
import type { Survivor } from "./survivor.ts";

const timeoutMs = 10_000;

/** The newest point of the timeline that a member has last written or followed. */
export interface BackupEnd extends ArchivePoint {
  /** Another timeline that ends later, such as that of an earlier recovery on another member. */
  readonly laterTimeline?: string | undefined;
  /** The end of the history that the backup already had when this member's cluster began empty, if there is one. */
  readonly otherHistory?: (ArchivePoint & { readonly timeline: string }) | undefined;
  readonly successor?: Successor | undefined;
  /** The time of the newest point on the other timelines of the same cluster ID; 0 if there are none. */
  readonly othersEndMs: number;
  /** The highest revision on any timeline. Clients may have seen it. */
  readonly highestRevision?: number;
}

/** The newest archived point, or the reason why it is unknown. */
export type BackupFinding = BackupEnd | Error;

/** The last index in a timeline, and its last uploader as the heartbeat describes it. */
export interface LastUpload {
  readonly index: number;
  readonly address: string | undefined;
  readonly uploader: string | undefined;
  /** Whether another timeline has begun, or an operator has chosen one, since that uploader last wrote. */
  readonly hasNotice: boolean;
}

/** Returns the end of the survivor's timeline in `store`; undefined if the cluster has no backup. Never rejects. */
export async function consultBackup(
  clock: Clock,
  { survivor, store }: { readonly survivor: Survivor; readonly store: ObjectStore | undefined },
): Promise<BackupFinding | undefined> {
  const { timeline } = survivor;
  if (store === undefined) return timeline === undefined ? undefined : new Error("--backup-url is not set");
  if (timeline === undefined) return new Error("this member's store names no timeline");

  const end = findEnd(store, { ...survivor, timeline }).catch((error: Error) => error);
  return (
    (await within(clock, timeoutMs, end)) ?? new Error(`${store.url} did not respond within ${timeoutMs / 1_000} s`)
  );
}

/** Returns the last upload to a timeline, with few requests; undefined if it is empty. Rejects if the store fails. */
export async function readLastUpload(store: ObjectStore, path: string): Promise<LastUpload | undefined> {
  const timeline = new Timeline(store, path);
  const [end, heartbeat] = await Promise.all([timeline.end(), newestHeartbeat(timeline)]);
  const { address, uploader, notice } = heartbeat ?? {};
  return end && { index: end.index, address, uploader, hasNotice: notice !== undefined };
}

/** Returns whether the backup has writes that a log with this last index lacks, on its own timeline or a successor. */
export function isBackupAhead(backup: Pick<BackupEnd, "index" | "successor"> | undefined, index: number): boolean {
  return backup !== undefined && (backup.index > index || backup.successor?.differs === true);
}

async function findEnd(store: ObjectStore, predecessor: Predecessor): Promise<BackupEnd> {
  const path = predecessor.timeline;
  const point = await new Timeline(store, path).end();
  if (point === undefined) throw new Error(`${store.url} has nothing of timeline ${path}`);

  const all = await findTimelines(store);
  const own = all.find(({ timeline }) => timeline.path === path);
  const earlier = own && historyBefore(own, all);
  const otherHistory = earlier && { ...earlier.end, timeline: earlier.timeline.path };

  const others = all.filter((one) => one !== own);
  const later = others.findLast(({ end }) => end.timeMs > point.timeMs);

  const clusterFolder = path.slice(0, path.indexOf("/") + 1);
  const ends = others.flatMap(({ timeline, end }) => (timeline.path.startsWith(clusterFolder) ? end.timeMs : []));
  const othersEndMs = ends.reduce((a, b) => Math.max(a, b), 0);
  return {
    ...point,
    laterTimeline: later?.timeline.path,
    otherHistory,
    successor: await findSuccessor(predecessor, all),
    othersEndMs,
    highestRevision: highestRevisionIn(all),
  };
}
