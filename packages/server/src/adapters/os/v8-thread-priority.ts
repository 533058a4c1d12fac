/**
 * Gives requests precedence over V8's background threads, which compile code and collect garbage. At equal priority,
 * their long jobs delay every thread that wakes for a request on a machine with few cores, and so cause most of the
 * slowest writes at light load.
 *
 * Only Linux has a priority for each thread, and only newer releases of Node name these threads. Elsewhere nothing
 * changes.
 */
import { readdirSync } from "node:fs";
import { constants, getPriority, setPriority } from "node:os";
import { readOrEmpty } from "./container-limits.ts";

const threadsPath = "/proc/self/task";
/**
 * The amount added to the nice value. It leaves each thread a third of its weight, so that code is still compiled at
 * saturation.
 */
const niceIncrement = 5;

/** Lowers the scheduling priority of V8's background threads below that of the calling thread. Never throws. */
export function lowerV8ThreadPriority(): void {
  try {
    const nice = Math.min(getPriority() + niceIncrement, constants.priority.PRIORITY_LOW);
    for (const id of readdirSync(threadsPath)) {
      const name = readOrEmpty(`${threadsPath}/${id}/comm`).trim();
      if (name.endsWith("V8Worker")) setPriority(Number(id), nice);
    }
  } catch {
    // The system has no /proc, or a sandbox forbids the change. The member works without it.
  }
}
