/** The unit in which the catch-up accounts for its work: one small event. */

/** The approximate number of events read in one slice. */
export const sliceEvents = 512;
/** An event counts once more for every this many bytes, which limits a run of large events to about 1 MiB. */
export const eventBytes = 256;
/** The cost, in events, of looking up a previous value in a large revision, where it is rarely cached. */
export const prevCost = 3;

/** Returns the cost of reading or encoding an event of this size. */
export function costOfEvent(sizeBytes: number): number {
  return 1 + Math.floor(sizeBytes / eventBytes);
}
