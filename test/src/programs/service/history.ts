/** Checks the logs of the example service: ticks that ran twice or not at all, and locked jobs that overlapped. */
import type { LoggedEvent } from "./instance.ts";

/** A period of the run, in Unix milliseconds. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Returns the scheduled time of every run of the scheduled job. */
export function ticksOf(events: readonly LoggedEvent[]): number[] {
  return events.filter(({ event }) => event === "report").map(({ tick }) => Date.parse(tick!));
}

/** Returns the values that occur more than once. */
export function repeated(values: readonly number[]): number[] {
  return values.filter((value, index) => values.indexOf(value) !== index);
}

/** Returns the whole seconds of a period for which no tick ran. */
export function missedIn(ticks: readonly number[], { fromMs, toMs }: Period): number[] {
  const missed: number[] = [];
  for (let tick = 1000 * Math.ceil(fromMs / 1000); tick <= toMs; tick += 1000) {
    if (!ticks.includes(tick)) missed.push(tick);
  }
  return missed;
}

/** Returns the runs of the locked job, ordered by their fencing tokens. A killed run has no end, and is left out. */
export function jobsOf(events: readonly LoggedEvent[]): Period[] {
  const ends = new Map(events.filter(({ event }) => event === "invoices end").map(({ token, time }) => [token, time]));
  return events
    .filter(({ event, token }) => event === "invoices begin" && ends.has(token))
    .sort((one, other) => one.token! - other.token!)
    .map(({ token, time }) => ({ fromMs: time, toMs: ends.get(token)! }));
}

/** Returns the jobs that had not ended when the job with the next token began. */
export function overtaken(jobs: readonly Period[]): Period[] {
  return jobs.filter(({ toMs }, index) => toMs > (jobs[index + 1]?.fromMs ?? Number.POSITIVE_INFINITY));
}
