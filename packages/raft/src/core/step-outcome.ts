// The outcome of processing a message addressed to this node.

/** "ok" when the message was handled, "dropped" for a proposal that the proposer must retry. */
export type StepOutcome = "ok" | "dropped";
