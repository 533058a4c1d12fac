/**
 * Distinguishes a torn (partially written) record from a corrupt one. Disks write sectors atomically and WAL space is
 * zeroed in advance, so the unwritten sectors of a torn record read as zeros.
 */

/** The smallest unit that a disk writes atomically. */
const sectorBytes = 512;
/** Maximum size in bytes of the record fields that precede the data: type, checksum and data length. */
const fieldsBytesMax = 16;

/**
 * The result of inspecting an invalid record for signs of a torn write.
 * `zeros`: a sector of the record was never written. `contradiction`: the fields before the data are present but do not
 * match the frame, so the frame is corrupt. `none`: neither applies.
 */
export type TornEvidence = "zeros" | "contradiction" | "none";

/**
 * Inspects `framed`, the bytes of a record after its frame header, for signs of a torn write. `framed` is cut short if
 * the file ends first, and `fileOffset` is its position in the file.
 */
export function tornEvidence(framed: Uint8Array, options: { fileOffset: number; recordBytes: number }): TornEvidence {
  const missing = firstZeroSector(framed, options.fileOffset);
  const fieldsVisible = framed.byteLength >= Math.min(fieldsBytesMax, options.recordBytes);
  if (missing !== undefined && missing < fieldsBytesMax) return "zeros";
  if (fieldsVisible && claimedBytes(framed) !== options.recordBytes) return "contradiction";
  return missing === undefined ? "none" : "zeros";
}

/** Returns the number of bytes from a file offset to the end of its sector. */
export function bytesToSectorEnd(offset: number): number {
  return sectorBytes - (offset % sectorBytes);
}

/** Returns the offset in `bytes` of the first all-zero sector, counting partial sectors at either end. */
function firstZeroSector(bytes: Uint8Array, fileOffset: number): number | undefined {
  for (let at = 0; at < bytes.byteLength; ) {
    const end = Math.min(bytes.byteLength, at + bytesToSectorEnd(fileOffset + at));
    if (bytes.subarray(at, end).every((byte) => byte === 0)) return at;
    at = end;
  }
  return undefined;
}

/**
 * Returns the record size that the record's own protobuf fields imply, or undefined if they are malformed. The fields
 * must be in the order in which every etcd release writes them.
 */
function claimedBytes(bytes: Uint8Array): number | undefined {
  const reader = { bytes, at: 0 };
  if (bytes[reader.at++] !== 0x08 || varint(reader) === undefined) return undefined;
  if (bytes[reader.at++] !== 0x10 || varint(reader) === undefined) return undefined;
  if (bytes[reader.at] !== 0x1a) return reader.at;
  reader.at++;
  const dataBytes = varint(reader);
  return dataBytes === undefined ? undefined : reader.at + dataBytes;
}

function varint(reader: { readonly bytes: Uint8Array; at: number }): number | undefined {
  let value = 0;
  for (let scale = 1; scale < 2 ** 35; scale *= 128) {
    const byte = reader.bytes[reader.at++];
    if (byte === undefined) return undefined;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return value;
  }
  return undefined;
}
