// The outcome of processing a message addressed to this node.

/** "ok" when the message was handled, "dropped" for a proposal that the proposer has to make again. */
export type StepOutcome = "ok" | "dropped";
