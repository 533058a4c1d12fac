// Go's text form of durations, shared by the server and etcdctl.
export { formatGoDuration, type ParsedDuration, readGoDuration } from "./go-duration.ts";
