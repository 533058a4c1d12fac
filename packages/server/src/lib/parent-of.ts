/** Splits the paths of the `Disk` port, which use `/` on every platform. */

/** Returns the directory that contains a path. */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash < 0 ? "." : path.slice(0, slash) || "/";
}
