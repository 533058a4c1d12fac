export { type ArchiveEnd, type BackupState, BackupWatch, type EmptyStartSource } from "./backup-watch.ts";
export { cancellationAction, noticeCancellation } from "./cancellation-notice.ts";
export {
  type BackupEnd,
  type BackupFinding,
  consultBackup,
  isBackupAhead,
  isUndisturbed,
  type LastUpload,
  readLastUpload,
  type Successor,
  successorOf,
  takeBack,
} from "./consult-backup.ts";
export {
  consultWitness,
  evidenceIn,
  type RecoveryPorts,
  readWitnessTerm,
  rivalIn,
  targetOf,
  UnfinishedWatchError,
  type WitnessActivity,
  type WitnessFinding,
  type WitnessTarget,
  withPlace,
  withWitness,
} from "./consult-witness.ts";
export type { ForcedRecovery, ForcedStartPorts } from "./forced-start.ts";
export { OldWitnesses } from "./old-witnesses.ts";
export {
  type Locations,
  type Loss,
  lossLevels,
  markDrill,
  onlyOnce,
  type RecoveryRequest,
  readDrillMark,
  readLocations,
  readRequest,
  recordLocations,
  removeRequest,
  writeRequest,
} from "./recovery-files.ts";
export { highestRevisionIn, recordRecovery, replacedIdsOf, revisionAbove, revisionBump } from "./recovery-record.ts";
export { RecoveryTrigger } from "./recovery-trigger.ts";
export { Replacement } from "./replacement.ts";
export {
  type BumpRequest,
  bumpNotice,
  proposeRaise,
  RevisionBump,
  readBumpRequest,
  recoveryExtension,
  requestBump,
  revisionExtension,
} from "./revision-bump.ts";
export { type Rivals, rivalsOfRequest, rivalsOfStart } from "./rivals.ts";
export { removeFile, whileLocked, writeJsonFile } from "./small-files.ts";
export { findSupersessions, firstInForce, oldWitnessesOf, type Superseded } from "./supersession.ts";
export {
  currentTimelineIn,
  type Directories,
  listedUrlsOf,
  othersOf,
  readSurvivor,
  type Survivor,
  stateOf,
  survivorIn,
} from "./survivor.ts";
export { WritePause } from "./write-pause.ts";
