/** Checks that a member still leads, for decisions that only the current leader may make. */
import type { MemberCore } from "../member-core.ts";

type Barrier = "linearizableRead" | "confirmQuorum";

/**
 * Returns whether a quorum confirms this member as the leader of its current term. The term must stay the same, because
 * the read barrier would also succeed under another leader. With the default `barrier`, a true result also means that
 * the member has applied every committed entry.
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
