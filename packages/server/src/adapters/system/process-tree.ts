/**
 * Stops a child process and its descendants, because a shell script that gets SIGTERM leaves its current command
 * running. The child stays in our process group, so that Ctrl-C and the terminal reach it. Its descendants therefore
 * cannot be signalled as a group, and are looked up in the process table.
 */
import { sleep } from "../os/real-timers.ts";

/** Time between SIGTERM and SIGKILL. It is short because the next holder of a lost lock may be running already. */
const graceMs = 2_000;
const pollMs = 50;

/** Returns the process table. Each row has the PID, the state and the parent's PID. */
type ReadProcesses = () => string[][];

/** Sends SIGTERM to a process and its descendants, and SIGKILL to those that remain after the grace period. */
export async function stopProcessTree(root: number, read: ReadProcesses): Promise<void> {
  let pids = withDescendants([root], read);
  signalAll(pids, "SIGTERM");
  const dueMs = performance.now() + graceMs;
  while (pids.length > 0 && performance.now() < dueMs) {
    await sleep(pollMs);
    pids = withDescendants(pids, read);
  }
  signalAll(pids, "SIGKILL");
}

/** Sends a signal to those of the processes that can still get it. */
export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // The process has already exited, or belongs to another user.
    }
  }
}

/**
 * Returns the PIDs in `pids` that are still running, together with their descendants. Parents come before their
 * children.
 */
function withDescendants(pids: readonly number[], read: ReadProcesses): number[] {
  const parents = readParents(read);
  if (parents === undefined) return [...pids];
  const found = new Set(pids.filter((pid) => parents.has(pid)));
  for (const known of found) for (const [pid, parent] of parents) if (parent === known) found.add(pid);
  return [...found];
}

/**
 * Returns a map from PID to parent PID for all processes except zombies, or undefined if the process table cannot be
 * read.
 */
function readParents(read: ReadProcesses): Map<number, number> | undefined {
  try {
    const running = read().filter(([, state]) => state !== undefined && !state.startsWith("Z"));
    return new Map(running.map(([pid, , parent]) => [Number(pid), Number(parent)]));
  } catch {
    return undefined;
  }
}
