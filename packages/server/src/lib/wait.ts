/**
 * Waiting through an injected clock, so that it also works in simulated time. Each `clock` parameter lists the `Clock`
 * methods that are needed, because lib/ does not import from ports/.
 */

/** Resolves after `delayMs` milliseconds of the clock, or a little later. */
export function waitMs(clock: { setTimer(delayMs: number, run: () => void): unknown }, delayMs: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(delayMs, resolve));
}

/** Resolves when the event loop has handled its pending input. Use it between two slices of long work. */
export function endOfTurn(clock: { endOfTurn(run: () => void): void }): Promise<void> {
  return new Promise((resolve) => clock.endOfTurn(resolve));
}

/** Settles like `work`, or resolves with undefined after `timeoutMs`. The work is not cancelled. */
export function within<T>(
  clock: { setTimer(delayMs: number, run: () => void): { cancel(): void } },
  timeoutMs: number,
  work: Promise<T>,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(timeoutMs, () => resolve(undefined));
    void work.then(resolve, reject).finally(() => timer.cancel());
  });
}
