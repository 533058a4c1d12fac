/**
 * The member's clock. All code outside `adapters/` waits and measures time through this port, so that a whole cluster
 * can run on simulated time. Monotonic time never decreases and is unrelated to the calendar. Wall-clock time may jump
 * and is used only for display (logs, `Date` headers).
 */
export interface Clock {
  /** Returns the monotonic time in fractional milliseconds. The origin is arbitrary. */
  nowMs(): number;
  /**
   * Total milliseconds by which `nowMs` was deliberately moved forward. Such jumps must not count as a process pause.
   * Absent for a clock that never jumps.
   */
  readonly leaptMs?: number;
  /** Wall-clock time in milliseconds since the Unix epoch. */
  wallMs(): number;
  /** Whether event loop utilization has recently been high enough that a short batching delay pays off. */
  isBusy(): boolean;
  /** Calls `run` once after at least `delayMs`; the returned handle cancels it. A delay of 0 only yields to input. */
  setTimer(delayMs: number, run: () => void): Timer;
  /** Calls `run` once after the current event loop turn has processed all its input. Use it to flush a batch. */
  endOfTurn(run: () => void): void;
  /**
   * Calls `run` once, after the current event loop turn's `endOfTurn` callbacks and the work that they triggered, and
   * before new input is read. Use it to send the responses that those callbacks produced.
   */
  afterTurn(run: () => void): void;
}

/** The handle of a timer from `Clock.setTimer`. Cancelling it twice, or after it has run, does nothing. */
export interface Timer {
  cancel(): void;
}
