/** Converts the paths in the configuration to absolute paths, so that they work from another working directory. */
import { resolve } from "node:path";

/** Returns a path resolved against this process's working directory; empty if the path is not set. */
export function absolutePath(path: string | undefined): string {
  return path ? resolve(path) : "";
}
