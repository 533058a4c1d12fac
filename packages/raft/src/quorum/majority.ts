// Majority arithmetic over one set of voters (Raft paper, sections 5.2 and 5.3), and over two: while membership changes
// from one set to another, a decision needs a majority of both (Raft thesis, section 4.3). Voters appear only as the
// numbers they acknowledged or the votes they cast, so that these functions know nothing of ids. An empty set agrees
// with everything, which lets a joint quorum with one empty half behave like the other half.

/** The outcome of an election as far as it is known. */
export const VoteResult = { pending: "pending", lost: "lost", won: "won" } as const;
/** One of the values of `VoteResult`. */
export type VoteResult = (typeof VoteResult)[keyof typeof VoteResult];

/**
 * The buffer in which `committedIndex` sorts. All calls can share it, because they never overlap and memberships are
 * small.
 */
const scratch: number[] = [];

/**
 * Returns the highest index that a majority has reached, given one acknowledged index per voter; infinity without
 * voters.
 */
export function committedIndex(acked: readonly number[]): number {
  const count = acked.length;
  if (count === 0) return Number.POSITIVE_INFINITY;
  if (count === 1) return acked[0]!;
  for (let i = 0; i < count; i++) insertDescending(acked[i]!, i);
  return scratch[count >> 1]!;
}

/** Inserts a value into the first `count` elements of `scratch`, keeping them in descending order. */
function insertDescending(value: number, count: number): void {
  let at = count;
  while (at > 0 && scratch[at - 1]! < value) {
    scratch[at] = scratch[at - 1]!;
    at--;
  }
  scratch[at] = value;
}

/** The number of voters in a set, and how many of them have granted and rejected a vote. The rest have not voted. */
export interface Tally {
  voters: number;
  granted: number;
  rejected: number;
}

/** Returns whether a majority has granted its vote, still can, or no longer can. */
export function voteResult({ voters, granted, rejected }: Tally): VoteResult {
  if (voters === 0) return VoteResult.won;
  const majority = (voters >> 1) + 1;
  if (granted >= majority) return VoteResult.won;
  return voters - rejected >= majority ? VoteResult.pending : VoteResult.lost;
}

/** Returns the highest index that both majorities have reached. */
export function jointCommittedIndex(incoming: readonly number[], outgoing: readonly number[]): number {
  return Math.min(committedIndex(incoming), committedIndex(outgoing));
}

/** Combines the outcomes of both majorities: the election is lost if either is lost, and won only if both are won. */
export function jointVoteResult(incoming: VoteResult, outgoing: VoteResult): VoteResult {
  if (incoming === outgoing) return incoming;
  if (incoming === VoteResult.lost || outgoing === VoteResult.lost) return VoteResult.lost;
  return VoteResult.pending;
}
