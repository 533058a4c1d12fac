/** The timeouts by which journal servers detect failures. They all derive from the election timeout. */

/**
 * Returns the liveness timeout in milliseconds. A server counts as live for this long after a heartbeat, and keeps its
 * leader for this long without contact with the database.
 */
export function livenessMs({ electionMs }: { readonly electionMs: number }): number {
  return 2 * electionMs;
}

/**
 * Returns how long a pulse stands in for heartbeats and polls. That is a little longer than the time between two
 * pulses, so the separate statements resume as soon as one is late.
 */
export function pulseValidityMs(options: { readonly electionMs: number }): number {
  return 0.35 * livenessMs(options);
}
