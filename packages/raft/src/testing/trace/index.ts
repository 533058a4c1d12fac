// The interpreter of trace files.
export { diffOf, replayTrace } from "./replay.ts";
