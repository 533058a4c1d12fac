/**
 * The checks of `--strict-reconfig-check`, which reject a change that would leave too few started members for a quorum.
 * A member counts as started when it has published its name. A member checks before it proposes a change, not when it
 * applies one.
 */
import type { ReadonlyMember } from "./member-json.ts";

/**
 * Returns whether a voter may be added. A single member may always grow to two, which is how a restored cluster is
 * rebuilt.
 */
export function canAddVoter(members: readonly ReadonlyMember[]): boolean {
  const voters = votersOf(members);
  const started = startedOf(voters);
  const count = voters.length + 1;
  return (started === 1 && count === 2) || started >= quorum(count);
}

/** Returns whether the remaining started voters would still form a quorum after voter `id` is removed. */
export function canRemoveVoter(members: readonly ReadonlyMember[], id: bigint): boolean {
  const left = votersOf(members).filter((member) => member.id !== id);
  return startedOf(left) >= quorum(left.length);
}

/**
 * Returns whether promoting a learner leaves enough started voters for a quorum. The learner counts as started. Whether
 * it is in sync is checked elsewhere.
 */
export function canPromote(members: readonly ReadonlyMember[]): boolean {
  const voters = votersOf(members);
  return startedOf(voters) + 1 >= quorum(voters.length + 1);
}

function votersOf(members: readonly ReadonlyMember[]): readonly ReadonlyMember[] {
  return members.filter((member) => !member.isLearner);
}

function startedOf(members: readonly ReadonlyMember[]): number {
  return members.filter((member) => member.name !== "").length;
}

function quorum(count: number): number {
  return Math.floor(count / 2) + 1;
}
