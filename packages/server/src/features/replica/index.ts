export type { ReplicaSource } from "./archive-follower.ts";
export { Replica } from "./replica.ts";
export { ReplicaMachine, replicaExtension } from "./replica-machine.ts";
