/** Identifies corrupt members by majority: those whose hash differs from that of most members. */

/** A member's ID and the hash of its data. */
export interface Vote {
  readonly id: bigint;
  readonly hash: number;
}

/**
 * Returns the members whose hash differs from the majority's. `memberCount` includes members that reported no hash.
 * Returns undefined if no hash has a majority, so that the corrupt members cannot be identified.
 */
export function findOutvoted(votes: readonly Vote[], memberCount: number): readonly bigint[] | undefined {
  const counts = new Map<number, number>();
  for (const { hash } of votes) counts.set(hash, (counts.get(hash) ?? 0) + 1);
  const winner = [...counts].find(([, count]) => count > memberCount / 2)?.[0];
  return winner === undefined ? undefined : votes.filter(({ hash }) => hash !== winner).map(({ id }) => id);
}
