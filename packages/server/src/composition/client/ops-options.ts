/**
 * Options of the operational endpoints for each emulated release. A listener reports the version and formats of its own
 * release, regardless of what other listeners emulate. Metrics are shared by the whole process.
 */
import { gzipText, processVars, V8Profiler } from "../../adapters/index.ts";
import { createClusterVersionGauge, createOpsMember, type OpsOptions } from "../../api/ops/index.ts";
import { type Dialect, reportedVersions } from "../../config/index.ts";
import type { FullMember } from "../../features/index.ts";
import type { Logger, LogLevel, Metrics, MetricsReader } from "../../ports/index.ts";

/** A logger whose level can be changed at run time. */
export interface AdjustableLogger extends Logger {
  setLevel(level: LogLevel): void;
}

/** Metrics that can be read in process and exported in the Prometheus text format. */
export interface ReadableMetrics extends Metrics, MetricsReader {
  readonly contentType: string;
  text(): Promise<string>;
}

/** Dependencies and settings of the operational endpoints. */
export interface OpsParts {
  readonly metrics: ReadableMetrics;
  readonly log: AdjustableLogger;
  /** Whether to serve profiles at `/debug/pprof`. */
  readonly enablePprof: boolean;
  readonly auditFailure?: OpsOptions["member"]["auditFailure"];
}

/** Returns a function that builds the `OpsOptions` for the release that a listener emulates. */
export function createOpsOptions(
  { metrics, log, enablePprof, auditFailure }: OpsParts,
  member: FullMember,
): (dialect: Dialect) => OpsOptions {
  const { membership } = member;
  const view = createOpsMember(member, { vars: processVars, setLogLevel: (level) => log.setLevel(level) });
  const setVersion = createClusterVersionGauge(metrics);
  const metricsText: OpsOptions["metricsText"] = {
    contentType: metrics.contentType,
    gzip: gzipText,
    text: () => {
      // Any log entry can change the cluster version, so read it on each scrape. The metric is omitted until the
      // cluster has a version.
      if (membership.clusterVersion !== undefined) setVersion(membership.clusterVersion);
      return metrics.text();
    },
  };
  const profiler = enablePprof ? new V8Profiler() : undefined;
  if (enablePprof) log.info("pprof is enabled", { path: "/debug/pprof" });
  return (dialect) => {
    const serverVersion = reportedVersions[dialect];
    const clusterVersion = () => {
      const version = membership.clusterVersion;
      // When emulating 2.3, report that release as the cluster version, once a cluster version is set.
      return dialect === "2.3" && version !== undefined ? serverVersion.replace(/\.\d+$/, ".0") : version;
    };
    const compat = dialect === "3.7" ? "3.7" : "3.4";
    return {
      member: { ...view, clusterVersion, auditFailure, witness: member.witness },
      serverVersion,
      compat,
      metrics,
      metricsText,
      log,
      profiler,
    };
  };
}
