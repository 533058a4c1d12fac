/** Unpacks a zip archive that holds one file, as the compressed snapshots of k3s and RKE2 do. */
import type { FileHandle } from "node:fs/promises";
import { crc32 } from "node:zlib";
import type { Entry } from "yauzl";
import { spool } from "./spool.ts";

const signature = "PK\x03\x04";

/** An intact archive that is not of the supported kind. */
class UnsupportedZipError extends Error {}

/**
 * Returns `handle` itself unless it is a zip archive. Otherwise closes it, and returns a temporary copy of the file in
 * it.
 */
export async function unzipped(handle: FileHandle, path: string): Promise<FileHandle> {
  const start = Buffer.alloc(signature.length);
  await handle.read(start, 0, start.length, 0);
  if (start.toString("latin1") !== signature) return handle;

  return await spool(contentOf(handle, path)).finally(() => handle.close());
}

/** Yields the content of the archive's only file. Throws unless it has the stated size and checksum. */
async function* contentOf(handle: FileHandle, path: string): AsyncGenerator<Uint8Array> {
  const { fromFdPromise } = await import("yauzl");

  try {
    // Decoding would also refuse absolute names, which do no harm here.
    const zip = await fromFdPromise(handle.fd, { decodeStrings: false });
    const entry = await onlyFileOf(zip.eachEntry());

    let checksum = 0;
    for await (const chunk of await zip.openReadStreamPromise(entry)) {
      checksum = crc32(chunk, checksum);
      yield chunk;
    }
    if (checksum !== entry.crc32) throw new Error("wrong checksum");
  } catch (error) {
    const { message } = error as Error;
    if (error instanceof UnsupportedZipError) throw new Error(`${path}: ${message}; unpack it with unzip`);
    throw new Error(`${path}: the zip archive is damaged or cut off (${message})`);
  }
}

async function onlyFileOf(entries: AsyncIterable<Entry>): Promise<Entry> {
  let file: Entry | undefined;
  for await (const entry of entries) {
    if (/\/$|^__MACOSX\//.test(entry.fileNameRaw.toString())) continue;
    if (file !== undefined) throw new UnsupportedZipError("the zip archive has several files");
    file = entry;
  }

  if (file === undefined) throw new UnsupportedZipError("the zip archive has no file");
  if (!file.canDecodeFileData())
    throw new UnsupportedZipError("the zip archive is encrypted or has an unusual compression");
  return file;
}
