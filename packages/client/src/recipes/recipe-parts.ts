/** The shared parts of mirrors and registrations: the client's components, and a background task that can be stopped. */
import { type Check, checkFunction } from "../arguments/index.ts";
import type { QueueParts } from "../lock/index.ts";
import { type Caller, closedError } from "../rpc/index.ts";

/** The client components that mirrors and registrations use. They are the same as those that locks use. */
export type RecipeParts = QueueParts;

/** Checks for a callback that takes an error. */
export const checkErrorCallback: Check<(error: Error) => void> = (value, name) => {
  checkFunction(value, name);
  return value as (error: Error) => void;
};

/** Returns a controller that also aborts when the client is closed or `signal` aborts. It then removes its listeners. */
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

/** Runs a user's callback. If it throws, that is an unhandled rejection and does not stop the background task. */
export function notify<Value>(callback: ((value: Value) => void) | undefined, value: Value): void {
  try {
    callback?.(value);
  } catch (error) {
    void Promise.reject(error);
  }
}
