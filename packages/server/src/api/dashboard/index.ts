export { ChangeStreams } from "./change-stream.ts";
export { ClusterWatch } from "./cluster-watch.ts";
export { DashboardApi } from "./dashboard-api.ts";
export { createDashboardPages, type DashboardPages, dashboardRedirect, pageHeader } from "./dashboard-pages.ts";
export { FigureHistory } from "./figure-history.ts";
export { errorResponse } from "./json-responses.ts";
export { LeaseOwners } from "./lease-owners.ts";
export { dashboardSection, reportOf } from "./member-report.ts";
export { servePeer } from "./peer-pages.ts";
export { type DashboardPeers, ReportCollector } from "./report-collector.ts";
export type {
  AlarmReport,
  ChangeReport,
  ChangesReport,
  ClusterEvent,
  ClusterReport,
  FigureName,
  HistoryReport,
  LockKey,
  LockReport,
  MemberSummary,
  SlowRequest,
  WatchedReport,
} from "./reports.ts";
export { RequestGuard, type RequestGuardParts } from "./request-guard.ts";
export { SlowRequests } from "./slow-requests.ts";
