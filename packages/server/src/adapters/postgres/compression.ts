/**
 * Compresses batches and checkpoint chunks in the etcd server, so that the shared database writes, replicates and sends
 * fewer bytes. A row stores its original size, and its data is compressed if and only if it is shorter than that size.
 * Compressed data consists of the original size in 4 bytes little endian, followed by one LZ4 block.
 */
import { nativeLibrary } from "../system/native-libraries.ts";
import { bytesOf } from "./rows.ts";

const compressedBytesMin = 1024;
const ratioMax = 0.9;
const sizeBytes = 4;

/**
 * Returns the bytes to store: the compressed data, or the original if it is below 1 KiB or compression saves too
 * little.
 */
export function compress(data: Uint8Array): Uint8Array {
  if (data.length < compressedBytesMin) return data;
  const compressed = nativeLibrary("lz4-napi").compressSync(Buffer.from(data.buffer, data.byteOffset, data.length));
  return compressed.length <= ratioMax * data.length ? compressed : data;
}

/**
 * Returns the original data of a row. Corrupt data is returned as stored, so that the caller's hash or checksum reports
 * it.
 */
export function decompress(stored: Buffer, size: number): Uint8Array {
  const isCompressed = stored.length < size && stored.length > sizeBytes && stored.readUInt32LE(0) === size;
  if (!isCompressed) return bytesOf(stored);
  const { uncompressSync } = nativeLibrary("lz4-napi");
  try {
    return bytesOf(uncompressSync(stored));
  } catch {
    return bytesOf(stored);
  }
}
