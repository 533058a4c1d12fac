/**
 * The limits of a lease's TTL. A lease must outlive an election, or it could expire while no leader
 * can renew it. As in etcd, the minimum TTL is therefore 1.5 election timeouts, rounded up to whole seconds.
 */

/** Maximum lease TTL in seconds. A longer TTL would overflow etcd's times, which are in nanoseconds. */
export const leaseTtlMax = 9_000_000_000;

/**
 * Returns the minimum TTL in seconds, to which shorter ones are raised: 2 with etcd's defaults (10 ticks of 100 ms).
 */
export function minLeaseTtl({ electionTicks, tickMs }: { electionTicks: number; tickMs: number }): number {
  return Math.ceil((Math.floor((3 * electionTicks) / 2) * tickMs) / 1000);
}
