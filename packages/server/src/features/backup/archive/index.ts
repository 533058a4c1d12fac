export {
  ArchiveDivergenceError,
  ArchiveError,
  ArchiveGapError,
  asDamage,
  describePoint,
  failureOf,
  ignoreDamage,
  isArchiveDamage,
} from "./archive-error.ts";
export { type FolderLocation, isArchiveUrl, parseArchiveUrl, type S3Location } from "./archive-url.ts";
export { assessPoint, type Doubt, loadFirstUsable, type PointSource, rejectDoubt } from "./assess-point.ts";
export { type ApplySettings, checkParts, type TimelineParent, writeCheckpoint } from "./checkpoint.ts";
export {
  chooseTimeline,
  earlierStateOf,
  findTimelines,
  hostOf,
  listTimelines,
  newTimelineId,
  summarizeFolders,
  type TimelineOverview,
  warningsAboutDefault,
} from "./choose-timeline.ts";
export {
  type BackupAdvice,
  type Heartbeat,
  HeartbeatWatcher,
  heartbeatPeriodMs,
  isHeartbeatName,
  newestHeartbeat,
  overdueMsOf,
  pruneHeartbeats,
  quietIntervals,
  sendNotice,
  type TimedIndex,
  type TimelineHeader,
  type TimelineReason,
} from "./heartbeat.ts";
export { type ArchivedHistory, historyOf, makeDefault } from "./histories.ts";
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
export {
  describeQuestion,
  historyBefore,
  problemOf,
  type StandingProblem,
  setDefaultCommand,
  whyUndecided,
} from "./open-choice.ts";
export { warningsAbout } from "./point-warnings.ts";
export {
  ancestryOf,
  clusterOf,
  currentTimelines,
  type Ends,
  emptyFacts,
  endsOf,
  findSuccessor,
  hasOwnWrites,
  isBlank,
  type Line,
  type Mandate,
  nextRecord,
  openQuestions,
  type Place,
  type ProductionRecord,
  questionsOfRunning,
  ranAt,
  recordFor,
  standingIn,
  standingOf,
  type TimelineFacts,
} from "./production.ts";
export { isPlainName, listRecords, writeRecord } from "./production-record.ts";
export { deleteTimeline, obsoleteTimelines, pruneTimeline } from "./prune-timeline.ts";
export { type RestorableRange, restorableRanges } from "./restorable-ranges.ts";
export {
  type EntryBuffer,
  entryHeaderBytes,
  fingerprintOf,
  readEntries,
  requestIn,
  type SegmentLink,
  type Stamp,
  writeEntry,
} from "./segment.ts";
export { type EntryRun, type ReadPosition, Timeline } from "./timeline.ts";
