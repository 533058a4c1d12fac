/**
 * The limits on write outages. A lost leader should be replaced within two election timeouts: followers notice the loss
 * within one timeout, campaign within another half, and retry soon after a split vote. On two cores with a load of
 * fifteen times their capacity, failover took up to 2.1 timeouts (etcd 3.4: 2.3, and 6.4 with a partitioned leader).
 *
 * Time in which the test process was stalled does not count, because it cannot measure then. The suite cannot detect
 * that a member is starved of CPU, so it tolerates one outage per round that exceeds its limit by up to a quarter.
 */
import type { Outage } from "./probe.ts";

/** The election timeout that members run with, etcd's default. */
export const electionMs = 1_000;
/** The acceptable outage for each kind of fault. */
export const limits = {
  /** Maximum write outage when the leader is killed, paused or partitioned. */
  failoverMs: 2 * electionMs,
  /**
   * Maximum write outage when the leader can send but not receive. Its heartbeats prevent an election until its
   * connections fill up.
   */
  stepDownMs: 2.5 * electionMs,
  /** Maximum write outage when the leader is shut down or removed, and transfers leadership first. */
  handoverMs: 1.5 * electionMs,
  /** Maximum write outage when a follower is unavailable. Losing a follower should not delay writes. */
  followerMs: 0.75 * electionMs,
} as const;

/** Maximum ratio of an outage to its limit that is tolerated for a single outage per round. */
const heldUpFactor = 1.25;

/** A fault with the outage that it caused. */
export interface Measured extends Outage {
  readonly fault: string;
  /** The longest acceptable outage for this fault. */
  readonly limitMs: number;
  /** The number of terms that passed without a leader, or with a leader that no client observed. */
  readonly splits: number;
}

/**
 * Returns a complaint for each outage that exceeded its limit. If only one outage did, it is tolerated up to
 * `heldUpFactor` times its limit.
 */
export function tooLong(measured: readonly Measured[]): string[] {
  const long = measured.filter((one) => netMs(one) > one.limitMs);
  const [only] = long;
  if (long.length === 1 && netMs(only!) <= only!.limitMs * heldUpFactor) return [];
  return long.map(
    (one) => `${one.fault}: writes were away for ${describeOutage(one)}, at most ${one.limitMs} ms are right`,
  );
}

/** Returns the outage minus the time in which this process itself was stalled and could not measure. */
function netMs({ outageMs, stalledMs }: Outage): number {
  return outageMs - stalledMs;
}

/** Returns the median, or 0 for an empty list. */
export function medianOf(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[values.length >> 1] ?? 0;
}

/** Describes an outage in one line of text. */
export function describeOutage({ outageMs, stalledMs, splits }: Measured): string {
  const stalled = stalledMs > 0 ? `, of them this process stood still ${stalledMs.toFixed(0)}` : "";
  return `${outageMs.toFixed(0)} ms${stalled}${splits > 0 ? `, ${splits} terms without a leader` : ""}`;
}

/** Returns one summary line for each kind of fault. */
export function summaryOf(measured: readonly Measured[]): string[] {
  const faults = [...new Set(measured.map(({ fault }) => fault))].sort();
  return faults.map((fault) => {
    const times = measured.filter((one) => one.fault === fault).map(({ outageMs }) => outageMs);
    const most = Math.max(...times);
    return (
      `${fault}: ${times.length} times, writes away for ${medianOf(times).toFixed(0)} ms in the median, ` +
      `${most.toFixed(0)} ms at most`
    );
  });
}
