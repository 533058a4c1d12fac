/** A promise-based write, for the few writes outside the WAL's append path. */
import { ended } from "../../lib/ended.ts";
import type { DiskFile } from "../../ports/index.ts";

/** Writes all chunks consecutively from `position`, without syncing. */
export function writeAt(file: DiskFile, position: number, chunks: readonly Uint8Array[]): Promise<void> {
  return ended((done) => file.write(chunks, position, done));
}
