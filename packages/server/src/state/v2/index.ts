export { v2Methods } from "./apply-request.ts";
export { surveyV2, visitClientRecords } from "./client-records.ts";
export type { V2Event, V2Failure, V2Result } from "./event.ts";
export { isCreated, v2Actions } from "./event.ts";
export type { WatchRules } from "./event-history.ts";
export type { NodeForm } from "./event-json.ts";
export { formatEvent } from "./event-json.ts";
export { formatTime, zeroTimeNs } from "./go-time.ts";
export { firstReleaseWithoutTree, indexMarkerPath, recordIndexMarker } from "./index-marker.ts";
export { largeViewBytes, listingPieces } from "./listing.ts";
export {
  clusterConfigPath,
  machinesPath,
  recordAddedMember,
  recordAttributes,
  recordClusterVersion,
  recordMachine,
  recordMachineGone,
  recordRemovalAgain,
  recordRemovedMember,
  recordUpdatedMember,
} from "./member-records.ts";
export type { NodeView } from "./node.ts";
export { authEnabledPath, cleanPath, nameOf, namespaces, parentPath } from "./paths.ts";
export { isReadAlike } from "./read-alike.ts";
export { recordsOfRequests, type SnapshotRecords, snapshotRecords } from "./snapshot-records.ts";
export type { V2Stats } from "./stats.ts";
export { snapshotHistoryBytesMax, storedKeysPieces, storedSnapshotPieces } from "./stored-tree.ts";
export { declareV2Metrics } from "./v2-metrics.ts";
export type { ReadOptions } from "./v2-store.ts";
export { nanosOf, UnknownV2MethodError, V2Store } from "./v2-store.ts";
export type { V2Watcher, WatchOptions } from "./v2-watch-hub.ts";
