/** Opens a file or a pipe so that it can be read several times, with the same content each time. */
import { createHash } from "node:crypto";
import { existsSync, fstatSync, readSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { systemPath } from "@etcd-ts/wire/node";
import type { InputFile } from "../ports/index.ts";
import { spool, unzipped } from "./unpack/index.ts";

/**
 * The minimum size of an asynchronous read. Shorter reads are synchronous, which is faster than passing them to the
 * thread pool.
 */
const asyncReadBytesMin = 16 * 1024;

/**
 * Opens a path, or `stdin` for `-`. A zip archive is unpacked. A read rejects if the file has been modified since it
 * was opened.
 */
export async function openInputFile(path: string, stdin: AsyncIterable<Uint8Array>): Promise<InputFile> {
  const opened = path === "-" ? await spool(stdin) : await openSeekable(path);
  const handle = await unzipped(opened, path === "-" ? "standard input" : path);
  const { size, mtimeMs } = await handle.stat();

  return {
    sizeBytes: async () => size,
    close: () => handle.close(),

    async read(into, position) {
      const count =
        into.length < asyncReadBytesMin
          ? readSync(handle.fd, into, 0, into.length, position)
          : (await handle.read(into, 0, into.length, position)).bytesRead;

      const now = fstatSync(handle.fd);
      if (now.size !== size || now.mtimeMs !== mtimeMs) throw new Error(`${path} was modified while it was being read`);
      return count;
    },

    async sha256(sizeBytes) {
      const hash = createHash("sha256");
      const stream = handle.createReadStream({ start: 0, end: sizeBytes - 1, autoClose: false });
      for await (const chunk of stream) hash.update(chunk);
      return hash.digest();
    },
  };
}

async function openSeekable(path: string): Promise<FileHandle> {
  const handle = await open(systemPath(path), "r");
  const stats = await handle.stat();
  if (stats.isFile()) return handle;

  try {
    if (stats.isDirectory()) throw new Error(folderMessage(path));
    if (stats.isCharacterDevice()) throw new Error(`${path} is a device; pass a file, or - for standard input`);
    return await spool(handle.createReadStream());
  } finally {
    await handle.close();
  }
}

function folderMessage(path: string): string {
  if (existsSync(join(path, "member", "store"))) {
    return (
      `${path} is a data directory; pass a snapshot from "etcdctl snapshot save" or, ` +
      'if the member is stopped, "etcdutl export --snapshot"'
    );
  }
  return `${path} is a folder; for a backup, pass ${pathToFileURL(path).href}`;
}
