/** Lets promise chains on fakes run to their end, without a turn of the event loop, so that no real timer or I/O can interleave. */

/** Resolves once the microtask queue is empty. */
export async function drainMicrotasks(): Promise<void> {
  // Node runs a tick after all microtasks only if a microtask has queued it.
  await undefined;
  await new Promise((resolve) => process.nextTick(resolve));
}
