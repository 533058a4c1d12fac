export {
  type Choice,
  describeHistory,
  type History,
  type Keep,
  mergeHistories,
  recoverCommand,
} from "./decide/choices.ts";
export { decide } from "./decide/decide.ts";
export { causeOf, type WaitRecord, waitCauses } from "./decide/wait-causes.ts";
export { readFormerPeers, recordFormerPeers } from "./files/former-peers.ts";
export type { JoinConfig } from "./files/join-intent.ts";
export { moveAside } from "./files/old-data.ts";
export { writeDecision } from "./files/wait-record.ts";
export { type Ending, Joining, type JoiningOptions } from "./joining.ts";
export { clusterNameOf } from "./peers/cluster-name.ts";
export { PeerAuth, type PeerAuthConfig } from "./peers/peer-auth.ts";
export { json, jsonResponse } from "./peers/protocol.ts";
export { surveyPeers } from "./peers/survey.ts";
export type { InitialData } from "./phases/initial-restore.ts";
export { decodeWaitingReport, type Waiting, type WaitingReport, waitingPage } from "./phases/waiting.ts";
export { type ChoiceOptions, type RestorePlan, requestReplacement } from "./recover/choice-table.ts";
export {
  chooseHistory,
  withdrawDecision,
} from "./recover/choose-history.ts";
export {
  locationsOf,
  type RecoveryOptions,
  type RecoveryResult,
  type RequestPorts,
  requestRecovery,
} from "./recover/request-recovery.ts";
