/**
 * Writes a new file in large pieces, and syncs as it goes. One fsync at the end of a large backup would keep the disk
 * busy for seconds, and delay every write of a member on the same disk.
 */
import { promises as files } from "node:fs";
import { systemPath } from "@etcd-ts/wire/node";
import type { FileWriter } from "../ports/index.ts";
import { fileErrorText } from "../text/index.ts";
import { removeOnExit } from "./remove-on-exit.ts";

const ownerOnly = 0o600;
const pieceBytes = 1024 * 1024;
const syncBytes = 16 * 1024 * 1024;

/**
 * Creates or replaces a file that only its owner can read. A failed write or sync rejects a later `write`, or `finish`.
 * If the process is interrupted before `finish` or `close`, the file is removed, because it may hold secrets.
 */
export async function createFileWriter(path: string): Promise<FileWriter> {
  // Remove and recreate the file instead of truncating it, because another process may still be writing to the same
  // path.
  await files.rm(systemPath(path), { force: true });
  const file = await files.open(systemPath(path), "wx", ownerOnly);
  const keep = removeOnExit(path);
  const piece = new Uint8Array(pieceBytes);

  const fail = (error: Error) => Promise.reject(new Error(fileErrorText(Object.assign(error, { path }))));

  let used = 0;
  let unsyncedBytes = 0;
  let syncing = Promise.resolve();
  const flush = async () => {
    for (let at = 0; at < used; ) at += (await file.write(piece, at, used - at)).bytesWritten;
    unsyncedBytes += used;
    used = 0;
    if (unsyncedBytes < syncBytes) return;
    unsyncedBytes = 0;
    await syncing;
    syncing = file.datasync();
    syncing.catch(() => {});
  };

  return {
    async write(bytes) {
      for (let at = 0; at < bytes.length; ) {
        const part = bytes.subarray(at, at + pieceBytes - used);
        piece.set(part, used);
        used += part.length;
        at += part.length;
        if (used === pieceBytes) await flush().catch(fail);
      }
    },
    async finish() {
      await flush().catch(fail);
      await syncing.catch(fail);
      await file.sync().catch(fail);
      const [written, named] = await Promise.all([file.stat(), files.stat(systemPath(path)).catch(() => undefined)]);
      if (written.ino !== named?.ino) throw new Error(`${path} was replaced by another process`);
      await file.close().finally(keep);
    },
    close: () => file.close().finally(keep),
  };
}
