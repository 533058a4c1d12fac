/** Lets a server try several times to start its member, although a metric's read callback can be registered only once. */
import type { MetricOptions, Metrics } from "../../ports/index.ts";

/** Runs an attempt with metrics that defer its `gaugeOf` and `counterOf` declarations until the attempt has succeeded. */
export async function withAttemptMetrics<Result>(
  metrics: Metrics,
  attempt: (metrics: Metrics) => Promise<Result>,
): Promise<Result> {
  const deferred: (() => void)[] = [];
  let hasSucceeded = false;
  const onSuccess = (method: "gaugeOf" | "counterOf") => (options: MetricOptions, read: () => number) => {
    if (hasSucceeded) metrics[method](options, read);
    else deferred.push(() => metrics[method](options, read));
  };

  const result = await attempt({
    counter: metrics.counter.bind(metrics),
    gauge: metrics.gauge.bind(metrics),
    histogram: metrics.histogram.bind(metrics),
    declareLater: metrics.declareLater.bind(metrics),
    gaugeOf: onSuccess("gaugeOf"),
    counterOf: onSuccess("counterOf"),
  });

  hasSucceeded = true;
  for (const declare of deferred.splice(0)) declare();
  return result;
}
