// The Raft state machine of one node. Read raft.ts (the state), then step.ts (the entry point), then each role.
export { newEntry } from "./append-own-entries.ts";
export { createRaft } from "./create.ts";
export { hup, timeoutCampaign } from "./election.ts";
export { takeSnapshotStatus, takeUnreachable } from "./leader.ts";
export { applyConfChange } from "./membership.ts";
export { type ProposeResult, proposeOnLeader } from "./proposals.ts";
export { Raft } from "./raft.ts";
export { limitCommit, resumeAppends } from "./replication.ts";
export { becomeFollower } from "./roles.ts";
export { step } from "./step.ts";
export type { StepOutcome } from "./step-outcome.ts";
export { tick } from "./tick.ts";
export { setWitness, takeWitnessResponse } from "./witness.ts";
export { announceDeparture } from "./witness-policy.ts";
export type { WitnessRole } from "./witness-state.ts";
