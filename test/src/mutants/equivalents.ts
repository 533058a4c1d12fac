/** The mutants that no test can catch, by ID, each with the reason. The README defines what counts as equivalent. */
export const equivalents: Readonly<Record<string, string>> = {
  // packages/raft
  "895e849384": "fittingEnd: without the shortcut, the loop finds that everything fits an infinite limit",
  "9b8ca0022d": "continueLeading: without a transfer, the statement sets the transferee to what it is already",
  "9e9c39f486": "tickWitness: a follower has no votes, so seekCastingVote returns at once",

  // packages/server
  "8de1f46b8d": "ForwardLedger.accept: the loop on the next line takes the expected number out of the set again",
  bd1f71507b: "RecordEncoder.clear: it only decides whether an empty buffer is kept or allocated again",
};
