export { type Choice, describeHistory, type History, type Keep, mergeHistories, recoverCommand } from "./choices.ts";
export {
  type ChoiceOptions,
  type ChoicePorts,
  chooseHistory,
  requestReplacement,
  withdrawDecision,
} from "./choose-history.ts";
export { clusterNameOf } from "./cluster-name.ts";
export { recordFormerPeers } from "./former-peers.ts";
export type { JoinConfig } from "./join-intent.ts";
export { Joining, type JoiningOptions } from "./joining.ts";
export { moveAside } from "./old-data.ts";
export { PeerAuth, type PeerAuthConfig } from "./peer-auth.ts";
export { json, jsonResponse } from "./protocol.ts";
export { requestRejoin } from "./quarantine.ts";
export { surveyPeers } from "./survey.ts";
export { causeOf, type Quarantine, waitCauses } from "./wait-causes.ts";
export { decodeWaitingReport, type Waiting, type WaitingReport, waitingPage } from "./waiting.ts";
