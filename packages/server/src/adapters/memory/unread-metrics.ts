/** No-op metrics for a member without a metrics endpoint. Nothing is stored, so declaring a thousand series is free. */
import { unreadMetrics as discarded, type Metrics, type MetricsReader } from "../../ports/index.ts";

/** A `Metrics` implementation that discards all values. */
export const unreadMetrics: Metrics & MetricsReader & { readonly contentType: string; text(): Promise<string> } = {
  ...discarded,
  contentType: "text/plain; version=0.0.4; charset=utf-8",
  text: () => Promise.resolve(""),
  seriesOf: () => [],
};
