// The text formats of Go's standard library, shared by the server and etcdctl.
export { cleanUrlPath } from "./clean-url-path.ts";
export { formatGoDuration, type ParsedDuration, readGoDuration } from "./go-duration.ts";
export { quoteJson } from "./quote-json.ts";
export { clampInteger, type IntegerKind, readGoBoolean, readGoInteger } from "./strconv.ts";
