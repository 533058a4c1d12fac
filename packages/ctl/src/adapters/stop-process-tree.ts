/**
 * Stops a child process and its descendants, because a shell script that gets SIGTERM leaves its current command
 * running. The child stays in our process group, so that Ctrl-C and the terminal reach it. Its descendants therefore
 * cannot be signalled as a group, and are looked up in the process table.
 */
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

/** Time between SIGTERM and SIGKILL. It is short because the next holder of a lost lock may be running already. */
const graceMs = 2_000;
const pollMs = 50;

/** Sends SIGTERM to a process and its descendants, and SIGKILL to those that remain after the grace period. */
export async function stopProcessTree(root: number): Promise<void> {
  let pids = withDescendants([root]);
  signalAll(pids, "SIGTERM");
  const dueMs = performance.now() + graceMs;
  while (pids.length > 0 && performance.now() < dueMs) {
    await sleep(pollMs);
    pids = withDescendants(pids);
  }
  signalAll(pids, "SIGKILL");
}

function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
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
function withDescendants(pids: readonly number[]): number[] {
  const parents = readParents();
  if (parents === undefined) return [...pids];
  const found = new Set(pids.filter((pid) => parents.has(pid)));
  for (const known of found) for (const [pid, parent] of parents) if (parent === known) found.add(pid);
  return [...found];
}

/**
 * Returns a map from PID to parent PID for all processes except zombies, or undefined if the process table cannot be
 * read.
 */
function readParents(): Map<number, number> | undefined {
  try {
    const rows = process.platform === "linux" ? rowsOfProc() : rowsOfPs();
    const running = rows.filter(([, state]) => state !== undefined && !state.startsWith("Z"));
    return new Map(running.map(([pid, , parent]) => [Number(pid), Number(parent)]));
  } catch {
    return undefined;
  }
}

/** Reads the process table from `/proc`. Each row has the PID, the state and the parent's PID. */
function rowsOfProc(): string[][] {
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return pids.map((pid) => {
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
      return [pid, ...stat.slice(stat.lastIndexOf(")") + 2).split(" ", 2)];
    } catch {
      return [pid];
    }
  });
}

function rowsOfPs(): string[][] {
  const { execFileSync } = process.getBuiltinModule("node:child_process");
  const table = execFileSync("ps", ["-A", "-o", "pid=", "-o", "state=", "-o", "ppid="], { encoding: "utf8" });
  return table.split("\n").map((line) => line.trim().split(/ +/));
}
