// Membership changes: their types, their encoding, and their effect on a membership.
export {
  type ChangeResult,
  changeMembership,
  changeSimply,
  enterJoint,
  isJoint,
  leaveJoint,
  restoreMembership,
} from "./changer.ts";
export {
  asConfChangeV2,
  type ConfChange,
  type ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  confChangeKind,
  isConfChangeV2,
  isWitnessChange,
  removesLastVoter,
} from "./conf-change.ts";
export { decodeConfChange, decodeConfChangeV2, encodeConfChange, encodeConfChangeV2 } from "./conf-change-codec.ts";
