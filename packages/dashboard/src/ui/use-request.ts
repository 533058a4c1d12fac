/** Answers of the member in a view: asked once, or again and again while somebody looks. */
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { nowMs, repeatWhileVisible } from "../adapters/index.ts";

/** The last answer, and what went wrong since. */
export interface RequestState<T> {
  /** Undefined until the first answer. */
  readonly value: T | undefined;
  /** Why the last question was not answered; undefined when it was. */
  readonly error: unknown;
  /** When `value` came, on the clock of whoever looks. */
  readonly answeredMs: number;
  /** Returns when the question was sent that waits for its answer now. */
  readonly sentMs: () => number | undefined;
  /** Asks anew at once, without waiting for the pause. */
  readonly again: () => void;
}

/** The question; other `about` values make it another question, whose answer is awaited anew. */
export interface RequestOptions {
  /** Pause between two questions; without it there is one. */
  readonly everyMs?: number;
  readonly about?: readonly unknown[];
}

type Held<T> = Omit<RequestState<T>, "again" | "sentMs">;

/** Asks while the page is visible and returns the last answer. */
export function useRequest<T>(
  ask: (signal: AbortSignal) => Promise<T>,
  { everyMs, about = [] }: RequestOptions = {},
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
    [turn, ...about],
  );
  const again = useCallback(() => setTurn((before) => before + 1), []);
  const sentMs = useCallback(() => sent.current, []);
  return { ...held, sentMs, again };
}

/** Draws a view anew every second, for times that pass in it, and returns the present moment. */
export function useNow(): number {
  const [now, setNow] = useState(nowMs);
  useEffect(() => repeatWhileVisible(1000, async () => setNow(nowMs())), []);
  return now;
}
