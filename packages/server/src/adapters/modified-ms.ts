/**
 * Reads the modification time of a file. The `Disk` port does not provide this time, because it is not deterministic.
 */
import { stat } from "node:fs/promises";

/** Returns the Unix time in milliseconds at which a file was last written. Rejects if it does not exist. */
export async function modifiedMs(path: string): Promise<number> {
  return (await stat(path)).mtimeMs;
}
