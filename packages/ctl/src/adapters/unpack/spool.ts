/** Keeps the content of a stream in a temporary file, so that it can be read several times. */
import { randomUUID } from "node:crypto";
import { type FileHandle, open, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Copies a stream to a private temporary file. The file is unlinked before it is written, so that even a crash leaves
 * no data behind.
 */
export async function spool(chunks: AsyncIterable<Uint8Array>): Promise<FileHandle> {
  const path = join(tmpdir(), `etcdctl-${randomUUID()}`);
  const handle = await open(path, "wx+", 0o600);

  try {
    await rm(path);
    await writeFile(handle, chunks);
    return handle;
  } catch (error) {
    await handle.close();
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    throw new Error(`no space left in ${tmpdir()} for a temporary copy; set TMPDIR to a folder with more space`);
  }
}
