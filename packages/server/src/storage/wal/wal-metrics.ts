/** The metrics of the WAL and snapshot files, under etcd's names. */
import type { Counter, Histogram, Metrics } from "../../ports/index.ts";

/** The histogram buckets for disk latencies in seconds, as in etcd: powers of two from 1 ms to 8.192 s. */
const durationBuckets = Array.from({ length: 14 }, (_, i) => 0.001 * 2 ** i);

/** The metrics that an open WAL updates. */
export interface WalMetrics {
  readonly fsyncSeconds: Histogram;
  readonly writeSeconds: Histogram;
  readonly writtenBytes: Counter;
}

/** Declares the WAL's metrics and returns them. */
export function declareWalMetrics(metrics: Metrics): WalMetrics {
  return {
    fsyncSeconds: metrics.histogram({
      name: "etcd_disk_wal_fsync_duration_seconds",
      help: "The latency distributions of fsync called by WAL.",
      buckets: durationBuckets,
      isFine: true,
    }),
    writeSeconds: metrics.histogram({
      name: "etcd_disk_wal_write_duration_seconds",
      help: "The latency distributions of write called by WAL.",
      buckets: durationBuckets,
    }),
    // Despite its `_total` suffix, this metric is a gauge, as in etcd.
    writtenBytes: metrics.gauge({
      name: "etcd_disk_wal_write_bytes_total",
      help: "Total number of bytes written in WAL.",
    }),
  };
}

/** The metrics for saving snapshot files. */
export interface SnapshotFileMetrics {
  readonly fsyncSeconds: Histogram;
  readonly marshalSeconds: Histogram;
}

/** Declares the metrics for saving snapshot files and returns them. */
export function declareSnapshotMetrics(metrics: Metrics): SnapshotFileMetrics {
  return {
    fsyncSeconds: metrics.histogram({
      name: "etcd_snap_fsync_duration_seconds",
      help: "The latency distributions of fsync called by snap.",
      buckets: durationBuckets,
    }),
    marshalSeconds: metrics.histogram({
      name: "etcd_debugging_snap_save_marshalling_duration_seconds",
      help: "The marshalling cost distributions of save called by snapshot.",
      buckets: durationBuckets,
    }),
  };
}
