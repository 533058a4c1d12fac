/** No-op metrics for a member without a metrics endpoint. Nothing is stored, so declaring a thousand series is free. */
import type { Counter, Gauge, Histogram, Metrics, MetricsReader } from "../../ports/index.ts";

const nothing: Counter & Gauge & Histogram = { inc() {}, dec() {}, set() {}, observe() {} };

/** A `Metrics` implementation that discards all values. */
export const unreadMetrics: Metrics & MetricsReader & { readonly contentType: string; text(): Promise<string> } = {
  contentType: "text/plain; version=0.0.4; charset=utf-8",
  text: () => Promise.resolve(""),
  counter: () => nothing,
  gauge: () => nothing,
  histogram: () => nothing,
  gaugeOf() {},
  counterOf() {},
  declareLater() {},
  seriesOf: () => [],
};
