/** The subset of `Member` that the v3 API may use. It is only a type, so it adds no indirection between a call and the member. */

import type { FullMember } from "../../features/index.ts";
import { compareMinor } from "../../lib/compare-minor.ts";

/** The member as the v3 API uses it: local state, proposals, linearizable reads and cluster operations. */
export type V3Member = Pick<
  FullMember,
  // Identity and cluster state.
  | "options"
  | "header"
  | "cluster"
  | "membership"
  | "leaderId"
  | "applyMonitor"
  | "isLearner"
  | "raftStatus"
  | "appliedIndex"
  // Replicated state: handlers read it, and change it by proposals only.
  | "store"
  | "stateReader"
  | "snapshotPrefixes"
  | "extensions"
  | "lessor"
  | "alarms"
  | "auth"
  | "quotas"
  | "watchHub"
  // Requests.
  | "admission"
  | "replica"
  | "traffic"
  | "usage"
  | "refusalOfExtension"
  | "propose"
  | "proposeSetting"
  | "admits"
  | "chooseLeaseId"
  | "linearizableRead"
  | "endOfTurn"
  | "overload"
  // The live store on disk.
  | "quota"
  | "sizes"
  | "defragment"
  | "backupStatus"
>;

/** Returns whether the member reports version 3.4 or earlier, and so must respond as that version did. */
export function isOf34({ options }: Pick<V3Member, "options">): boolean {
  return compareMinor(options.version, "3.5.0") < 0;
}
