/** The part of a member that the dashboard works with. `Member` fits as it is. */
import type { FullMember } from "../../features/index.ts";

/** The member behind the page: it is only looked at. */
export type DashboardMember = Pick<
  FullMember,
  | "memberId"
  | "clusterId"
  | "membership"
  | "cluster"
  | "term"
  | "leaderId"
  | "options"
  | "raftStatus"
  | "store"
  | "lessor"
  | "watchHub"
  | "alarms"
  | "quota"
  | "quotas"
  | "sizes"
  | "traffic"
  | "backupStatus"
  | "replica"
  | "space"
  | "overload"
>;
