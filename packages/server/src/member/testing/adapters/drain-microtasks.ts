/**
 * Lets promise chains on fakes run to their end, without a turn of the event loop, so that no real timer or I/O can
 * interleave.
 */

/** Resolves once the microtask queue is empty. */
export async function drainMicrotasks(): Promise<void> {
  // Enter a microtask first: a `nextTick` callback runs after all microtasks only if it was queued from a microtask.
  await undefined;
  await new Promise((resolve) => process.nextTick(resolve));
}
