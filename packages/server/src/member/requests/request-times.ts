/**
 * Request latency histograms: from proposal to apply on the proposing member, and the apply duration alone on every
 * member. As in etcd, each series is created on its first observation.
 */
import type { Histogram, HistogramOptions, Metrics } from "../../ports/index.ts";
import { v2Methods } from "../../state/v2/index.ts";

/**
 * Latency histograms by request type and success. Every applied request is observed, so `observe` does only one lookup
 * and one update.
 */
export class RequestTimes {
  readonly #create: (request: string, success: string) => Histogram;
  readonly #succeeded = new Map<string, Histogram>();
  readonly #failed = new Map<string, Histogram>();

  /** `create` is called to create each series on its first observation. */
  constructor(create: (request: string, success: string) => Histogram) {
    this.#create = create;
  }

  /** Records the duration of a request, identified by its field name (v3) or method (v2). */
  observe(request: string, isOk: boolean, tookMs: number): void {
    const series = isOk ? this.#succeeded : this.#failed;
    let histogram = series.get(request);
    if (histogram === undefined) {
      histogram = this.#create(request, String(isOk));
      series.set(request, histogram);
    }

    histogram.observe(tookMs / 1000);
  }
}

const methodsOfV2: ReadonlySet<string> = new Set(Object.values(v2Methods));
const doubling = (first: number, count: number) => Array.from({ length: count }, (_, i) => first * 2 ** i);

/** Returns etcd's metric label for a request type: `Put` for the field `put`. */
function typeOf(field: string): string {
  return field.charAt(0).toUpperCase() + field.slice(1);
}

/** Declares the histogram of apply durations by request type. */
export function declareApplyTimes(metrics: Metrics): RequestTimes {
  const family: HistogramOptions = {
    name: "etcd_server_apply_duration_seconds",
    help: "The latency distributions of v2 apply called by backend.",
    buckets: doubling(0.0001, 20),
  };
  return new RequestTimes((request, success) => {
    const labels = methodsOfV2.has(request)
      ? { version: "v2", op: request, success }
      : { version: "v3", op: typeOf(request), success };
    return metrics.histogram({ ...family, labels });
  });
}

/** Declares the histogram of response latency by request type, for proposals and reads. */
export function declareResponseTimes(metrics: Metrics): RequestTimes {
  const family: HistogramOptions = {
    name: "etcd_server_request_duration_seconds",
    help: "Response latency distribution in seconds for each type.",
    buckets: doubling(0.001, 14),
    isFine: true,
  };
  return new RequestTimes((request, success) =>
    metrics.histogram({ ...family, labels: { type: typeOf(request), success } }),
  );
}
