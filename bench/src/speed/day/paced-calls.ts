/** Sends requests at a fixed rate, regardless of how fast the server responds. */
import { setTimeout as sleep } from "node:timers/promises";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";

/** The rate and the duration of a series of calls. */
export interface Pace {
  readonly perSecond: number;
  readonly seconds: number;
}

/**
 * Makes numbered calls and returns their latencies; rejects if one fails. Each call starts at a random moment of its
 * time slot, so that two series of the same rate do not run in lockstep. A slow call does not delay the next one.
 */
export async function runPaced(
  call: (number: number) => Promise<unknown>,
  { perSecond, seconds }: Pace,
): Promise<LatencyHistogram> {
  const latencies = new LatencyHistogram();
  const calls: Promise<void>[] = [];
  const failures: unknown[] = [];
  const startedMs = performance.now();

  for (let number = 0; number < perSecond * seconds && failures.length === 0; number++) {
    const dueMs = startedMs + (1000 * (number + Math.random())) / perSecond;
    await sleep(Math.max(0, dueMs - performance.now()));

    const sentMs = performance.now();
    const record = () => latencies.record(performance.now() - sentMs);
    calls.push(call(number).then(record, (error) => void failures.push(error)));
  }

  await Promise.all(calls);
  if (failures.length > 0) throw failures[0];
  return latencies;
}
