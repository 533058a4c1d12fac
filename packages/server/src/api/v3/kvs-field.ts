/**
 * Encodes the `kvs` field of a RangeResponse directly from the cursor into a reused scratch buffer, which avoids one
 * allocation per key-value.
 */
import { type ResponseHeader, raw, sizeOfVarint32, writeBytes } from "@etcd-ts/proto";
import type { RangeCursor, SliceBudget } from "../../state/mvcc/index.ts";

/** The protobuf tag of the `kvs` field of a RangeResponse. */
export const kvsTag = 0x12;
/** Maximum size in bytes of a message that Go's gRPC lets a server send or a client receive. */
export const messageBytesMax = 2 ** 31 - 1;
const scratchBytes = 64 * 1024;
/**
 * Maximum size in bytes of a scratch buffer that is kept for reuse. It fits a 1 MiB slice of a range plus one more
 * key-value.
 */
const scratchBytesMax = 2 * 1024 * 1024;

let scratch = new Uint8Array(scratchBytes);

/** Returns the encoded `kvs` field for the next slice of a range. The result is valid until the next call. */
export function readKvs(cursor: RangeCursor, budget: SliceBudget): Uint8Array {
  let end = 0;
  cursor.visit(budget, (kv) => {
    const start = end;
    end += fieldBytes(kv.length);
    if (end > scratch.length) scratch = grown(scratch.subarray(0, start), end);
    writeBytes(scratch, end, kv);
    scratch[start] = kvsTag;
  });

  const kvs = scratch.subarray(0, end);
  if (scratch.length > scratchBytesMax) scratch = new Uint8Array(scratchBytes);
  return kvs;
}

/**
 * Returns the encoded fields before and after the key-values. Concatenated protobuf encodings decode as one merged
 * message.
 */
export function envelopeOf(header: ResponseHeader, { more, count }: RangeCursor): [head: Uint8Array, tail: Uint8Array] {
  const head = raw.RangeResponseRaw.encode({ header, kvs: [], more: false, count: 0 });
  return [head, raw.RangeResponseRaw.encode({ header: undefined, kvs: [], more, count })];
}

/** Returns the encoded size of a key-value in the field, including tag and length. */
export function fieldBytes(sizeBytes: number): number {
  return 1 + sizeOfVarint32(sizeBytes) + sizeBytes;
}

function grown(bytes: Uint8Array, neededBytes: number): Uint8Array<ArrayBuffer> {
  const larger = new Uint8Array(Math.max(neededBytes, bytes.length * 2));
  larger.set(bytes);
  return larger;
}
