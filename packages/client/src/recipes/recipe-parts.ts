/**
 * Code that mirrors and registrations share: the client components that they use, and helpers for their lifetime and
 * callbacks.
 */
import { type Check, checkFunction } from "../arguments/index.ts";
import type { QueueParts } from "../lock/index.ts";
import { type Caller, closedError } from "../rpc/index.ts";

/** The client components that mirrors and registrations use. They are the same as those that locks use. */
export type RecipeParts = QueueParts;

/** Validates that the value is a function, and returns it typed as an error callback. */
export const checkErrorCallback: Check<(error: Error) => void> = (value, name) => {
  checkFunction(value, name);
  return value as (error: Error) => void;
};

/**
 * Returns an AbortController that also aborts when the client is closed or `signal` aborts. Once aborted, it removes
 * its listeners.
 */
export function lifetimeOf(caller: Caller, signal: AbortSignal | undefined): AbortController {
  if (caller.isClosed) throw closedError();

  const lifetime = new AbortController();
  const onAbort = (): void => lifetime.abort(signal?.reason);
  const removeCloseListener = caller.onClose((error) => lifetime.abort(error));
  lifetime.signal.addEventListener("abort", () => {
    removeCloseListener();
    signal?.removeEventListener("abort", onAbort);
  });
  if (signal?.aborted === true) onAbort();
  else signal?.addEventListener("abort", onAbort);
  return lifetime;
}

/**
 * Runs a user's callback. If it throws, the error becomes an unhandled rejection and does not stop the mirror or
 * registration that called it.
 */
export function notify<Value>(callback: ((value: Value) => void) | undefined, value: Value): void {
  try {
    callback?.(value);
  } catch (error) {
    void Promise.reject(error);
  }
}
