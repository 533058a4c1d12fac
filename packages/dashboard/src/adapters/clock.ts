/** Reads the browser's clock, and runs periodic tasks while the page is visible. */

/** Returns the current time in milliseconds since the Unix epoch, on the browser's clock. */
export function nowMs(): number {
  return Date.now();
}

/** Runs a callback after a delay, unless the returned function is called first. */
function after(delayMs: number, run: () => void): () => void {
  const timer = setTimeout(run, delayMs);
  return () => clearTimeout(timer);
}

/** Returns a function that schedules `run` before the next frame. Repeated calls before that frame run it only once. */
export function oncePerFrame(run: () => void): () => void {
  let isDue = false;
  return () => {
    if (isDue) return;
    isDue = true;
    requestAnimationFrame(() => {
      isDue = false;
      run();
    });
  };
}

/**
 * Calls `run` immediately, and again after each pause of `pauseMs`, while the page is visible. It also calls `run` as
 * soon as the page is shown again. Without `pauseMs`, it calls `run` only once. The returned function stops the loop,
 * and aborts the signal passed to `run`. `run` must not throw.
 */
export function repeatWhileVisible(
  pauseMs: number | undefined,
  run: (signal: AbortSignal) => Promise<void>,
): () => void {
  const ended = new AbortController();
  if (pauseMs === undefined) {
    void run(ended.signal);
    return () => ended.abort();
  }
  let cancel = () => {};
  let isRunning = false;
  const turn = async () => {
    if (document.hidden || isRunning || ended.signal.aborted) return;
    cancel();
    isRunning = true;
    await run(ended.signal);
    isRunning = false;
    if (!ended.signal.aborted) cancel = after(pauseMs, () => void turn());
  };
  const wake = () => void turn();
  document.addEventListener("visibilitychange", wake);
  wake();
  return () => {
    ended.abort();
    cancel();
    document.removeEventListener("visibilitychange", wake);
  };
}
