/**
 * Responds to a DeleteRange. The keys are already deleted, so a large response is never rejected for lack of memory or
 * queue space.
 */
import { etcdError, raw, writeBytes } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { fieldBytes, messageBytesMax } from "./kvs-field.ts";
import type { LongRead } from "./long-reads.ts";
import type { ReadTxnParts } from "./read-txn.ts";
import { failApplied, reportWrite } from "./write-txn-response.ts";

const prevKvsTag = 0x1a;
/**
 * Maximum numbers of bytes and keys that are encoded before yielding. A response with at most `keysMax` keys is sent at
 * once.
 */
const slice = { bytesMax: 256 * 1024, keysMax: 2048 } as const;

/** Sends a DeleteRange response. One with many previous key-values is sent in pieces, over several time slices. */
export function respondToDelete(
  { router, reads, call }: Omit<ReadTxnParts, "member">,
  response: raw.DeleteRangeResponseRaw,
): void {
  if (response.prevKvs.length <= slice.keysMax) return call.reply(raw.DeleteRangeResponseRaw.encode(response));
  const head = raw.DeleteRangeResponseRaw.encode({ ...response, prevKvs: [] });
  if (call.cancelled) return call.reply(head);

  function* send(): LongRead {
    if (!(yield* reportWrite(call, head))) return;
    yield reads.afterWrites;
    yield* sendInPieces(call, head, response.prevKvs);
  }
  call.onCancel(
    reads.run(send(), (error) => failApplied({ router, call }, error, response.header?.revision ?? 0), call),
  );
}

function* sendInPieces(call: UnaryCall, head: Uint8Array, kvs: readonly Uint8Array[]): LongRead {
  const runs: { from: number; to: number; bytes: number }[] = [];
  for (let to = 0; to < kvs.length; yield) {
    const from = to;
    let bytes = 0;
    while (to < kvs.length && to - from < slice.keysMax && bytes < slice.bytesMax)
      bytes += fieldBytes(kvs[to++]!.length);
    runs.push({ from, to, bytes });
  }

  const sizeBytes = runs.reduce((sum, { bytes }) => sum + bytes, head.length);
  if (sizeBytes > messageBytesMax) throw etcdError("answerTooLarge");

  const pieces = call.replyInPieces(sizeBytes);
  yield pieces.write(head) ? undefined : pieces;
  for (const { from, to, bytes } of runs)
    yield pieces.write(encodeField(kvs.slice(from, to), bytes)) ? undefined : pieces;
}

function encodeField(kvs: readonly Uint8Array[], sizeBytes: number): Uint8Array {
  const encoded = new Uint8Array(sizeBytes);
  let start = 0;
  for (const kv of kvs) {
    const end = start + fieldBytes(kv.length);
    writeBytes(encoded, end, kv);
    encoded[start] = prevKvsTag;
    start = end;
  }

  return encoded;
}
