export {
  addressHash,
  compareLineage,
  decodeGenerationChange,
  formatGeneration,
  formatLineage,
  type Generation,
  generationConfChange,
  generationName,
  generationsBeyond,
  parseGeneration,
  parseLineage,
} from "./generation.ts";
export { compareIds, computeClusterId, computeMemberId, formatId, parseId } from "./ids.ts";
export type { BootstrappedCluster, InitialCluster, LocalMember } from "./initial-cluster.ts";
export {
  bootstrapCluster,
  checkBootstrap,
  checkDiscoveredCluster,
  checkJoin,
  formatInitialCluster,
  parseInitialCluster,
  parseOwnCluster,
} from "./initial-cluster.ts";
export type { ConfigChangeContext, ReadonlyMember } from "./member-json.ts";
export {
  decodeConfigChangeContext,
  decodeMember,
  encodeBootstrapMember,
  encodeConfigChangeContext,
  encodeLearnerAddition,
  encodeMember,
} from "./member-json.ts";
export type { DowngradeInfo, MemberAttributes, MembershipChange, MembershipRefusal } from "./membership.ts";
export { Membership, MembershipCorruptionError, refusalForClients, UnknownMemberError } from "./membership.ts";
export {
  decodeOldWitnessChange,
  type FenceOwner,
  type OldWitness,
  type OldWitnessChange,
  oldWitnessConfChange,
  type PendingClaim,
  type Retirement,
} from "./old-witness.ts";
export { canAddVoter, canPromote, canRemoveVoter } from "./quorum-safety.ts";
export { clusterIdOf, decodeMembers, encodeMembers, findSelf, type OwnView } from "./remote-members.ts";
export { decodeRemovalCause, encodeRemovalCause, type RemovalCause, removalCauses } from "./removal-cause.ts";
export {
  compareResolved,
  joinHostPort,
  type ResolvedUrls,
  type ResolvingPorts,
  resolveUrls,
} from "./resolved-urls.ts";
export type { MemberUrl, Parsed, UrlScheme } from "./urls.ts";
export {
  canConnectTo,
  checkBindUrls,
  checkHostUrls,
  compareText,
  isIp,
  isSecure,
  isUnix,
  parseUrl,
  parseUrls,
  quote,
} from "./urls.ts";
export {
  decodeWitnessChange,
  type WitnessChange,
  type WitnessSetting,
  witnessConfChange,
} from "./witness-setting.ts";
