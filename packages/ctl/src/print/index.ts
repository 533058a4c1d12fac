export { authStatusView, doneView, roleListView, roleView, userListView, userView } from "./auth-views.ts";
export {
  alarmView,
  downgradeView,
  type EndpointHealth,
  hashKvView,
  healthView,
  memberAddView,
  memberChangeView,
  memberListView,
  moveLeaderView,
  type OfEndpoint,
  statusView,
} from "./cluster-views.ts";
export { formatBinaryBytes, formatBytes } from "./format-bytes.ts";
export { formatTable } from "./format-table.ts";
export { historyView } from "./history-view.ts";
export { deleteView, hexText, putView, rangeView } from "./key-views.ts";
export { grantView, keepAliveView, leasesView, revokeView, timeToLiveView } from "./lease-views.ts";
export { messageJson } from "./message-json.ts";
export { deletedView, printable, quotaListView, rateLimitListView, usageView } from "./quota-views.ts";
export { txnView } from "./txn-view.ts";
export { type Format, formatNamed, formats, leaseName, showView, type ValueDecoder, type View } from "./view.ts";
export { eventName, watchView } from "./watch-view.ts";
