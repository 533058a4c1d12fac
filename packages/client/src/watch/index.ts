export { Subscription, type WatchListener } from "./subscription.ts";
export { WatchEvent } from "./watch-event.ts";
export { WatchHub } from "./watch-hub.ts";
export { Watcher, type WatchOptions } from "./watcher.ts";
