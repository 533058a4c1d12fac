/** Helpers that wait for a response. A timeout is not an error, because a recording may expect that nothing arrives. */
import { setImmediate as afterPendingInput, setTimeout as sleep } from "node:timers/promises";

const pollIntervalMs = 5;

/**
 * Sleeps, then lets the event loop handle pending I/O. In a busy process, the timer could fire before data that has
 * arrived is read.
 */
export async function pause(durationMs: number): Promise<void> {
  await sleep(durationMs);
  await afterPendingInput();
}

/** Waits until a condition holds or the time is up. Returns whether it holds. */
export async function waitUntil(condition: () => boolean, timeoutMs: number): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  let isLate = false;

  while (!condition()) {
    if (isLate) return false;
    isLate = performance.now() + pollIntervalMs >= deadlineMs;
    await pause(pollIntervalMs);
  }
  return true;
}
