/**
 * Handles SIGQUIT, SIGHUP and a closed terminal in a process that runs a member, a proxy or a gateway. An embedded
 * member installs no such handlers.
 */
import { closeSync, fstatSync, openSync, readdirSync, writeSync } from "node:fs";
import { performance } from "node:perf_hooks";
import { isatty } from "node:tty";
import { readOrEmpty } from "./container-limits.ts";

/** The exit code of a Go program after SIGQUIT. */
const quitExitCode = 2;

/**
 * Makes SIGQUIT write diagnostics to stderr and exit, and ignores SIGHUP in a process without a terminal. `describe`
 * returns additional fields for the diagnostics, which must hold no secrets.
 */
export function handleDaemonSignals(describe: () => object = () => ({})): void {
  // Node resets signals that it inherits as ignored, which defeats `nohup`. So assume `nohup` if no standard stream is
  // a terminal.
  if (![0, 1, 2].some(isatty)) process.on("SIGHUP", () => {});
  process.on("exit", detachFromClosedTerminal);

  process.on("SIGQUIT", () => {
    const heading = { level: "error", ts: new Date().toISOString(), msg: "received SIGQUIT; exiting" };
    try {
      writeSync(2, `${JSON.stringify({ ...heading, ...describe(), ...describeProcess() })}\n`);
    } finally {
      process.exit(quitExitCode);
    }
  });
}

/**
 * Replaces each standard stream on a closed terminal with `/dev/null`. Node restores the terminal's settings when it
 * exits, and aborts if that fails.
 */
function detachFromClosedTerminal(): void {
  for (const descriptor of [0, 1, 2]) {
    if (isatty(descriptor) || !fstatSync(descriptor).isCharacterDevice()) continue;

    closeSync(descriptor);
    // This takes the number just freed, so that no late output can reach a data file.
    ifAvailable(() => openSync("/dev/null", "r+"));
  }
}

/**
 * Returns the diagnostics of this process: uptime, resource usage, memory and threads. Node's own diagnostic report is
 * not used, because it contains the command line and the environment, which may hold passwords.
 */
function describeProcess(): object {
  const resources: Record<string, number> = {};
  for (const kind of process.getActiveResourcesInfo()) resources[kind] = (resources[kind] ?? 0) + 1;

  return {
    runtime: process.version,
    "uptime-seconds": process.uptime(),
    "event-loop-utilization": performance.eventLoopUtilization().utilization,
    "resource-usage": process.resourceUsage(),
    "active-resources": resources,
    "memory-bytes": ifAvailable(() => process.memoryUsage()),
    threads: ifAvailable(() => readdirSync("/proc/self/task").map(describeThread)),
  };
}

/** Returns the ID, name and state of a thread, and the kernel function in which it waits. */
function describeThread(id: string): string {
  const [state = id] = /^.*\) \S/.exec(readOrEmpty(`/proc/self/task/${id}/stat`)) ?? [];
  return `${state} ${readOrEmpty(`/proc/self/task/${id}/wchan`)}`;
}

/**
 * Returns the result of `read`, or undefined if it throws. Reading `/proc` fails outside Linux, or if no file
 * descriptor is free.
 */
function ifAvailable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
