/** Declares the watch metrics, with the same names as in etcd. */
import type { Counter, Histogram, Metrics } from "../../../ports/index.ts";

/** Functions that the watch metrics call at scrape time, to read counts that the hub already maintains. */
export interface WatchFigures {
  watchers(): number;
  streams(): number;
  /** Returns the number of lagging watchers, which must catch up from the history. */
  slowWatchers(): number;
  pendingEvents(): number;
}

/** The counters and timings that watch streams update directly. */
export interface WatchMetrics {
  readonly sentEvents: Counter;
  /** The time to send all events that are queued for a stream. */
  readonly sendSeconds: Histogram;
  /** `sendSeconds` divided by the number of events sent. */
  readonly sendSecondsPerEvent: Histogram;
  /** The time that it takes to send a response without events, such as "created" or "canceled". */
  readonly controlSeconds: Histogram;
  /** The time to send periodic progress notifications to the watchers of a stream. */
  readonly progressSeconds: Histogram;
}

const sendBuckets = Array.from({ length: 14 }, (_, i) => 0.001 * 2 ** i);

/** Declares the hub's metrics, and returns those that its streams update. */
export function declareWatchMetrics(metrics: Metrics, figures: WatchFigures): WatchMetrics {
  const gauge = (name: string, help: string, read: () => number): void =>
    metrics.gaugeOf({ name: `etcd_debugging_mvcc_${name}`, help }, read);
  gauge("watcher_total", "Total number of watchers.", () => figures.watchers());
  gauge("watch_stream_total", "Total number of watch streams.", () => figures.streams());
  gauge("slow_watcher_total", "Total number of unsynced slow watchers.", () => figures.slowWatchers());
  gauge("pending_events_total", "Total number of pending events to be sent.", () => figures.pendingEvents());
  const seconds = (name: string, help: string): Histogram =>
    metrics.histogram({ name: `etcd_debugging_server_watch_send_loop_${name}_seconds`, help, buckets: sendBuckets });
  return {
    sentEvents: metrics.counter({
      name: "etcd_debugging_mvcc_events_total",
      help: "Total number of events sent by this member.",
    }),
    sendSeconds: seconds(
      "watch_stream_duration",
      "The total duration in seconds of running through the send loop watch stream response all events.",
    ),
    sendSecondsPerEvent: seconds(
      "watch_stream_duration_per_event",
      "The average duration in seconds of running through the send loop watch stream response, per event.",
    ),
    controlSeconds: seconds(
      "control_stream_duration",
      "The total duration in seconds of running through the send loop control stream response.",
    ),
    progressSeconds: seconds(
      "progress_duration",
      "The total duration in seconds of running through the progress loop control stream response.",
    ),
  };
}
