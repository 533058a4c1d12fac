/** Polls until real processes reach an expected state. */
import { setTimeout as sleep } from "node:timers/promises";

const pollMs = 20;
/** Maximum time that one attempt counts towards the timeout. Any excess is attributed to a stalled machine. */
const attemptMsMax = 6_000;

/**
 * Calls `attempt` until it returns a value other than undefined, and resolves with that value. If it throws, it is
 * retried, and the last error is reported on timeout.
 */
export async function eventually<T>(
  what: string,
  attempt: () => Promise<T | undefined>,
  timeoutMs = 30_000,
): Promise<T> {
  let deadline = performance.now() + timeoutMs;
  let last: unknown = "no answer";

  for (let startedMs = performance.now(); startedMs < deadline; startedMs = performance.now()) {
    try {
      const result = await attempt();
      if (result !== undefined) return result;
    } catch (error) {
      last = error;
    }

    await sleep(pollMs);
    deadline += Math.max(0, performance.now() - startedMs - attemptMsMax);
  }

  throw new Error(`not within ${timeoutMs} ms: ${what} (${String(last)})`);
}
