/** Checks that a member still leads, for decisions that only the current leader may make. */
import type { MemberCore } from "../member-core.ts";

type Barrier = "linearizableRead" | "confirmQuorum";

/**
 * Returns whether a quorum confirms this member as the leader of its present term. The term matters, because a leader in between
 * would confirm the read too. After the default barrier, the member has also applied all that was committed.
 */
export async function confirmLeadership(
  member: Pick<MemberCore, "isLeader" | "term" | Barrier>,
  barrier: Barrier = "linearizableRead",
): Promise<boolean> {
  const { isLeader, term } = member;
  if (!isLeader) return false;

  const error = await new Promise((resolve) => member[barrier](resolve));
  return error === undefined && member.isLeader && member.term === term;
}
