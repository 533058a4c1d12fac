/**
 * The encoding of a batch, and the hash chain. A batch is its ID followed by one record per log index, with big-endian
 * integers:
 *
 *   | 8 bytes writer | 8 bytes sequence |   then for each record   | 1 byte kind | 4 bytes length | 8 bytes term, for a duty | data |
 *
 * The ID makes the hash of every batch unique, even if it repeats the entries of another.
 */
import { encodeText } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import type { OpenDigest } from "../../ports/index.ts";

/**
 * The kinds of record. Each takes one log index; those that are not applied reach the state machine as empty entries.
 */
export const recordKinds = {
  /** An ordinary log entry, which is applied whatever the current term is. */
  entry: 0,
  /**
   * A log entry that only the leader may propose. It is applied only if it was committed in the term that the record
   * names.
   */
  duty: 1,
  /** A message from one server to others. */
  message: 2,
} as const;

/** One record of a batch. */
export interface JournalRecord {
  readonly kind: (typeof recordKinds)[keyof typeof recordKinds];
  /** The term of a leader-only entry (`duty`); otherwise 0. */
  readonly term: number;
  readonly data: Uint8Array;
}

const idBytes = 16;
const headerBytes = 5;
const termBytes = 8;

/** Encodes records as the data of a batch, in a new buffer. */
export function encodeBatch(
  records: readonly JournalRecord[],
  { writer, sequence }: { readonly writer: bigint; readonly sequence: number },
): Uint8Array {
  let sizeBytes = idBytes;
  for (const { kind, data } of records) sizeBytes += headerBytesOf(kind) + data.length;
  const bytes = new Uint8Array(sizeBytes);
  const view = new DataView(bytes.buffer);
  view.setBigUint64(0, writer);
  view.setBigUint64(8, BigInt(sequence));

  let at = idBytes;
  for (const { kind, term, data } of records) {
    bytes[at] = kind;
    view.setUint32(at + 1, data.length);
    if (kind === recordKinds.duty) view.setBigUint64(at + headerBytes, BigInt(term));
    at += headerBytesOf(kind);
    bytes.set(data, at);
    at += data.length;
  }

  return bytes;
}

/** Decodes a batch whose hash has been verified. The records' data are views into `bytes`. */
export function decodeBatch(bytes: Uint8Array): JournalRecord[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const records: JournalRecord[] = [];
  for (let at = idBytes; at < bytes.length; ) {
    const kind = bytes[at] as JournalRecord["kind"];
    assert(kind <= recordKinds.message, "a batch has only the record kinds of its journal's format");
    const term = kind === recordKinds.duty ? Number(view.getBigUint64(at + headerBytes)) : 0;
    const start = at + headerBytesOf(kind);
    at = start + view.getUint32(at + 1);
    records.push({ kind, term, data: bytes.subarray(start, at) });
  }

  return records;
}

function headerBytesOf(kind: JournalRecord["kind"]): number {
  return kind === recordKinds.duty ? headerBytes + termBytes : headerBytes;
}

/** Returns the SHA-256 of the parts, one after another. */
export function sha256(openDigest: OpenDigest, ...parts: readonly Uint8Array[]): Uint8Array {
  const digest = openDigest();
  for (const part of parts) digest.update(part);
  return digest.finish();
}

/** Returns the chain hash that a new journal starts with. */
export function initialHash(openDigest: OpenDigest, clusterId: bigint): Uint8Array {
  return sha256(openDigest, encodeText(`etcd journal ${clusterId.toString(16)}`));
}
