/** Removes an unfinished file if the process ends before the file is complete. */
import { rmSync, statSync } from "node:fs";

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Removes the file at `path` when the process exits or gets a signal to end, until the returned function is called. A
 * file that another process has put in its place stays.
 */
export function removeOnExit(path: string): () => void {
  const inode = () => statSync(path, { throwIfNoEntry: false })?.ino;
  const ownInode = inode();

  const cancel = () => {
    for (const signal of signals) process.off(signal, onSignal);
    process.off("exit", remove);
  };
  const remove = () => {
    cancel();
    if (inode() === ownInode) rmSync(path, { force: true });
  };
  const onSignal = (signal: NodeJS.Signals) => {
    remove();
    // Send the signal again, so that the parent sees the process end by it. If there are other listeners, the last one
    // does that.
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
  };

  for (const signal of signals) process.on(signal, onSignal);
  process.on("exit", remove);
  return cancel;
}
