/** Estimates the cost of sending history to lagging watchers. One unit of cost is the work for one small event. */

/** The approximate number of events read in one slice. */
export const sliceEvents = 512;
/**
 * Number of bytes of an event that add one unit to its cost. This limits one run of the catch-up to about 1 MiB of
 * large events.
 */
export const eventBytes = 256;
/** The cost, in events, of looking up a previous value in a large revision, where it is rarely cached. */
export const prevCost = 3;

/** Returns the cost of reading or encoding an event of this size. */
export function costOfEvent(sizeBytes: number): number {
  return 1 + Math.floor(sizeBytes / eventBytes);
}
