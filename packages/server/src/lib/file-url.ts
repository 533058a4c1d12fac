/** Reads `file:` URLs on any system. */
import { isAbsolute } from "node:path";

/** Returns the local form of a URL's decoded path. On Windows, `/C:/data` means `C:/data`. */
export function localPathOf(path: string): string {
  return /^\/[a-z]:/i.test(path) && isAbsolute(path.slice(1)) ? path.slice(1) : path;
}
