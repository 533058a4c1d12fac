/**
 * The rule for every write: it is conditional on the state that the user saw when the action began. Polling never
 * advances that state. Only a conflict does, which the user is shown and must confirm.
 */
import { useState } from "preact/hooks";
import { ConflictError } from "./conflict-error.ts";

/** The state on which the writes of one action are conditional. */
export interface Guard<State> {
  /** The state when the action began. */
  readonly first: State;
  /** The state that the next write expects: `first`, or that of the last conflict. */
  readonly seen: State;
  /** Sends the write. Rejects with a `ConflictError` if the state is no longer `seen`. */
  readonly write: (signal?: AbortSignal) => Promise<void>;
}

/** Guards the writes of a component that exists for one action. Only the first render's `shown` is used. */
export function useGuard<State>(
  shown: State,
  send: (seen: State, signal?: AbortSignal) => Promise<void>,
): Guard<State> {
  const [{ first, seen }, setStates] = useState({ first: shown, seen: shown });
  const write = (signal?: AbortSignal) =>
    send(seen, signal).catch((error: unknown) => {
      if (error instanceof ConflictError) setStates({ first, seen: error.present as State });
      throw error;
    });
  return { first, seen, write };
}
