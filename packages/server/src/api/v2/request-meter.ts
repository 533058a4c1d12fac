/**
 * Counts and times v2 key requests by method, as etcd 2 and 3 do. A request is counted only after it is parsed and
 * authorized, and watches are excluded.
 */
import type { Request } from "@etcd-ts/proto";
import { doubling } from "../../lib/doubling.ts";
import type { Clock, Counter, Histogram, Metrics } from "../../ports/index.ts";

/** The registry of metrics, and a clock to time requests. */
export interface RequestMeterParts {
  readonly metrics: Pick<Metrics, "counter" | "histogram">;
  readonly clock: Pick<Clock, "nowMs">;
}

/** The metric series of one HTTP method, each declared on first use. */
interface MethodSeries {
  readonly received: Counter;
  seconds?: Histogram;
  /** Counters of failures by HTTP status. */
  readonly failed: Map<number, Counter>;
}

/** A callback that records the end of a request in the metrics, given the HTTP status of the response. */
export type EndRequest = (status: number) => void;

const bucketCount = 13;
const buckets = doubling(0.0005, bucketCount);
const helps = {
  received: "Counter of requests received into the system (successfully parsed and authd).",
  failed: "Counter of handle failures of requests (non-watches), by method (GET/PUT etc.) and code (400, 500 etc.).",
  seconds:
    "Bucketed histogram of processing time (s) of successfully handled requests (non-watches), " +
    "by method (GET/PUT etc.).",
};

/** Counts the requests of all listeners of a member. A series is created by its first request. */
export class RequestMeter {
  readonly #parts: RequestMeterParts;
  readonly #methods = new Map<string, MethodSeries>();

  constructor(parts: RequestMeterParts) {
    this.#parts = parts;
  }

  /** Counts a request as received, and returns the callback that records its duration or failure. */
  begin({ method, quorum }: Pick<Request, "method" | "quorum">): EndRequest {
    const name = quorum && method === "GET" ? "QGET" : method;
    const series = this.#series(name);
    series.received.inc();

    const { clock, metrics } = this.#parts;
    const startedMs = clock.nowMs();
    return (status) => {
      if (status < 400) {
        const options = { name: "etcd_http_successful_duration_seconds", help: helps.seconds, buckets, isFine: true };
        series.seconds ??= metrics.histogram({ ...options, labels: { method: name } });
        series.seconds.observe((clock.nowMs() - startedMs) / 1000);
        return;
      }

      let failures = series.failed.get(status);
      if (failures === undefined) {
        const labels = { code: String(status), method: name };
        failures = metrics.counter({ name: "etcd_http_failed_total", help: helps.failed, labels });
        series.failed.set(status, failures);
      }

      failures.inc();
    };
  }

  #series(method: string): MethodSeries {
    let series = this.#methods.get(method);
    if (series === undefined) {
      const options = { name: "etcd_http_received_total", help: helps.received, labels: { method } };
      series = { received: this.#parts.metrics.counter(options), failed: new Map() };
      this.#methods.set(method, series);
    }
    return series;
  }
}
