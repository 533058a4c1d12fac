/** Defragments the database file of a stopped Go etcd member. The result is still usable by Go etcd. */

import { chmod, chown, type FileHandle, open, realpath } from "node:fs/promises";
import { dirname } from "node:path";
import { BoltFile, type BucketSlice, encodeFile } from "@etcd-ts/bbolt";
import { type Disk, DiskError, diskErrorCodes } from "../../ports/index.ts";
import { system } from "../system/system.ts";

/**
 * Atomically replaces a bbolt file with a copy that has no free pages, and the same owner and mode. Rejects with
 * `ELOCKED` if another process has it open, and with `BoltCorruptionError` if it is corrupt; the file is then
 * unchanged.
 */
export async function rewriteBoltFile(disk: Disk, name: string): Promise<void> {
  const path = await realpath(name);
  const original = await open(path, "r+");
  try {
    if (!system.tryLock(original.fd, "bbolt")) throw new DiskError(diskErrorCodes.locked, { operation: "lock", path });

    const { size, uid, gid, mode } = await original.stat();
    const database = await BoltFile.open({
      sizeBytes: async () => size,
      read: async (into, position) => (await original.read(into, 0, into.length, position)).bytesRead,
    });
    await database.check();

    await replace(disk, { path, original, database, uid, gid, mode });
  } finally {
    await original.close();
  }
}

interface Replacement {
  readonly path: string;
  readonly original: FileHandle;
  readonly database: BoltFile;
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

async function replace(disk: Disk, { path, original, database, uid, gid, mode }: Replacement): Promise<void> {
  // etcd removes files with this prefix when it starts.
  const temporary = `${path}.tmp.defrag`;
  await disk.remove(temporary);

  const copy = await disk.open(temporary, "create");
  try {
    await chown(temporary, uid, gid);
    await chmod(temporary, mode);
    const pieces = encodeFile(contentOf(database), { pageSizeBytes: database.pageSizeBytes });
    for await (const { bytes, position } of pieces) copy.writeNow([bytes], position);
    await copy.sync();

    if (system.protectsOpenFiles) await original.close();
    await disk.rename(temporary, path);
    await disk.syncDirectory(dirname(path));
  } finally {
    await copy.close();
    await disk.remove(temporary);
  }
}

async function* contentOf({ root }: BoltFile): AsyncGenerator<BucketSlice> {
  for await (const buckets of root.slices()) {
    for (const bucket of buckets) {
      // An empty bucket must exist in the copy too.
      yield { bucket: bucket.key, entries: [] };

      for await (const entries of root.open(bucket).slices()) {
        if (entries.some(({ isBucket }) => isBucket)) throw new Error("not an etcd database: it has nested buckets");
        yield { bucket: bucket.key, entries };
      }
    }
  }
}
