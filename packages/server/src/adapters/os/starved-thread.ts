/** How long the event loop's thread has waited for a processor, as Linux counts it for every thread (`schedstat` in proc(5)). */
import { openSync, readSync } from "node:fs";

const text = Buffer.alloc(128);
let file: number | undefined;
let isMissing = false;

/** Milliseconds in all during which this thread could have run and did not; undefined where the system does not tell. */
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
