/**
 * Detects a folder whose share is not mounted. Its mount point would pass for an empty backup, and take uploads to the
 * local disk.
 */
import { promises as fs } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import type { FolderCalls } from "./folder-calls.ts";

/** Rejects if `folder` is below an entry of `/etc/fstab` that is not mounted. Only Linux lists its mounts. */
export async function requireMounted(folder: string, files: Pick<FolderCalls, "realPath">): Promise<void> {
  const expected = (await readTable("/etc/fstab")).map(([, point = ""]) => resolve("/", point));
  if (expected.every((point) => point === "/")) return;

  const mounted = mountPointsIn(await readTable("/proc/self/mountinfo"));
  if (mounted.length === 0) return;

  // The nearest mount decides. An entry may name a link, and a link may lead into a share.
  for (let path = folder; path !== dirname(path); path = dirname(path)) {
    const real = await files.realPath(path).catch(() => path);
    if (mounted.includes(real)) return;
    if (expected.includes(path) || expected.includes(real))
      throw new Error(`${path} is in /etc/fstab, but is not mounted: mount it, or remove its entry`);
    path = real;
  }
}

/** Returns the fields of each line of a mount table; none if it cannot be read. See fstab(5) for the escapes. */
async function readTable(path: string): Promise<string[][]> {
  const text = await fs.readFile(path, "utf8").catch(() => "");
  const unescaped = (field: string) =>
    field.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));
  return (text.match(/^[ \t]*[^#\s].*/gm) ?? []).map((line) => line.trim().split(/\s+/).map(unescaped));
}

/**
 * Returns the mount points in the rows of proc_pid_mountinfo(5). It omits folders that are bound to themselves, as by
 * systemd's `ReadWritePaths=`, because they are still on the local disk.
 */
function mountPointsIn(rows: readonly string[][]): string[] {
  const byId = new Map(rows.map((row) => [row[0], row]));
  return rows.flatMap(([, parentId, device, root, point = ""]) => {
    const [, , parentDevice, parentRoot = "", parentPoint = ""] = byId.get(parentId) ?? [];
    return device === parentDevice && root === join(parentRoot, relative(parentPoint, point)) ? [] : [point];
  });
}
