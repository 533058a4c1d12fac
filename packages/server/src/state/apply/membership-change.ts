/**
 * Decodes and applies the membership change in a Raft entry. The node ID and change type are Raft fields. The member's
 * details (name, URLs, learner flag) are in the entry's context, in etcd's format.
 */
import {
  asConfChangeV2,
  type ConfChange,
  ConfChangeType,
  type ConfChangeV2,
  decodeConfChange,
  decodeConfChangeV2,
  type Entry,
  EntryType,
  isWitnessChange,
} from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import {
  decodeConfigChangeContext,
  decodeGenerationChange,
  decodeOldWitnessChange,
  decodeRemovalCause,
  decodeWitnessChange,
  type Generation,
  type Membership,
  type MembershipChange,
  type MembershipRefusal,
  type OldWitnessChange,
  type WitnessChange,
} from "../membership/index.ts";

/**
 * A decoded configuration change, in the forms that the Raft core and the membership need. `change` is undefined for a
 * ConfChangeV2, which only ends a joint configuration, and for a change of a witness or the generation.
 */
export interface CommittedChange {
  readonly raft: ConfChangeV2;
  /** The proposer's request ID; 0n if the entry has none. */
  readonly id: bigint;
  readonly change: MembershipChange | undefined;
  /**
   * A change of the witness, the index of its entry, and whether a forced recovery appended it. Only such an entry has
   * no request ID.
   */
  readonly witness?: { readonly change: WitnessChange; readonly index: number; readonly isForced: boolean };
  /** The new cluster generation, if the entry begins one. */
  readonly generation?: Generation | undefined;
  /** A change of the witnesses that quorum recoveries have fenced. */
  readonly oldWitness?: OldWitnessChange | undefined;
  /** Whether this is a bootstrap entry of a cluster that stores no members in the v2 tree, as before etcd 2.0. */
  readonly legacy: boolean;
}

/** Decodes the entry. Throws if its context is malformed, because continuing could make the members diverge. */
export function decodeCommittedChange(entry: Entry): CommittedChange {
  if (entry.type === EntryType.confChangeV2) {
    const raft = decodeConfChangeV2(entry.data);
    assert(raft !== undefined, () => `entry ${entry.index} is no membership change`);
    return { raft, id: 0n, change: undefined, legacy: false };
  }

  const change = decodeConfChange(entry.data);
  assert(change !== undefined, () => `entry ${entry.index} is no membership change`);

  const common = { raft: asConfChangeV2(change), id: change.id };
  if (!isWitnessChange(change)) return { ...common, ...meaningOf(change) };

  const generation = decodeGenerationChange(change);
  const oldWitness = decodeOldWitnessChange(change.context);
  if (generation !== undefined || oldWitness !== undefined)
    return { ...common, change: undefined, generation, oldWitness, legacy: false };

  const witness = decodeWitnessChange(change.context);
  if (witness === undefined) return { ...common, ...meaningOf(change) };

  const isForced = change.id === 0n;
  return { ...common, change: undefined, witness: { change: witness, index: entry.index, isForced }, legacy: false };
}

function meaningOf({ type, nodeId, context }: ConfChange): { change: MembershipChange; legacy: boolean } {
  if (type === ConfChangeType.removeNode) {
    const cause = decodeRemovalCause(context);
    return { change: { type: "remove", id: nodeId, ...(cause && { cause }) }, legacy: false };
  }

  const decoded = decodeConfigChangeContext(context, nodeId);
  if (!decoded.ok) throw new Error(`membership change of ${nodeId.toString(16)}: ${decoded.error}`);

  const { member, isPromote, legacy, maxLearners } = decoded.value;
  const update: MembershipChange = { type: "update", id: nodeId, peerUrls: member.peerUrls };
  if (type === ConfChangeType.updateNode) return { change: update, legacy };
  return { change: isPromote ? { type: "promote", id: nodeId } : { type: "add", member, maxLearners }, legacy };
}

/** Applies a change to the membership. If it is no longer valid, changes nothing and returns the reason. */
export function changeMembership(
  membership: Membership,
  { change, witness, generation, oldWitness }: CommittedChange,
): MembershipRefusal | undefined {
  if (generation !== undefined) membership.applyGeneration(generation);
  if (oldWitness !== undefined) membership.applyOldWitness(oldWitness);
  if (witness !== undefined) membership.applyWitness(witness.change, witness.index, witness);
  if (change === undefined) return undefined;

  const refusal = membership.validate(change);
  if (refusal === undefined) membership.apply(change);
  return refusal;
}

/** Returns the membership that these entries would lead to. The given one is not changed. */
export function membershipAfter(membership: Membership, entries: readonly Entry[]): Membership {
  const changes = entries.filter(({ type }) => type !== EntryType.normal);
  if (changes.length === 0) return membership;

  const copy = membership.copy();
  for (const entry of changes) changeMembership(copy, decodeCommittedChange(entry));
  return copy;
}
