/** Reads what Linux reports about the process and the machine. */
import { readFileSync } from "node:fs";

/** Returns the text of a file in `/proc`. It is empty if the file cannot be read, as on any system but Linux. */
export function readProcFile(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
