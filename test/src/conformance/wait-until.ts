/** Waiting for a response that may never come. A timeout is a result here, because recordings also contain silence. */
import { setImmediate as afterPendingInput, setTimeout as sleep } from "node:timers/promises";

const pollIntervalMs = 5;

/** Sleeps, then processes the input that has arrived. In a busy process, a timer would otherwise overtake that input. */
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
