/** Checks that a member still leads, for decisions that only the current leader may make. */
import type { MemberCore } from "../member-core.ts";

type Barrier = "linearizableRead" | "confirmQuorum";

/**
 * Returns whether a quorum confirms this member as the leader of its present term. The term must not change, since another leader
 * would confirm the read too. With the default `barrier`, the member has then also applied every committed entry.
 */
export async function confirmLeadership(
  { leader, requests }: MemberCore,
  barrier: Barrier = "linearizableRead",
): Promise<boolean> {
  const { isSelf, term } = leader;
  if (!isSelf) return false;

  const error = await new Promise((resolve) => requests[barrier](resolve));
  return error === undefined && leader.isSelf && leader.term === term;
}
