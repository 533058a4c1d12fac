// Random schedules of faults and requests for a group of nodes, and the safety properties that must hold.
export { SafetyChecker, SafetyViolation } from "./safety-checker.ts";
export { type Mutation, SimulatedDisk } from "./simulated-disk.ts";
export { Simulation, type SimulationOptions, type SimulationResult } from "./simulation.ts";
