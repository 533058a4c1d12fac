export { LeapingClock } from "./leaping-clock.ts";
export { MemoryNetwork, type NetworkFaults } from "../../ports/simulated-network.ts";
export { RamBackend, RamContent } from "./ram-backend.ts";
export { RamDisk } from "./ram-disk.ts";
export { unreadMetrics } from "./unread-metrics.ts";
