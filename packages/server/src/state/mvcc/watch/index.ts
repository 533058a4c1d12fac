export type { WatchSink } from "./outbox.ts";
export type { WatchHubOptions } from "./watch-hub.ts";
export { WatchHub } from "./watch-hub.ts";
export type { WatchAccess, WatchRequest, WatchStream } from "./watch-stream.ts";
