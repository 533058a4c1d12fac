/** Writes the bbolt file of an export, so that its path never has a partial one. */
import { dirname } from "node:path";
import type { Disk, DiskFile } from "../../ports/index.ts";
import { writeDatabase } from "../../storage/bolt/index.ts";

interface Target {
  readonly path: string;
  /** The temporary file, in the same directory. */
  readonly partial: string;
  /** Appends to the file before it is synced. */
  finish?(file: DiskFile): Promise<void>;
}

/** Replaces the database atomically: writes a temporary file, fsyncs it and renames it to `path`. */
export async function replaceDatabase(
  disk: Disk,
  { path, partial, finish }: Target,
  content: Parameters<typeof writeDatabase>[0],
): Promise<void> {
  const file = await disk.open(partial, "create");
  try {
    for (const _ of writeDatabase(content, { write: (bytes, position) => file.writeNow([bytes], position) }));
    await finish?.(file);
    await file.sync();
  } catch (error) {
    await disk.remove(partial);
    throw error;
  } finally {
    await file.close();
  }

  await disk.rename(partial, path);
  await disk.syncDirectory(dirname(path));
}
