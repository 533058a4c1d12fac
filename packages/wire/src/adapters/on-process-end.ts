/** Runs a clean-up if the process ends in the middle of a job. */

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Calls `cleanUp` once when the process exits or gets a signal to end, until the returned function is called. */
export function onProcessEnd(cleanUp: () => void): () => void {
  const cancel = () => {
    for (const signal of signals) process.off(signal, onSignal);
    process.off("exit", cleanUp);
  };
  const onSignal = (signal: NodeJS.Signals) => {
    cancel();
    cleanUp();
    // Send the signal again, so that the parent sees the process end by it. If there are other listeners, the last one
    // does that.
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
  };

  for (const signal of signals) process.on(signal, onSignal);
  process.on("exit", cleanUp);
  return cancel;
}
