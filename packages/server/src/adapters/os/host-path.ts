/** Names a local path for a reader on another machine. */
import { hostname } from "node:os";
import { resolve } from "node:path";

/** Returns a path in the form `host:/absolute/path`. */
export function hostPathOf(path: string): string {
  return `${hostname()}:${resolve(path)}`;
}
