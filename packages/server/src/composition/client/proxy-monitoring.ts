/** The metrics and profiles of a proxy process, served by the same code as a member's. */
import type { WireObserver } from "@etcd-ts/wire";
import { gzipText, PromMetrics, TlsStatus, V8Profiler } from "../../adapters/index.ts";
import { createMetricsPage, createProfiles } from "../../api/ops/index.ts";
import type { Clock, HttpRoute, Metrics } from "../../ports/index.ts";
import { GrpcServerMetrics } from "./grpc-server-metrics.ts";

/** The metrics and profiling endpoints of a proxy. */
export interface ProxyMonitoring {
  /** The process and gRPC metrics, to which the proxy adds its own. */
  readonly metrics: Metrics;
  /** Exports the expiry of the proxy's certificates among `metrics`. */
  readonly tlsStatus: TlsStatus;
  /** Counts the calls of the proxy's gRPC server. */
  readonly observer: WireObserver;
  /** The route that serves `metrics` at `/proxy/metrics`. */
  readonly metricsPage: HttpRoute;
  /** Serves profiles at `/debug/pprof/`, without authentication. */
  readonly profiles: HttpRoute;
}

/** Creates the metrics and pages of one proxy. */
export function createProxyMonitoring(clock: Clock): ProxyMonitoring {
  const metrics = new PromMetrics({ process: true });
  const text = { contentType: metrics.contentType, text: () => metrics.text(), gzip: gzipText };
  const options = { clock, extensive: false, slowUnaryMs: Number.POSITIVE_INFINITY, onSlowUnary() {} };

  return {
    metrics,
    tlsStatus: new TlsStatus(metrics),
    observer: new GrpcServerMetrics(metrics, options),
    metricsPage: createMetricsPage({ metrics, text, path: "/proxy/metrics" }),
    profiles: createProfiles(new V8Profiler()),
  };
}
