/**
 * Reads the memory and CPU limits of this process's cgroup. `process.constrainedMemory()` is not enough, because it
 * ignores the limits of parent groups, such as a pod's or a systemd slice's. `os.availableParallelism()` misses the CPU
 * quota on some hosts with cgroup v1. Source: the kernel's cgroup-v1/memory.rst, scheduler/sched-bwc.rst and
 * cgroup-v2.rst.
 */
import { readFileSync } from "node:fs";

const root = "/sys/fs/cgroup";

type Read = (path: string) => string;

/** Returns the lowest memory limit of this process's cgroup and its ancestors, v1 or v2; infinity if there is none. */
export function containerMemoryBytes(read: Read = readOrEmpty): number {
  const limits = groupsOf("memory", read).flatMap(({ directory, isV2 }) =>
    (isV2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"]).map((file) =>
      Number(read(`${directory}/${file}`)),
    ),
  );
  // Ignore cgroups without a limit, which have `max` in v2 and nearly 2^63 in v1.
  return Math.min(...limits.filter((bytes) => Number.isSafeInteger(bytes) && bytes > 0));
}

/** Returns the lowest CPU quota of this process's cgroup and its ancestors, in cores; infinity if there is none. */
export function containerCores(read: Read = readOrEmpty): number {
  const quotas = groupsOf("cpu", read).map(({ directory, isV2 }) => {
    const [quotaUs, periodUs] = isV2
      ? read(`${directory}/cpu.max`).split(" ")
      : [read(`${directory}/cpu.cfs_quota_us`), read(`${directory}/cpu.cfs_period_us`)];
    return Number(quotaUs) / Number(periodUs);
  });
  // Ignore cgroups without a quota, which have `max` (parsed as NaN) in v2 and -1 in v1.
  return Math.min(...quotas.filter((cores) => cores > 0));
}

/** Returns the directories of this process's cgroup and its ancestors, for a controller such as `memory` or `cpu`. */
function groupsOf(controller: string, read: Read): { directory: string; isV2: boolean }[] {
  const groups = [];
  for (const line of read("/proc/self/cgroup").split("\n")) {
    const [, controllers, group] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === undefined || group === undefined) continue;
    const isV2 = controllers === "";
    if (!isV2 && !controllers.split(",").includes(controller)) continue;
    const names = group.split("/").filter((name) => name !== "");
    // Start at depth 0, because a container may see its own group directly at the mount point.
    for (let depth = 0; depth <= names.length; depth++)
      groups.push({ isV2, directory: [isV2 ? root : `${root}/${controller}`, ...names.slice(0, depth)].join("/") });
  }
  return groups;
}

/** Returns the text of a file in /proc or /sys, or an empty string if it cannot be read. */
export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
