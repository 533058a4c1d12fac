export { clusterNameOf } from "./cluster-name.ts";
export type { JoinConfig } from "./first-start.ts";
export { Joining, type JoiningOptions } from "./joining.ts";
export { PeerAuth, type PeerAuthConfig } from "./peer-auth.ts";
export { fieldsOf, json, jsonResponse, requestStatus, surveyPeers, textsOf } from "./protocol.ts";
export { type Quarantine, requestRejoin } from "./quarantine.ts";
export { decodeWaitingReport, type Waiting, type WaitingReport, waitingPage } from "./waiting.ts";
