export type { AppliedRequest, AppliedResponses, Outcome, RequestField } from "./applied-request.ts";
export type { AuthResponses } from "./auth-machine.ts";
export { ClusterMachine } from "./cluster-machine.ts";
export { publisherOf } from "./cluster-record.ts";
export { describeEntry, describeRequest } from "./describe-request.ts";
export {
  entriesForRelease,
  unsupportedExtensionIn,
} from "./entry-forms.ts";
export {
  type CoreState,
  type Extension,
  type ExtensionState,
  Extensions,
  encodeExtension,
  kindsOf,
  recoveryKind,
  revisionBumpKind,
  snapshotPrefixesOf,
} from "./extension.ts";
export { learnerWithoutLimit, withLearnerLimit, withLearnerVerdict } from "./learner-limit.ts";
export { readLogRequest, tryReadLogRequest } from "./log-request.ts";
export { decodeCommittedChange, membershipAfter } from "./membership-change.ts";
export { replicatedSetting, type Setting } from "./replicated-setting.ts";
export { StateMachine } from "./state-machine.ts";
export { UnknownRequestError } from "./unknown-request.ts";
export { isV2Change, isV2ClientWrite } from "./v2-change.ts";
