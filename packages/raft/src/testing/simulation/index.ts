// A Raft simulation: runs random schedules of faults and requests on a group of nodes, and checks Raft's safety
// properties.
export { SafetyChecker, SafetyViolation } from "./safety-checker.ts";
export { type Mutation, SimulatedDisk } from "./simulated-disk.ts";
export { Simulation, type SimulationOptions, type SimulationResult } from "./simulation.ts";
