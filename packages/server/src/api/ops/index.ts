export { createOpsMember } from "./create-ops-member.ts";
export type { GrpcMethodMetrics, GrpcType } from "./grpc-metrics.ts";
export { createGrpcMethodMetrics } from "./grpc-metrics.ts";
export type { OpsOptions } from "./ops-routes.ts";
export { createMetricsRoutes, createOpsRoutes } from "./ops-routes.ts";
export { createMetricsPage } from "./pages.ts";
export { createProfiles } from "./profiles.ts";
export { createClusterVersionGauge, declareVersionMetrics } from "./version-metrics.ts";
