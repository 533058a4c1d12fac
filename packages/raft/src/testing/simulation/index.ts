// A Raft simulation: runs random schedules of faults and requests on a group of nodes, and checks Raft's safety
// properties.
export type { Mutation } from "./simulated-disk.ts";
export { Simulation } from "./simulation.ts";
