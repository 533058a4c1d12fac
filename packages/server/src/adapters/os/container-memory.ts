/**
 * The memory limit of this process's control group. `process.constrainedMemory()` is not enough: it ignores the limits of parent
 * groups, such as a pod's or a systemd slice's. Source: the kernel's cgroup-v1/memory.rst and cgroup-v2.rst.
 */
import { readFileSync } from "node:fs";

const root = "/sys/fs/cgroup";

/** Returns the lowest limit of this process's cgroup and its ancestors, v1 or v2; infinity if there is none. */
export function containerMemoryBytes(read: (path: string) => string = readOrEmpty): number {
  let limitBytes = Number.POSITIVE_INFINITY;
  for (const line of read("/proc/self/cgroup").split("\n")) {
    const [, controllers, group] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === undefined || group === undefined) continue;
    const isV2 = controllers === "";
    if (!isV2 && !controllers.split(",").includes("memory")) continue;
    const names = group.split("/").filter((name) => name !== "");
    // A container may see its own group at the mount point, under none of these names.
    for (let depth = 0; depth <= names.length; depth++) {
      const directory = [isV2 ? root : `${root}/memory`, ...names.slice(0, depth)].join("/");
      for (const file of isV2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"]) {
        const bytes = Number(read(`${directory}/${file}`));
        // "No limit" is `max` in v2 and nearly 2^63 in v1.
        if (Number.isSafeInteger(bytes) && bytes > 0) limitBytes = Math.min(limitBytes, bytes);
      }
    }
  }
  return limitBytes;
}

/** Returns the text of a file in /proc or /sys, or an empty string if it cannot be read. */
export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
