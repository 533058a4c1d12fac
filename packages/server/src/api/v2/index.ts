export { AccessGate, type GatedRoutes } from "./access-gate.ts";
export { AuthBarrier } from "./auth-barrier.ts";
export { V2AuthGuard } from "./auth-guard.ts";
export { V2AuthStore } from "./auth-store.ts";
export { whenAllowed } from "./authorized-answer.ts";
export { withBusyResponse } from "./busy-response.ts";
export { withoutConditionSlips } from "./condition-slips.ts";
export { createV2Member } from "./create-v2-member.ts";
export { withAdmission } from "./http-admission.ts";
export { asPagesOf23 } from "./pages-of-v2-3.ts";
export { createPeerMembers } from "./peer-pages.ts";
export { propose } from "./propose.ts";
export { RequestMeter } from "./request-meter.ts";
export { formatFollower, timeText, transferStats } from "./stats.ts";
export type { V2Auth } from "./v2-auth.ts";
export { createV2Auth } from "./v2-auth.ts";
export type {
  ClusterMember,
  MembershipOutcome,
  SelfStats,
  V2Member,
} from "./v2-member.ts";
export type { V2Dialect } from "./v2-routes.ts";
export { clientUrls, createV2Routes } from "./v2-routes.ts";
