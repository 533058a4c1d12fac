/** Sends a view's request to the member, either once or repeatedly while the page is visible. */
import { useCallback, useContext, useEffect, useRef, useState } from "preact/hooks";
import { nowMs, repeatWhileVisible } from "../adapters/index.ts";
import { appContext } from "./app-context.ts";

/** The state of a request: its last response, and any error that has occurred since then. */
export interface RequestState<T> {
  /** The last successful response; undefined until the first one arrives. */
  readonly value: T | undefined;
  /** The error of the last request; undefined if it succeeded. */
  readonly error: unknown;
  /** The time at which `value` arrived, in milliseconds on the browser's clock. */
  readonly answeredMs: number;
  /** Returns the time at which the pending request was sent, or undefined if no request is pending. */
  readonly sentMs: () => number | undefined;
  /** Repeats the request at once, without waiting for the polling interval. */
  readonly again: () => void;
}

/**
 * The options of a request. `about` is a dependency list: a change in it discards the response and starts a new
 * request.
 */
export interface RequestOptions {
  /** The polling interval. Without it, the request is sent once. */
  readonly everyMs?: number;
  readonly about?: readonly unknown[];
  /** A dependency list: a change in it repeats the request, and keeps the last response meanwhile. */
  readonly refreshOn?: readonly unknown[];
}

type Held<T> = Omit<RequestState<T>, "again" | "sentMs">;

/** Calls `ask` once or, with `everyMs`, repeatedly while the page is visible. Returns the last response and error. */
export function useRequest<T>(
  ask: (signal: AbortSignal) => Promise<T>,
  { everyMs, about = [], refreshOn = [] }: RequestOptions = {},
): RequestState<T> {
  const nothing: Held<T> = { value: undefined, error: undefined, answeredMs: 0 };
  const [held, hold] = useState(nothing);
  const [turn, setTurn] = useState(0);
  const sent = useRef<number>(undefined);
  useEffect(() => hold(nothing), about);
  useEffect(
    () =>
      repeatWhileVisible(everyMs, async (signal) => {
        sent.current = nowMs();
        try {
          const value = await ask(signal);
          if (!signal.aborted) hold({ value, error: undefined, answeredMs: nowMs() });
        } catch (error) {
          if (!signal.aborted) hold((before) => ({ ...before, error }));
        }
        if (!signal.aborted) sent.current = undefined;
      }),
    [turn, ...about, ...refreshOn],
  );
  const again = useCallback(() => setTurn((before) => before + 1), []);

  // The cause of an error may be gone once the member is reachable again, or the user has other permissions.
  useEffect(() => {
    if (held.error !== undefined) again();
  }, [useContext(appContext)]);

  const sentMs = useCallback(() => sent.current, []);
  return { ...held, sentMs, again };
}

/** Re-renders a view every second, so that elapsed times update, and returns the current time. */
export function useNow(): number {
  const [now, setNow] = useState(nowMs);
  useEffect(() => repeatWhileVisible(1000, async () => setNow(nowMs())), []);
  return now;
}
