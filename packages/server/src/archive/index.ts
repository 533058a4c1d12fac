export { ArchiveError, ArchiveGapError, describePoint, isArchiveDamage } from "./archive-error.ts";
export {
  type ArchiveLocation,
  type FolderLocation,
  isArchiveUrl,
  parseArchiveUrl,
  type S3Location,
} from "./archive-url.ts";
export { type ApplySettings, type CheckpointManifest, type TimelineParent, writeCheckpoint } from "./checkpoint.ts";
export {
  chooseTimeline,
  currentTimelines,
  listTimelines,
  newTimelineId,
  type TimelineOverview,
} from "./choose-timeline.ts";
export { type ArchiveTarget, isPruned, locateTarget, type RestorePlan } from "./locate-target.ts";
export { type ArchivePoint, type CheckpointInfo, checkpointName, type SegmentInfo } from "./object-names.ts";
export { pruneTimeline } from "./prune-timeline.ts";
export { type RestorableRange, restorableRanges } from "./restorable-ranges.ts";
export {
  type EntryBuffer,
  entryHeaderBytes,
  fingerprintOf,
  readEntries,
  type Segment,
  type SegmentLink,
  type Stamp,
  writeEntry,
} from "./segment.ts";
export { type EntryRun, type ReadPosition, Timeline } from "./timeline.ts";
