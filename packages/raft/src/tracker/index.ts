// Tracks the replication progress of a node's peers.
export { Inflights } from "./inflights.ts";
export { Progress, ProgressState } from "./progress.ts";
export { ProgressTracker } from "./progress-tracker.ts";
