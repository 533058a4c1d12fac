export type { ClientTraffic } from "./client-traffic.ts";
export { trackTraffic } from "./client-traffic.ts";
export { ConnectionQueue } from "./connection-queue.ts";
export type { Overload } from "./create-overload.ts";
export { createOverload } from "./create-overload.ts";
export { FairScheduler } from "./fair-scheduler.ts";
export { MemoryGuard, memoryPressures } from "./memory-guard.ts";
export { limitPendingWrites, takesUploads } from "./proposal-budget.ts";
export { quotaExtension } from "./quota-extension.ts";
