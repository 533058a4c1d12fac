export { hasMoved, sharesAddress } from "./addresses.ts";
export {
  addressHash,
  compareLineage,
  decodeGenerationChange,
  formatLineage,
  type Generation,
  generationConfChange,
  generationName,
  generationsBeyond,
  parseLineage,
} from "./generation.ts";
export { compareIds, computeClusterId, computeMemberId, formatId, parseId } from "./ids.ts";
export type { InitialCluster, LocalMember } from "./initial-cluster.ts";
export {
  bootstrapCluster,
  checkBootstrap,
  checkDiscoveredCluster,
  checkJoin,
  formatInitialCluster,
  parseInitialCluster,
  parseOwnCluster,
} from "./initial-cluster.ts";
export type { ReadonlyMember } from "./member-json.ts";
export {
  decodeConfigChangeContext,
  decodeMember,
  encodeBootstrapMember,
  encodeConfigChangeContext,
  encodeLearnerAddition,
  encodeMember,
} from "./member-json.ts";
export type { MemberAttributes, MembershipChange, MembershipRefusal } from "./membership.ts";
export { Membership, refusalForClients, UnknownMemberError } from "./membership.ts";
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
export { compareResolved, joinHostPort, type ResolvedUrls, resolveUrls } from "./resolved-urls.ts";
export type { MemberUrl, Parsed } from "./urls.ts";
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
