/**
 * The cluster's current timeline, as replicated state. It is a node of the v2 tree outside the clients' keys, because
 * every release of etcd can replicate a write to it. Snapshot files do not include that tree, so a cluster restored
 * from one has no record.
 */

import { Request } from "@etcd-ts/proto";
import type { Entry } from "@etcd-ts/raft";
import { namespaces, type V2Store } from "../../state/v2/index.ts";
import { type Mandate, requestIn, type TimelineParent, type TimelineReason } from "./archive/index.ts";

/** The path of the timeline record in the v2 tree. */
export const timelineRecordPath: string = `${namespaces.members}/backup`;

/** The timeline that the cluster writes to, and where it came from. */
export interface TimelineRecord extends Mandate {
  /**
   * The timeline, as `<cluster ID>/<timeline ID>`. Undefined until a member with a backup URL has chosen a timeline.
   */
  readonly timeline?: string | undefined;
  readonly parent?: TimelineParent | undefined;
  /** Why the timeline was started. Undefined if a release before 1.0 chose the timeline. */
  readonly reason?: TimelineReason | undefined;
  /** When the cluster last began from a restore or a promotion, and up to when that data was complete, if known. */
  readonly restore?: { readonly startMs?: number | undefined; readonly dataMs?: number | undefined } | undefined;
  /**
   * The log index of the last quorum recovery before this timeline began. Undefined if there was none, or if release
   * 1.1 or earlier wrote the record.
   */
  readonly generationIndex?: number | undefined;
  /**
   * Whether a member with an encryption key has chosen or written the timeline. If so, keyless uploads need
   * `allowsPlaintext`.
   */
  readonly isEncrypted?: boolean | undefined;
}

/** Returns the timeline record in the v2 tree, or an empty one. */
export function readTimelineRecord(v2: V2Store): TimelineRecord {
  return JSON.parse(v2.peek(timelineRecordPath)?.value ?? "{}") as TimelineRecord;
}

/**
 * Returns the request that replaces the record which is in `v2` now, and has no effect if another member changes the
 * record first. It compares values, because the v2 indexes of members can differ beside Go etcd.
 */
export function swapTimeline(v2: V2Store, record: TimelineRecord): Request {
  const prevValue = v2.peek(timelineRecordPath)?.value;
  const request = recordTimeline(record);
  return prevValue === undefined ? { ...request, prevExist: false } : { ...request, prevValue };
}

/** Returns the request that replaces any timeline record. */
export function recordTimeline(record: TimelineRecord): Request {
  return Request.create({ method: "PUT", path: timelineRecordPath, val: JSON.stringify(record) });
}

/** Returns the request that makes the cluster start a new timeline, which continues `parent`. */
export function recordBranch(parent: TimelineParent, terms?: Pick<TimelineRecord, "givesUp" | "restore">): Request {
  return recordTimeline({ parent, ...terms });
}

/**
 * Returns the mandate of a timeline whose cluster has reached `index`. A change of the key keeps the whole log. A
 * command is only for the URLs at which it was run, so that the disk of a drill cannot replace production.
 */
export function mandateOf(record: TimelineRecord, { index, hasMoved }: { index: number; hasMoved: boolean }): Mandate {
  const { reason, parent } = record;
  if (reason === "key change" && parent !== undefined) return { givesUp: { [parent.timeline]: index } };
  return hasMoved ? {} : record;
}

/** Returns the record in the v2 tree, and then those that the entries which it has not applied may set. */
export function timelineRecordsIn(v2: V2Store, unapplied: readonly Entry[]): TimelineRecord[] {
  const proposed = unapplied.map(requestIn).flatMap((read) => {
    const request = read !== undefined && "request" in read ? read.request : undefined;
    return request?.path === timelineRecordPath ? (JSON.parse(request.val) as TimelineRecord) : [];
  });
  return [readTimelineRecord(v2), ...proposed];
}
