/**
 * Compresses record payloads. The format is the uncompressed size in 4 bytes, little endian, followed by one LZ4 block
 * (https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md). The lz4-napi library is used only to compress. Its
 * decompressor allocates a buffer for each call, so it takes 1.5 times as long as this module's `decompress`, which
 * decodes into the reader's buffer.
 */
import { nativeLibrary } from "../system/native-libraries.ts";

/**
 * The store size from which writes are compressed. In a smaller store, compression would save little space, and would
 * slow down every range request (ADR 0019).
 */
export const compressionFromBytes = 256 * 1024 * 1024;
/** Maximum size in bytes of a payload that is compressed; a larger one would block the event loop on every read. */
export const compressedBytesMax = 64 * 1024;
/**
 * Number of spare bytes that the buffers of `decompress` need, because it reads and writes past the end of its input
 * and output.
 */
export const slackBytes = 8;

const compressedBytesMin = 512;
const ratioMax = 0.8;
const sizeBytes = 4;
const matchBytesMin = 4;
/**
 * Sample size and threshold of `looksRandom`. 64 sampled bytes have about 57 distinct values in random data, and about
 * 30 in text.
 */
const sample = { bytes: 64, distinctMax: 48 } as const;
const seen = new Uint8Array(256);

/** A buffer, with views for byte and word access. */
export interface Workspace {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/**
 * Returns the compressed form of a payload; undefined if it is too small, too large or looks random, saves too little,
 * or fails.
 */
export function compress(payload: Uint8Array): Uint8Array | undefined {
  if (payload.length < compressedBytesMin || payload.length > compressedBytesMax || looksRandom(payload)) {
    return undefined;
  }

  try {
    const bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.length);
    const compressed = nativeLibrary("lz4-napi").compressSync(bytes);
    return compressed.length <= ratioMax * payload.length ? compressed : undefined;
  } catch {
    // Loading the library can fail for lack of a free file descriptor. Compression only saves space, so that must not
    // fail a commit.
    return undefined;
  }
}

/**
 * Returns whether a payload looks encrypted or already compressed. The check takes a fiftieth of the time of trying to
 * compress it.
 */
function looksRandom(payload: Uint8Array): boolean {
  const step = Math.floor(payload.length / sample.bytes);
  let distinct = 0;
  seen.fill(0);
  for (let i = 0; i < sample.bytes; i++) {
    const byte = payload[i * step]!;
    distinct += 1 - seen[byte]!;
    seen[byte] = 1;
  }
  return distinct > sample.distinctMax;
}

/**
 * Decompresses the first `size` bytes of `source` into `target` from `offset` on, and returns the end offset in
 * `target`. The input must be a verified result of `compress`.
 */
export function decompress(
  source: Workspace,
  { size, target, offset }: { readonly size: number; readonly target: Workspace; readonly offset: number },
): number {
  const { bytes: input, view: inputView } = source;
  const { bytes: output, view: outputView } = target;
  for (let read = sizeBytes, written = offset; ; ) {
    const token = input[read++]!;
    let literals = token >> 4;
    for (let more = literals === 15; more; more = input[read++] === 255) literals += input[read]!;
    for (let i = 0; i < literals; i += 8) {
      outputView.setInt32(written + i, inputView.getInt32(read + i, true), true);
      outputView.setInt32(written + i + 4, inputView.getInt32(read + i + 4, true), true);
    }
    read += literals;
    written += literals;
    if (read >= size) return written;
    const from = written - inputView.getUint16(read, true);
    read += 2;
    let match = token & 15;
    for (let more = match === 15; more; more = input[read++] === 255) match += input[read]!;
    match += matchBytesMin;
    // A match may overlap its own output, which repeats a pattern.
    if (written - from < 4) for (let i = 0; i < match; i++) output[written + i] = output[from + i]!;
    else {
      for (let i = 0; i < match; i += 8) {
        outputView.setInt32(written + i, outputView.getInt32(from + i, true), true);
        outputView.setInt32(written + i + 4, outputView.getInt32(from + i + 4, true), true);
      }
    }
    written += match;
  }
}
