export { recordFirstClusterConfig } from "./cluster-config.ts";
export type { LegacyDialect } from "./legacy-dialect.ts";
export { legacyTraits } from "./legacy-dialect.ts";
export { createLegacyPeerHandler } from "./legacy-peer-routes.ts";
export type { LegacyRoute } from "./legacy-routes.ts";
export { createLegacyHandler } from "./legacy-routes.ts";
export { MachineMonitor } from "./machine-monitor.ts";
export { createModules } from "./modules.ts";
export { createStandbyHandler } from "./standby-handler.ts";
