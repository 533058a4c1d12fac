export { beginRecovery, type ForcedRecovery, type ForcedStartPorts } from "./begin-recovery.ts";
export { cancellationAction, noticeCancellation } from "./cancellation-notice.ts";
export { consultBackup } from "./consult-backup.ts";
export { OldWitnessRepair } from "./old-witness-repair.ts";
export { OldWitnesses } from "./old-witnesses.ts";
export { type RecoveryPlan, stateOf } from "./plan-recovery.ts";
export {
  markDrill,
  type RecoveryRequest,
  readDrillMark,
  readLocations,
  readRequest,
  recordLocations,
  removeRequest,
  writeRequest,
} from "./recovery-files.ts";
export { RecoveryTrigger } from "./recovery-trigger.ts";
export {
  locationsOf,
  type RecoveryOptions,
  type RecoveryResult,
  type RequestPorts,
  requestRecovery,
} from "./request-recovery.ts";
export { findSupersessions, firstInForce } from "./supersession.ts";
export { readSurvivor, type Survivor } from "./survivor.ts";
export { WritePause } from "./write-pause.ts";
