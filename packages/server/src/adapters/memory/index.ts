export { LeapingClock } from "./leaping-clock.ts";
export { MemoryNetwork } from "./memory-network.ts";
export { RamBackend } from "./ram-backend.ts";
export { RamDisk } from "./ram-disk.ts";
export { unreadMetrics } from "./unread-metrics.ts";
