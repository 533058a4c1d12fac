/** The settings of a member's continuous backup, and the state that the backup's components share. */

import type { Request } from "@etcd-ts/proto";
import { ended } from "../../lib/ended.ts";
import type { Member } from "../../member/index.ts";
import type { ObjectStore } from "../../ports/index.ts";
import type { TimelineParent } from "./archive/checkpoint.ts";
import type { BackupCounters } from "./backup-status.ts";
import type { LastWrite } from "./last-write.ts";
import type { RecentEntries, RecentLimits } from "./recent-entries.ts";

/** The destination and the schedule of continuous backup. The member closes `store` when it stops. */
export interface BackupOptions {
  readonly store: ObjectStore;
  readonly intervalMs: number;
  readonly snapshotIntervalMs: number;
  /** How long a point in time stays restorable. Infinity if nothing is ever deleted. */
  readonly retentionMs: number;
  /** Whether a member without a key may continue an encrypted backup without encryption. */
  readonly allowsPlaintext?: boolean | undefined;
  /**
   * Where this member runs, as `host:/data/dir`. Heartbeats record it, so that an operator can tell a clone's timeline
   * from production's.
   */
  readonly uploader?: string | undefined;
  /** The chart's `restore.url`, if it is set. `isUsed` tells whether this process has restored its data from it. */
  readonly namedRestore?: { readonly digest: string; isUsed: boolean } | undefined;
  readonly recentLimits?: RecentLimits | undefined;
}

/** The member, the settings and the state that the components of its backup share. */
export interface BackupContext {
  readonly member: Member;
  readonly options: BackupOptions;
  readonly recent: RecentEntries;
  readonly lastWrite: LastWrite;
  readonly counters: BackupCounters;
  /** Returns whether this cluster is a former replica that was promoted at the point that `parent` names. */
  isPromotedFrom(parent: TimelineParent): boolean;
}

/** Resolves once every entry that was committed before the call is applied. */
export function caughtUp(member: Member): Promise<void> {
  return ended((done) => member.linearizableRead(done));
}

/** Proposes a change of the timeline record, and resolves once it is applied. */
export function proposeRecord(member: Member, request: Request): Promise<void> {
  return ended((done) => member.proposeV2(request, (error) => done(error)));
}
