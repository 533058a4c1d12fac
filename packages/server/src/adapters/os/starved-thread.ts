/** Reads how long the event loop thread has waited for a CPU, from Linux's per-thread `schedstat` (proc(5)). */
import { openSync, readSync } from "node:fs";

const text = Buffer.alloc(128);
let file: number | undefined;
let isMissing = false;

/**
 * Returns the total milliseconds this thread was runnable but not running; undefined if the system does not report it.
 */
export function starvedMs(): number | undefined {
  if (isMissing) return undefined;
  try {
    file ??= openSync("/proc/thread-self/schedstat", "r");
    const [, waitedNs] = text.toString("latin1", 0, readSync(file, text, 0, text.length, 0)).split(" ");
    return Number(waitedNs) / 1e6;
  } catch {
    isMissing = true;
    return undefined;
  }
}
