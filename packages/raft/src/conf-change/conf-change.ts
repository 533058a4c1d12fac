// Membership changes as they are stored in log entries. Version 1 (`ConfChange`) changes one node. Version 2
// (`ConfChangeV2`) changes any number of nodes at once, and says how joint consensus is used. A version 1 change is
// equivalent to a version 2 change of one node. The fields have the same meanings and numbers as in raftpb.

/** Kinds of changes to one node; the numbers are raftpb's. */
export const ConfChangeType = { addNode: 0, removeNode: 1, updateNode: 2, addLearnerNode: 3 } as const;
/** One of the values of `ConfChangeType`. */
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType];

/**
 * Whether a change uses a joint configuration, and whether Raft or the application leaves it. The values match raftpb.
 */
export const ConfChangeTransition = { auto: 0, jointImplicit: 1, jointExplicit: 2 } as const;
/** One of the values of `ConfChangeTransition`. */
export type ConfChangeTransition = (typeof ConfChangeTransition)[keyof typeof ConfChangeTransition];

/** The part of a membership change that concerns one node. It is ignored if `nodeId` is 0n. */
export interface ConfChangeSingle {
  type: ConfChangeType;
  nodeId: bigint;
}

/**
 * A membership change in the version 1 format, which affects one node. `id` and `context` are opaque application data.
 */
export interface ConfChange extends ConfChangeSingle {
  id: bigint;
  context: Uint8Array;
}

/**
 * A membership change in the version 2 format, which can affect several nodes. With no changes and the automatic
 * transition, it leaves a joint configuration.
 */
export interface ConfChangeV2 {
  transition: ConfChangeTransition;
  changes: ConfChangeSingle[];
  context: Uint8Array;
}

/** Returns whether a membership change is a `ConfChangeV2`. */
export function isConfChangeV2(change: ConfChange | ConfChangeV2): change is ConfChangeV2 {
  return "changes" in change;
}

/**
 * Returns whether a change concerns the witness. Such a change is an update of node 0, with details in the opaque
 * `context`.
 */
export function isWitnessChange({ type, nodeId }: ConfChangeSingle): boolean {
  return type === ConfChangeType.updateNode && nodeId === 0n;
}

/** Converts a membership change to the equivalent `ConfChangeV2`. */
export function asConfChangeV2(change: ConfChange | ConfChangeV2): ConfChangeV2 {
  if (isConfChangeV2(change)) return change;
  const { type, nodeId, context } = change;
  return { transition: ConfChangeTransition.auto, changes: [{ type, nodeId }], context };
}

/** How a membership change takes effect: directly, or by entering or leaving a joint configuration. */
export type ConfChangeKind = "simple" | "enter-joint-and-leave" | "enter-joint" | "leave-joint";

/** Returns how a change takes effect. A change to several nodes at once always uses a joint configuration. */
export function confChangeKind({ transition, changes }: ConfChangeV2): ConfChangeKind {
  if (transition === ConfChangeTransition.jointExplicit) return "enter-joint";
  if (transition === ConfChangeTransition.jointImplicit) return "enter-joint-and-leave";
  if (changes.length === 0) return "leave-joint";
  return changes.length > 1 ? "enter-joint-and-leave" : "simple";
}

/** Returns whether a change does nothing but remove the only voter. Raft cannot apply such a change. */
export function removesLastVoter(
  { changes }: ConfChangeV2,
  { voters }: { readonly voters: readonly bigint[] },
): boolean {
  if (voters.length !== 1 || changes.length !== 1) return false;
  return changes[0]!.type === ConfChangeType.removeNode && changes[0]!.nodeId === voters[0];
}
