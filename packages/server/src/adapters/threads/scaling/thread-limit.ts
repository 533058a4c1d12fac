/**
 * Computes the maximum number of I/O threads from `--io-threads`, the resources of the process, and the Node version.
 */

import { availableParallelism } from "node:os";
import type { Logger } from "../../../ports/index.ts";
import { containerCores } from "../../os/container-limits.ts";
import { system } from "../../system/system.ts";
import { canTransferSockets } from "../main-side/thread-program.ts";

/**
 * Minimum resources for `--io-threads auto` to start any threads. File descriptors matter because each thread's event
 * loop takes some of those reserved for files.
 */
const autoFrom = { cores: 4, memoryBytes: 1024 ** 3, descriptors: 1024 } as const;
const autoCountMax = 8;
/**
 * Number of bytes of the memory limit that `--io-threads auto` requires per thread. A thread uses about a tenth of this
 * amount.
 */
const limitBytesEach = 512 * 1024 ** 2;

/** The resources of a process. `cores` and `descriptors` default to those of the current process. */
interface Resources {
  readonly memoryBytes: number;
  readonly cores?: number;
  readonly descriptors?: number;
}

/**
 * Returns the maximum thread count for a value of `--io-threads`. Returns 0, and logs why, if Node cannot transfer
 * sockets.
 */
export function ioThreadLimit(wanted: number | "auto", { log, ...resources }: Resources & { log: Logger }): number {
  const count = wanted === "auto" ? fittingCount(resources) : wanted;
  if (count === 0 || canTransferSockets()) return count;

  const message = "running without I/O threads: this release of Node cannot transfer sockets";
  log[wanted === "auto" ? "info" : "warn"](message, { "io-threads": wanted, runtime: process.version });
  return 0;
}

/** Returns the number of cores that this process may use, given its CPU affinity and its cgroup's quota. */
export function usableCores(): number {
  return Math.min(availableParallelism(), containerCores());
}

function fittingCount({
  memoryBytes,
  cores = usableCores(),
  descriptors = system.descriptorLimit(),
}: Resources): number {
  if (cores < autoFrom.cores || memoryBytes < autoFrom.memoryBytes || descriptors < autoFrom.descriptors) return 0;

  // Half of the cores are left to the main thread, the store and V8.
  return Math.floor(Math.min(cores / 2, memoryBytes / limitBytesEach, autoCountMax));
}
