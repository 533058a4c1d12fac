/**
 * The `grpc_server_*` metrics, as Go etcd exports them per method: calls started, calls handled by status code, and
 * messages received and sent. `--metrics extensive` adds a latency histogram. Every series starts at zero, so that
 * Prometheus' `rate()` also detects the first error.
 */
import { grpcCodeNames } from "@etcd-ts/proto";
import type { Counter, Metrics } from "../../ports/index.ts";

/** The kind of a method, as a value of the label `grpc_type`. */
export type GrpcType = "unary" | "client_stream" | "server_stream" | "bidi_stream";

/** The counters of one method. The caller retains them, so that counting needs no lookup. */
export interface GrpcMethodMetrics {
  readonly started: Counter;
  readonly received: Counter;
  readonly sent: Counter;
  /** Records that a call ended with the gRPC status `code` after `durationSeconds`. */
  handled(code: number, durationSeconds: number): void;
}

/** Prometheus' default buckets, which Go's library uses. */
const secondsBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** Registers the metrics of one gRPC method. `service` is the full name, such as `etcdserverpb.KV`. */
export function createGrpcMethodMetrics(
  metrics: Metrics,
  options: { service: string; method: string; type: GrpcType; extensive: boolean },
): GrpcMethodMetrics {
  const labels = { grpc_type: options.type, grpc_service: options.service, grpc_method: options.method };
  const counter = (name: string, help: string) => metrics.counter({ name: `grpc_server_${name}_total`, help, labels });
  const handled = grpcCodeNames.map((grpc_code) =>
    metrics.counter({
      name: "grpc_server_handled_total",
      help: "Total number of RPCs completed on the server, regardless of success or failure.",
      labels: { ...labels, grpc_code },
    }),
  );
  const seconds = options.extensive
    ? metrics.histogram({
        name: "grpc_server_handling_seconds",
        help: "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.",
        labels,
        buckets: secondsBuckets,
      })
    : undefined;
  return {
    started: counter("started", "Total number of RPCs started on the server."),
    received: counter("msg_received", "Total number of RPC stream messages received on the server."),
    sent: counter("msg_sent", "Total number of gRPC stream messages sent by the server."),
    handled(code, durationSeconds) {
      (handled[code] ?? handled[2]!).inc();
      seconds?.observe(durationSeconds);
    },
  };
}
