/**
 * The parts of a member that other packages may use, to run a member with their own implementations of the ports.
 * The fakes are in `@etcd-ts/server/testing`.
 */
import type { FullMember } from "./features/index.ts";
import { Member as MemberClass } from "./member/index.ts";

export type {
  AlarmReport,
  ChangeReport,
  ChangesReport,
  ClusterEvent,
  ClusterReport,
  FigureName,
  HistoryReport,
  LockKey,
  LockReport,
  MemberSummary,
  SlowRequest,
  WatchedReport,
} from "./api/dashboard/index.ts";
export { createOpsMember } from "./api/ops/index.ts";
export {
  createV2Member,
  createV2Routes,
  V2AuthGuard,
  V2AuthStore,
  type V2Dialect,
} from "./api/v2/index.ts";
export { registerV3 } from "./api/v3/index.ts";
export {
  type EmbeddedMember,
  type EmbeddedOptions,
  EmbeddedWorld,
  embeddedUrls,
  type MemoryData,
  startEmbedded,
} from "./composition/index.ts";
export {
  type FlagKind,
  flagRows,
  inContext,
  inUnit,
  parseFlagValue,
  parseSubcommandLine,
  splitListFlag,
} from "./config/index.ts";
export {
  type Access as DoctorAccess,
  type Action as DoctorAction,
  type Advice as DoctorAdvice,
  bareDiagnosis,
  type CheckName,
  catchUpMsMax,
  certificateWarningMsDefault,
  checkNames,
  type Diagnosis,
  diagnose,
  diagnoseEndpoints,
  diagnosticLogin,
  type EndpointResult,
  examinationMsMax,
  findSplit,
  quarantineOf,
  waitingProblem,
} from "./features/doctor/index.ts";
export { type FullMemberPorts as MemberPorts, startMember } from "./features/index.ts";
export type { MemberOptions } from "./member/index.ts";
export {
  type Backend,
  type Bucket,
  buckets,
  type CertificateFacts,
  type Clock,
  type Disk,
  type DiskDone,
  type DiskFile,
  type HttpRequest,
  type HttpResponse,
  type HttpRoute,
  type Logger,
  type Metrics,
  type PeerClient,
  type PeerIdentity,
  type PeerNetwork,
  type PeerReceiver,
  type PeerRequest,
  type PeerResponse,
  type PortTls,
  type Random,
  silentLogger,
  type Timer,
  type TlsReport,
  tlsReportPath,
} from "./ports/index.ts";

/** A member with all features, as `startMember` returns it. */
export type Member = FullMember;

/** The class of every member, for `instanceof`. */
export const Member = MemberClass;
export { describeHistory } from "./features/joining/index.ts";
export { revisionBump as defaultRevisionBump } from "./features/recovery/index.ts";
export { messageOf } from "./lib/as-error.ts";
export { byName } from "./lib/by-name.ts";
export { equalBytes } from "./lib/bytes.ts";
export { keyString } from "./lib/key-string.ts";
export { parseSize } from "./lib/parse-size.ts";
export { redactQuotedDatabaseUrls } from "./lib/redact-url.ts";
export { composeSerial, RevokedSerials, serialOf } from "./lib/revoked-serials.ts";
export { shellWord } from "./lib/shell-word.ts";
export { similarNames, suggestFlags } from "./lib/similar-names.ts";
export { canonicalLimitName } from "./state/quota/index.ts";
export { readV2Summary, type V2Summary } from "./storage/bolt/index.ts";
