/**
 * Node's own timers. An embedded member runs inside test frameworks, which replace the global timers and those of
 * `node:timers/promises` with fake ones that fire only on request.
 */
import * as timers from "node:timers";

/** Node's timer functions as of the first import of `node:timers`. */
export const { clearTimeout, setImmediate, setTimeout } = timers;

/** Resolves in the next turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Resolves after a delay, or as soon as the signal aborts. */
export function sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, signal?.aborted === true ? 0 : delayMs);
    signal?.addEventListener("abort", end);
  });
}

/** Loads a library that captures the global `setImmediate`, so that it gets the real one. `load` must be synchronous. */
export function withRealImmediate<Library>(load: () => Library): Library {
  const current = globalThis.setImmediate;
  globalThis.setImmediate = setImmediate;
  try {
    return load();
  } finally {
    globalThis.setImmediate = current;
  }
}
