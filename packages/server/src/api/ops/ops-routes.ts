/** The operator endpoints, assembled for a client listener and for `--listen-metrics-urls`. */
import type { HttpRoute, Logger, Metrics, Profiler } from "../../ports/index.ts";
import { plainError, type RedirectForm, redirectOf } from "../http/index.ts";
import { createHealth } from "./health.ts";
import { createHealthChecks } from "./health-checks.ts";
import type { OpsMember } from "./ops-member.ts";
import { createDebugVars, createLogLevel, createMetricsPage, createVersion, type MetricsText } from "./pages.ts";
import { createProfiles } from "./profiles.ts";

/**
 * Options of the operational HTTP routes: the member and process that they describe, and the etcd release whose format
 * they use.
 */
export interface OpsOptions {
  readonly member: OpsMember;
  readonly serverVersion: string;
  /** The release whose pages and formats to emulate. */
  readonly compat: "3.4" | "3.7";
  readonly metrics: Metrics;
  readonly metricsText: MetricsText;
  readonly log: Logger;
  /** Collects the profiles of `/debug/pprof/`; absent if profiling is off. */
  readonly profiler?: Profiler | undefined;
  /** False if the JSON gateway is disabled, so that its paths get the server's 404. */
  readonly hasGateway?: boolean;
}

/** Returns the routes of `--listen-metrics-urls`: metrics and health, nothing else. */
export function createMetricsRoutes(options: OpsOptions): HttpRoute[] {
  const checks = options.compat === "3.4" ? [] : [createHealthChecks(options)];
  return [createMetricsPage({ metrics: options.metrics, text: options.metricsText }), createHealth(options), ...checks];
}

/** Returns the routes that a client listener serves in addition to the API. */
export function createOpsRoutes(options: OpsOptions): HttpRoute[] {
  const { profiler } = options;
  const old = options.compat === "3.4" ? [createLogLevel(options.member)] : [];
  return [
    ...createMetricsRoutes(options),
    createVersion(options),
    createDebugVars(options.member),
    ...(options.hasGateway === false ? [] : [createGatewayRoot(redirectOf(options.compat))]),
    ...(profiler === undefined ? [] : [createProfiles(profiler)]),
    ...old,
  ];
}

/**
 * Redirects `/v3` to `/v3/`. An unknown path below `/v3/` or `/v3beta/` gets the gateway's 404, whose body differs from
 * the server's.
 */
function createGatewayRoot(redirect: RedirectForm): HttpRoute {
  return ({ path, query, method }) => {
    if (path === "/v3") return redirect(query === "" ? "/v3/" : `/v3/?${query}`, method);
    if (path.startsWith("/v3/") || path.startsWith("/v3beta/")) return plainError(404, "Not Found");
    return undefined;
  };
}
