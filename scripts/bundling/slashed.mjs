// Paths that a script matches, or writes into a file, must be the same on every system.
import { relative, sep } from "node:path";

/** Returns the path from one folder to a file, with `/` as its separator. */
export function slashedRelative(from, to) {
  return relative(from, to).replaceAll(sep, "/");
}
