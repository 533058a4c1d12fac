/** Proposes the changes of the old witnesses that no operator has asked for. */
import { assert } from "../../lib/assert.ts";
import type { Member } from "../../member/index.ts";
import type { OldWitnessChange } from "../../state/membership/index.ts";
import { isMajorityConnected } from "./witness-peers.ts";

/**
 * Proposes a change of the old witnesses, unless the cluster depends on its current witness. Resolves with whether it
 * was applied.
 */
export async function changeUnlessDegraded(member: Member, change: OldWitnessChange): Promise<boolean> {
  const link = member.cluster.witness;
  assert(link !== undefined, "only a cluster with Raft has old witnesses");

  // The entry needs a majority, so it would block every write of such a cluster.
  const seesMajority = member.isLeader ? link.role === "released" : !member.isLearner && isMajorityConnected(member);
  const hasMajority = link.epoch === 0 || seesMajority;
  return hasMajority && (await link.changeOld(change)) === undefined;
}
