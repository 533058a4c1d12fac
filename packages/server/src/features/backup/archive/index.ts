export {
  ArchiveDivergenceError,
  ArchiveError,
  ArchiveGapError,
  describePoint,
  isArchiveDamage,
} from "./archive-error.ts";
export { type FolderLocation, isArchiveUrl, parseArchiveUrl, type S3Location } from "./archive-url.ts";
export { assessPoint, type Doubt, loadFirstUsable, type PointSource } from "./assess-point.ts";
export { type ApplySettings, checkParts, type TimelineParent, writeCheckpoint } from "./checkpoint.ts";
export {
  chooseTimeline,
  earlierStateOf,
  findTimelines,
  listTimelines,
  newTimelineId,
  summarizeFolders,
  warningsAboutDefault,
} from "./choose-timeline.ts";
export {
  type Heartbeat,
  HeartbeatWatcher,
  heartbeatPeriodMs,
  isHeartbeatName,
  newestHeartbeat,
  overdueMsOf,
  pruneHeartbeats,
  quietIntervals,
  type TimelineHeader,
  type TimelineReason,
} from "./heartbeat.ts";
export { type ArchivedHistory, historyOf, makeDefault } from "./histories.ts";
export { findLaterWrites, hasOwnWrites, hasTakenPlace, productionLine } from "./later-writes.ts";
export {
  advisesDefault,
  alertTimelines,
  ancestryOf,
  announceTimeline,
  choiceOfRecovery,
  currentTimelines,
  headerOf,
  historyBefore,
  seemsStopped,
  setDefaultCommand,
  setDefaultTimeline,
  standingOf,
  type TimelineOverview,
  timelineToRestore,
  whyNotDefault,
} from "./lineage.ts";
export { type ArchiveTarget, isPruned, locateTarget, type RestorePlan } from "./locate-target.ts";
export {
  type ArchivePoint,
  type CheckpointInfo,
  checkpointName,
  parseCheckpointName,
  parseSegmentName,
  partName,
  partsFolder,
  type SegmentInfo,
} from "./object-names.ts";
export { describeLaterWrites, whyNotLatest, whyUndecided } from "./open-choice.ts";
export { divergedCopy, warningsAbout } from "./point-warnings.ts";
export { deleteTimeline, obsoleteTimelines, pruneTimeline } from "./prune-timeline.ts";
export { type RestorableRange, restorableRanges } from "./restorable-ranges.ts";
export {
  type EntryBuffer,
  entryHeaderBytes,
  fingerprintOf,
  readEntries,
  type SegmentLink,
  type Stamp,
  writeEntry,
} from "./segment.ts";
export { type EntryRun, type ReadPosition, Timeline } from "./timeline.ts";
