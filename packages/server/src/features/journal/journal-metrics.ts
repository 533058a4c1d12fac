/** Declares the `etcd_journal_*` metrics of a journal server. */

import { doubling } from "../../lib/doubling.ts";
import type { Metrics } from "../../ports/index.ts";
import { declareWalMetrics } from "../../storage/wal/index.ts";
import type { JournalHead } from "./database.ts";

/** The counters and histograms that the journal's components update. */
export type JournalMetrics = ReturnType<typeof declareJournalMetrics>;

/** Declares the counters and histograms of a journal server. */
export function declareJournalMetrics(metrics: Metrics) {
  // There is no WAL, but monitoring that was written for etcd expects its series. They stay at zero.
  declareWalMetrics(metrics);
  const counter = (name: string, help: string) => metrics.counter({ name: `etcd_journal_${name}`, help });
  return {
    appendSeconds: metrics.histogram({
      name: "etcd_journal_append_duration_seconds",
      help: "The latency of appending a batch to the journal, including retries.",
      buckets: doubling(0.00025, 16),
    }),
    appendedBytes: counter("appended_bytes_total", "The size of the batches that this server has appended."),
    reads: counter("reads_total", "The number of times that this server has read the head of the journal."),
    readBytes: counter("read_bytes_total", "The size of the batches that this server has read from the journal."),
    failures: counter("failures_total", "The number of database operations that failed or timed out."),
    checkpointsWritten: counter("checkpoints_written_total", "The number of checkpoints that this server has written."),
    checkpointsLoaded: counter("checkpoints_loaded_total", "The number of checkpoints that this server has loaded."),
  };
}

/** Declares the gauges that are read at scrape time. */
export function declareJournalGauges(
  metrics: Metrics,
  read: { head(): JournalHead; serverCount(): number; isWritable(): boolean },
): void {
  const gauge = (name: string, help: string, value: () => number) =>
    metrics.gaugeOf({ name: `etcd_journal_${name}`, help }, value);
  gauge("writable", "Whether this server has recently committed to the journal.", () => Number(read.isWritable()));
  gauge("servers", "The number of live servers.", read.serverCount);
  gauge("checkpoint_index", "The log index of the newest checkpoint.", () => read.head().checkpoint?.index ?? 0);
  gauge("checkpoint_bytes", "The size of the newest checkpoint.", () => read.head().checkpoint?.sizeBytes ?? 0);
  gauge("trimmed_index", "The log index up to which the journal is trimmed.", () => read.head().trimmedIndex);
}
