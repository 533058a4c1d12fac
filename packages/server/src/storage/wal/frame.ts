/**
 * The framing of WAL records: an 8-byte little-endian header, the record, then padding to a multiple of eight, so that
 * a header never spans two sectors and cannot be torn.
 *
 *     bits 0-55            bits 56-58        bits 59-62   bit 63
 *     record size, bytes   padding, bytes    zero         set when there is padding
 *
 * A zero header marks the end of the segment; preallocated space follows. WALs of etcd before 2.3 have no padding.
 */
export const frameHeaderBytes = 8;

/** WAL record types, by the value of the record's first field. */
export const recordTypes = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const;
export type RecordType = (typeof recordTypes)[keyof typeof recordTypes];

/**
 * Maximum record size in bytes, which limits how much memory a corrupt frame header can cause to be allocated. etcd 3.4
 * reads records of up to 10 MiB, and later releases up to the file size. Entries are limited by `--max-request-bytes`,
 * whose default is far below either limit.
 */
export const recordBytesMax = 256 * 1024 * 1024;

/** The sizes that a frame header holds. */
export interface Frame {
  readonly recordBytes: number;
  readonly paddingBytes: number;
}

/** Returns the number of padding bytes after a record of this size. */
export function paddingOf(recordBytes: number): number {
  return -recordBytes & 7;
}

/** Writes the header of a record of `recordBytes` at `offset`. */
export function writeFrameHeader(buffer: Uint8Array, offset: number, recordBytes: number): void {
  const padding = paddingOf(recordBytes);
  buffer[offset] = recordBytes;
  buffer[offset + 1] = recordBytes >>> 8;
  buffer[offset + 2] = recordBytes >>> 16;
  buffer[offset + 3] = recordBytes >>> 24;
  buffer[offset + 4] = 0;
  buffer[offset + 5] = 0;
  buffer[offset + 6] = 0;
  buffer[offset + 7] = padding === 0 ? 0 : 0x80 | padding;
}

/**
 * Reads a frame header; returns undefined for a zero header, which ends the segment. The size is not validated and may
 * be up to 2^56.
 */
export function readFrameHeader(bytes: Uint8Array, offset: number): Frame | undefined {
  let recordBytes = 0;
  for (let i = 6; i >= 0; i--) recordBytes = recordBytes * 256 + bytes[offset + i]!;
  const top = bytes[offset + 7]!;
  if (recordBytes === 0 && top === 0) return undefined;
  return { recordBytes, paddingBytes: top & 0x80 ? top & 7 : 0 };
}
