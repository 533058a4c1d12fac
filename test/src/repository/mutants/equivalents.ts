/** The mutants that no test can catch, by ID, each with the reason. The README defines what counts as equivalent. */
export const equivalents: Readonly<Record<string, string>> = {
  // packages/raft
  "895e849384": "fittingEnd: without the shortcut, the loop finds that everything fits an infinite limit",
  "9b8ca0022d": "continueLeading: without a transfer, the statement sets the transferee to what it is already",
  "9e9c39f486": "tickWitness: a follower has no votes, so seekCastingVote returns at once",
  "1ea44a7959": "scratch: committedIndex writes each element before it reads it",
  b8bdae200b: "hasReady: a vote changes only together with the term, or with a response that is waiting to be sent",

  // packages/server
  "0ddf98e677": "ChangeCommits.appended: without the shortcut, it replaces an empty list with an empty one",
  "53df456987": "ProposalBatcher.release: without parked proposals, there is nothing to pass on",
  "93926a3afe": "MemberCluster.#known: start replaces the list before anything reads it",
  "8de1f46b8d": "ForwardLedger.accept: the loop on the next line takes the expected number out of the set again",
  bd1f71507b: "RecordEncoder.clear: it only decides whether an empty buffer is kept or allocated again",
};
