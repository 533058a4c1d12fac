/** The calls of macOS. Node's fsync is `F_FULLFSYNC` there, which flushes the drive's cache too. */
import { posixFiles, tryFlock } from "./posix.ts";
import { stopProcessTree } from "./process-tree.ts";
import type { SystemCalls } from "./system-calls.ts";

let descriptorLimit: number | undefined;

/** See `SystemCalls` for the contract of each call. */
export const macos: SystemCalls = {
  ...posixFiles,
  descriptorFolder: "/dev/fd",
  socketPathBytesMax: 103,
  keepaliveOptions: { interval: 0x101, count: 0x102 },
  tryLock: tryFlock,
  stopProcessTree: (pid) => stopProcessTree(pid, () => rowsOf("ps -A -o pid= -o state= -o ppid=")),

  // The kernel has a limit of its own, which may be lower. A shell reads both, so that no addon need be loaded.
  descriptorLimit() {
    try {
      const limits = () => rowsOf("ulimit -n; /usr/sbin/sysctl -n kern.maxfilesperproc || :").flat().map(Number);
      descriptorLimit ??= Math.min(...limits().filter((limit) => limit > 0));
      return descriptorLimit;
    } catch {
      return Number.POSITIVE_INFINITY;
    }
  },
};

/** Runs a shell command, and returns the words of each line that it prints. */
function rowsOf(command: string): string[][] {
  const { execSync } = process.getBuiltinModule("node:child_process");
  const lines = execSync(command, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).split("\n");
  return lines.map((line) => line.trim().split(/ +/));
}
