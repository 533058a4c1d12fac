// Quorum arithmetic: computes the commit index and the result of a vote, for a single majority or for a joint
// configuration.
export {
  committedIndex,
  jointCommittedIndex,
  jointVoteResult,
  type Tally,
  VoteResult,
  voteResult,
} from "./majority.ts";
