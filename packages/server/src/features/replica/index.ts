export type { ReplicaSource } from "./archive-follower.ts";
export { installCheckpoint } from "./install-checkpoint.ts";
export { Replica } from "./replica.ts";
export { ReplicaMachine, replicaExtension } from "./replica-machine.ts";
