/**
 * The instrumentation interface: counters, gauges and histograms. Metrics use etcd's Prometheus names and are declared
 * once, where they are used; durations are in seconds. Implementations run on hot paths and must not allocate per call.
 */
import type { DurationCounts } from "../lib/duration-counts.ts";

/** A count that only goes up. */
export interface Counter {
  inc(by?: number): void;
}

/** A value that goes up and down. */
export interface Gauge {
  set(value: number): void;
  inc(by?: number): void;
  dec(by?: number): void;
}

/** A distribution over fixed buckets. */
export interface Histogram {
  /** Records one observation, in the unit of the metric's name (seconds for `_seconds`). */
  observe(value: number): void;
}

/** Name, help and labels of one time series. */
export interface MetricOptions {
  readonly name: string;
  readonly help: string;
  /** Fixed label values of this one time series. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** Creates time series. Repeating a name and labels returns the same series. */
export interface Metrics {
  counter(options: MetricOptions): Counter;
  gauge(options: MetricOptions): Gauge;
  /**
   * Declares a gauge whose value comes from calling `read` at scrape time. Use it for values that the caller already
   * tracks.
   */
  gaugeOf(options: MetricOptions, read: () => number): void;
  /** Declares a counter that is read at scrape time. The result of `read` must never decrease. */
  counterOf(options: MetricOptions, read: () => number): void;
  histogram(options: HistogramOptions): Histogram;
  /**
   * Defers `declare` until the metrics are first read. Use it for series that are never updated but must appear in a
   * scrape.
   */
  declareLater(declare: () => void): void;
}

/** Options of a histogram: its buckets, and whether to keep finer counts for in-process readers. */
export interface HistogramOptions extends MetricOptions {
  readonly buckets: readonly number[];
  /** Whether to also count observations in the finer buckets of `DurationCounts`, which `MetricsReader` exposes. */
  readonly isFine?: boolean;
}

/** One time series, as it is read within the process. */
export interface ReadableSeries {
  readonly labels: Readonly<Record<string, string>>;
  /** Returns the current value, or for a histogram the number of observations. */
  value(): number;
  /** The observation counts in finer buckets. Undefined unless the series is a histogram declared with `isFine`. */
  readonly durations: DurationCounts | undefined;
}

/** Reads metrics in-process, without rendering the Prometheus text format. */
export interface MetricsReader {
  /** Returns the series of this name, in the order in which they were declared: later ones are added at the end. */
  seriesOf(name: string): readonly ReadableSeries[];
}

const unread = { inc() {}, dec() {}, set() {}, observe() {} };
/** No-op metrics for short-lived command line tools. */
export const unreadMetrics: Metrics = {
  counter: () => unread,
  gauge: () => unread,
  gaugeOf() {},
  counterOf() {},
  declareLater() {},
  histogram: () => unread,
};
