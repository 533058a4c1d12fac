/**
 * Unpacks a zip archive that holds one file, as the compressed snapshots of k3s and RKE2 do. The offsets of the fields
 * are those of PKWARE's APPNOTE.TXT, sections 4.3 and 4.5.3.
 */
import type { FileHandle } from "node:fs/promises";
import { pipeline } from "node:stream";
import { crc32, createInflateRaw } from "node:zlib";
import { spool } from "./spool.ts";

const signatures = { file: "PK\x03\x04", entry: "PK\x01\x02", end: "PK\x05\x06", zip64Locator: "PK\x06\x07" };
const headerBytes = { file: 30, entry: 46, end: 22, zip64Locator: 20, zip64End: 56 };
const methods = { stored: 0, deflate: 8 };
const commentBytesMax = 0xffff;
const directoryBytesMax = 64 * 1024;
/** The value of a 32-bit field whose real value is in the entry's Zip64 field. */
const inZip64 = 0xffffffff;

/** A file of the archive, as the central directory describes it. */
interface Entry {
  readonly name: string;
  readonly isReadable: boolean;
  readonly isStored: boolean;
  readonly checksum: number;
  readonly plainBytes: number;
  readonly packedBytes: number;
  readonly offset: number;
}

const damaged = () => new Error("the zip archive is damaged or cut off");

/**
 * Returns `handle` itself unless it is a zip archive. Otherwise closes it, and returns a temporary copy of the file in
 * it.
 */
export async function unzipped(handle: FileHandle, path: string): Promise<FileHandle> {
  const start = Buffer.alloc(signatures.file.length);
  await handle.read(start, 0, start.length, 0);
  if (start.toString("latin1") !== signatures.file) return handle;

  try {
    const files = (await readDirectory(handle)).filter(({ name }) => !/\/$|^__MACOSX\//.test(name));
    const [entry] = files;
    const advice = "unpack it with unzip";
    if (entry === undefined || files.length > 1)
      throw new Error(`the zip archive has ${files.length} files; ${advice}`);
    if (!entry.isReadable) throw new Error(`the zip archive is encrypted or has an unusual compression; ${advice}`);

    return await spool(contentOf(handle, entry));
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    const isDamage = error instanceof RangeError || code.startsWith("Z_");
    throw new Error(`${path}: ${isDamage ? damaged().message : message}`);
  } finally {
    await handle.close();
  }
}

async function readAt(handle: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(length), 0, length, position);
  if (bytesRead < length) throw damaged();
  return buffer;
}

/** Returns the entries at the start of the central directory. That is all of them, unless there are hundreds. */
async function readDirectory(handle: FileHandle): Promise<Entry[]> {
  const { size } = await handle.stat();
  const tailBytes = Math.min(size, headerBytes.zip64Locator + headerBytes.end + commentBytesMax);
  const tail = await readAt(handle, size - tailBytes, tailBytes);
  const endAt = tail.lastIndexOf(signatures.end);
  if (endAt < 0) throw damaged();

  let offset = tail.readUInt32LE(endAt + 16);
  const locatorAt = endAt - headerBytes.zip64Locator;
  if (tail.toString("latin1", locatorAt, locatorAt + 4) === signatures.zip64Locator) {
    const zip64End = await readAt(handle, Number(tail.readBigUInt64LE(locatorAt + 8)), headerBytes.zip64End);
    offset = Number(zip64End.readBigUInt64LE(48));
  }

  const entries: Entry[] = [];
  let rest = await readAt(handle, offset, Math.min(directoryBytesMax, size - offset));
  while (rest.length >= headerBytes.entry && rest.toString("latin1", 0, 4) === signatures.entry) {
    const extraAt = headerBytes.entry + rest.readUInt16LE(28);
    const commentAt = extraAt + rest.readUInt16LE(30);
    entries.push(entryOf(rest.subarray(0, extraAt), rest.subarray(extraAt, commentAt)));
    rest = rest.subarray(commentAt + rest.readUInt16LE(32));
  }
  return entries;
}

function entryOf(header: Buffer, extra: Buffer): Entry {
  // The Zip64 field has the ID 1. It holds, in this order, only those of the three numbers that overflow.
  let zip64 = extra;
  while (zip64.length >= 4 && zip64.readUInt16LE(0) !== 1) zip64 = zip64.subarray(4 + zip64.readUInt16LE(2));
  let overflows = 0;
  const numberAt = (at: number) =>
    header.readUInt32LE(at) === inZip64 ? Number(zip64.readBigUInt64LE(4 + 8 * overflows++)) : header.readUInt32LE(at);

  const isEncrypted = (header.readUInt16LE(8) & 1) !== 0;
  const method = header.readUInt16LE(10);
  return {
    name: header.toString("latin1", headerBytes.entry),
    isReadable: !isEncrypted && (method === methods.stored || method === methods.deflate),
    isStored: method === methods.stored,
    checksum: header.readUInt32LE(16),
    plainBytes: numberAt(24),
    packedBytes: numberAt(20),
    offset: numberAt(42),
  };
}

/** Yields the content of a file. Throws unless it has the stated size and checksum. */
async function* contentOf(handle: FileHandle, entry: Entry): AsyncGenerator<Uint8Array> {
  const header = await readAt(handle, entry.offset, headerBytes.file);
  const start = entry.offset + headerBytes.file + header.readUInt16LE(26) + header.readUInt16LE(28);
  if (entry.packedBytes === 0) return;

  // The pipeline passes an error on to its last stream, so its callback has nothing to do.
  const packed = handle.createReadStream({ start, end: start + entry.packedBytes - 1, autoClose: false });
  const chunks: AsyncIterable<Buffer> = entry.isStored ? packed : pipeline(packed, createInflateRaw(), () => {});

  let bytes = 0;
  let checksum = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > entry.plainBytes) throw damaged();
    checksum = crc32(chunk, checksum);
    yield chunk;
  }
  if (bytes !== entry.plainBytes || checksum !== entry.checksum) throw damaged();
}
