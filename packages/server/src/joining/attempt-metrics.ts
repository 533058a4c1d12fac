/** Lets a server try several times to start its member, although a series can have only one function that reads it. */
import type { Metrics } from "../ports/index.ts";

/** Runs an attempt with metrics that declare such functions only once the attempt has succeeded. */
export async function withAttemptMetrics<Result>(
  metrics: Metrics,
  attempt: (metrics: Metrics) => Promise<Result>,
): Promise<Result> {
  const deferred: (() => void)[] = [];
  let hasSucceeded = false;
  const onSuccess = (declare: () => void) => {
    if (hasSucceeded) declare();
    else deferred.push(declare);
  };

  const result = await attempt({
    counter: (options) => metrics.counter(options),
    gauge: (options) => metrics.gauge(options),
    histogram: (options) => metrics.histogram(options),
    declareLater: (declare) => metrics.declareLater(declare),
    gaugeOf: (options, read) => onSuccess(() => metrics.gaugeOf(options, read)),
    counterOf: (options, read) => onSuccess(() => metrics.counterOf(options, read)),
  });

  hasSucceeded = true;
  for (const declare of deferred.splice(0)) declare();
  return result;
}
