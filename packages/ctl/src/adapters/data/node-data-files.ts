/**
 * Data files on this machine's disk. A folder of its own, so that `etcdctl` does not carry the server's storage along.
 */
import { createHash } from "node:crypto";
import { open, stat } from "node:fs/promises";
import { join } from "node:path";
import {
  backUpDirectory,
  defragmentDirectory,
  exportDirectory,
  rebuildDirectory,
  restoreDirectory,
} from "@etcd-ts/server/node";
import type { DataFile, DataFiles } from "../../ports/index.ts";

const pieceBytes = 1024 * 1024;

/** Gives access to data files of this machine. */
export const nodeDataFiles: DataFiles = {
  async open(path) {
    const handle = await open(path, "r");
    return {
      sizeBytes: async () => (await handle.stat()).size,
      read: async (into, position) => (await handle.read(into, 0, into.length, position)).bytesRead,
      close: () => handle.close(),
    };
  },

  async sha256(file: DataFile, sizeBytes: number) {
    const hash = createHash("sha256");
    // One piece is read while the other is hashed.
    let [piece, other] = [new Uint8Array(pieceBytes), new Uint8Array(pieceBytes)];
    const read = (into: Uint8Array, at: number) =>
      file.read(into.subarray(0, Math.min(pieceBytes, sizeBytes - at)), at);
    let reading = read(piece, 0);
    for (let at = 0; at < sizeBytes; ) {
      const size = await reading;
      if (size === 0) break;
      at += size;
      reading = read(other, at);
      hash.update(piece.subarray(0, size));
      [piece, other] = [other, piece];
    }
    await reading;
    return hash.digest();
  },

  async restore(file, restoring) {
    await restoreDirectory(file, restoring);
  },

  async defragment(dataDir, timeoutMs) {
    await defragmentDirectory(dataDir, timeoutMs);
  },

  rebuild: rebuildDirectory,

  exportStore: (from, timeoutMs) => exportDirectory(from, timeoutMs),

  backUp: (from, to) => backUpDirectory(from, to),

  hasStore: (dataDir) =>
    stat(join(dataDir, "member", "store")).then(
      (found) => found.isDirectory(),
      () => false,
    ),
};
