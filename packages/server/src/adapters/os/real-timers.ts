/**
 * References to Node's real timers. An embedded member may run inside a test framework that replaces the global timers,
 * and those of `node:timers/promises`, with fake ones that fire only on request.
 */
import { realTimers } from "@etcd-ts/wire/node";

/** Node's timer functions from before any fake ones. */
export const { clearTimeout, setImmediate, setTimeout } = realTimers;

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

/**
 * Calls `load` with the real `setImmediate` installed as the global one, for a library that captures that global when
 * it loads. `load` must be synchronous.
 */
export function withRealImmediate<Library>(load: () => Library): Library {
  const current = globalThis.setImmediate;
  globalThis.setImmediate = setImmediate;
  try {
    return load();
  } finally {
    globalThis.setImmediate = current;
  }
}
