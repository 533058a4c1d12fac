/** In-memory files, for tests that read a file or compare written bytes. */

import type { BoltBucket } from "../bolt-bucket.ts";
import type { BoltFile } from "../bolt-file.ts";
import type { FilePiece } from "../encode-file.ts";
import type { BoltSource } from "../page-reader.ts";

/** Returns an in-memory file that has these bytes as its content. */
export function sourceOf(bytes: Uint8Array): BoltSource {
  return {
    sizeBytes: async () => bytes.length,
    read: async (into, position) => {
      const found = bytes.subarray(position, position + into.length);
      into.set(found);
      return found.length;
    },
  };
}

/** Assembles a file from pieces. With `isStream`, each must start where the previous one ends. */
export async function collect(pieces: AsyncIterable<FilePiece>, { isStream = false } = {}): Promise<Uint8Array> {
  const all: FilePiece[] = [];
  let end = 0;
  for await (const piece of pieces) {
    if (isStream && piece.position !== end) throw new Error(`a piece at ${piece.position} behind ${end} bytes`);
    all.push(piece);
    end = Math.max(end, piece.position + piece.bytes.length);
  }

  const file = new Uint8Array(end);
  for (const { position, bytes } of all) file.set(bytes, position);
  return file;
}

/** Lists a bucket as `key=value` lines. Keys of nested buckets are prefixed with the bucket's name. */
export async function listOf(bucket: BoltBucket): Promise<string[]> {
  const lines: string[] = [];
  for await (const entries of bucket.slices()) {
    for (const entry of entries) {
      const key = textOf(entry.key);
      if (!entry.isBucket) lines.push(`${key}=${textOf(entry.value)}`);
      else for (const line of ["", ...(await listOf(bucket.open(entry)))]) lines.push(`${key}/${line}`);
    }
  }
  return lines;
}

/** Checks a bbolt file for corruption, and returns all its buckets and keys as lines of text. */
export async function readWhole(file: BoltFile): Promise<string[]> {
  await file.check();
  return listOf(file.root);
}

/** Converts bytes to a string with one character per byte. */
export function textOf(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

/** Converts a string from `textOf` back to bytes. */
export function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}
