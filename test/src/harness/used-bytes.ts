/**
 * Measures the size of the files below a directory, for simulated disks. It imports only built-ins, so a server can
 * preload it.
 */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";

/** Returns the total size of the files below a directory, ignoring files that vanish during the scan. */
export function usedBytesBelow(dir: string): number {
  const names = readdirSync(dir, { recursive: true, encoding: "utf8" });
  const stats = names.map((name) => statSync(join(dir, name), { throwIfNoEntry: false }));
  return stats.reduce((sum, stat) => sum + (stat?.isFile() ? stat.size : 0), 0);
}
