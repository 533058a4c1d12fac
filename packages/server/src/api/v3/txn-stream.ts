/**
 * Sends the response of a transaction with deferred ranges, in bounded memory whatever its size. Protobuf needs every
 * length before the content, so the ranges are read twice: once to measure them, once to send them with backpressure.
 * Their cursors pin the revisions, so compaction and later writes do not affect the result.
 */
import { etcdError, ResponseHeader, raw, sizeOfVarint32 } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { assert } from "../../lib/assert.ts";
import { joined } from "../../lib/bytes.ts";
import {
  type DeferredRange,
  isFailure,
  type MvccStore,
  type RangeCursor,
  revisionHeader,
  type TxnParts,
} from "../../state/mvcc/index.ts";
import { CompactionDeadline, compactionWaitMs } from "./compaction-deadline.ts";
import { envelopeOf, fieldBytes, messageBytesMax, readKvs } from "./kvs-field.ts";
import type { LongRead, LongReads } from "./long-reads.ts";

/** Maximum bytes and keys that are read before yielding. A response within these limits is sent in one piece. */
const slice = { bytesMax: 128 * 1024, keysMax: 512 } as const;
/** Tags of `TxnResponse.responses`, `ResponseOp.response_range` and `ResponseOp.response_txn`. */
const tags = { responses: 0x1a, range: 0x0a, txn: 0x22 } as const;

interface OpenRange {
  readonly cursor: RangeCursor;
  kvsBytes: number;
}

/**
 * A contiguous part of the encoded response. Each segment is either encoded bytes, or the key-values of a range.
 */
interface Layout {
  readonly segments: readonly (Uint8Array | OpenRange)[];
  readonly sizeBytes: number;
}

/**
 * Computes the size of one transaction's response and sends it. It holds a cursor for each deferred range until it is
 * closed.
 */
export class TxnStream {
  readonly #txn: TxnParts;
  readonly #header: ResponseHeader;
  readonly #ranges = new Map<DeferredRange, OpenRange>();
  /** The ranges whose encoded size is not fully computed yet. */
  readonly #unmeasured = new Set<OpenRange>();

  /**
   * Opens the ranges, which were checked at the store's current revision. The caller must `close` the stream or run
   * `send`.
   */
  constructor(store: MvccStore, txn: TxnParts, header: ResponseHeader) {
    this.#txn = txn;
    this.#header = header;
    this.#open(store, txn);
  }

  /**
   * Computes the encoded sizes of the remaining ranges, reading at most the bytes and keys that `slice` allows. Returns
   * true once all sizes are known.
   */
  measure(): boolean {
    let { bytesMax, keysMax }: { bytesMax: number; keysMax: number } = slice;
    for (const range of this.#unmeasured) {
      if (bytesMax <= 0 || keysMax <= 0) return false;

      const before = range.kvsBytes;
      range.cursor.visit({ bytesMax, keysMax }, (kv) => {
        range.kvsBytes += fieldBytes(kv.length);
      });
      if (!range.cursor.done) return false;

      this.#unmeasured.delete(range);
      bytesMax -= range.kvsBytes - before;
      keysMax -= Math.max(1, range.cursor.count);
    }
    return true;
  }

  /** Returns the whole encoded response. Use it only if the first `measure` returned true. */
  encode(): Uint8Array {
    return joined(this.#layoutOf(this.#txn, this.#header).segments.flatMap(copiesOf));
  }

  /**
   * Finishes `measure`, sends the response in pieces, and closes the stream. If `reads` is given, it first waits for a
   * `sending` slot.
   */
  *send(call: UnaryCall, reads?: LongReads): LongRead {
    try {
      while (!this.measure()) yield;
      const layout = this.#layoutOf(this.#txn, this.#header);
      if (layout.sizeBytes > messageBytesMax) throw etcdError("answerTooLarge");
      yield reads?.sending;

      const pieces = call.replyInPieces(layout.sizeBytes);
      const cursors = Array.from(this.#ranges.values(), ({ cursor }) => cursor);
      const deadline = new CompactionDeadline(cursors, compactionWaitMs.unary);
      for (const piece of batchesOf(layout)) {
        yield piece.length === 0 || pieces.write(piece) ? undefined : deadline.or(pieces);
        if (deadline.isPassed) return pieces.abort();
      }
    } finally {
      this.close();
    }
  }

  /** Releases the pinned revisions. Idempotent. */
  close(): void {
    for (const { cursor } of this.#ranges.values()) cursor.close();
  }

  #open(store: MvccStore, { parts }: TxnParts): void {
    for (const part of parts) {
      if ("parts" in part) this.#open(store, part);
      if (!("request" in part)) continue;
      const cursor = store.openRangeUncounted(part.request);
      assert(!isFailure(cursor), "a range of a transaction fails after it was checked");
      const range = { cursor, kvsBytes: 0 };
      this.#ranges.set(part, range);
      this.#unmeasured.add(range);
    }
  }

  /**
   * Returns the layout of a TxnResponse, built field by field. Concatenated protobuf encodings decode as one message.
   */
  #layoutOf({ succeeded, parts }: TxnParts, header: ResponseHeader): Layout {
    const operations = parts.map((part) => {
      if (part instanceof Uint8Array) return layoutOfBytes(part);
      // etcd leaves the header of a nested transaction empty.
      if ("parts" in part) return field(tags.txn, this.#layoutOf(part, ResponseHeader.create()));
      return field(tags.range, this.#layoutOfRange(part));
    });
    const head = layoutOfBytes(raw.TxnResponseRaw.encode({ header, succeeded, responses: [] }));
    return concatenated([head, ...operations.map((operation) => field(tags.responses, operation))]);
  }

  #layoutOfRange(range: DeferredRange): Layout {
    const open = this.#ranges.get(range)!;
    const [head, tail] = envelopeOf(revisionHeader(range.headerRevision), open.cursor);
    return { segments: [head, open, tail], sizeBytes: head.length + open.kvsBytes + tail.length };
  }
}

/**
 * Yields the encoded response in order, as `piecesOf` does. Segments that fit in one slice together are joined, because
 * each piece costs a turn of the event loop and a system call.
 */
function* batchesOf({ segments }: Layout): Generator<Uint8Array> {
  const batch: Uint8Array[] = [];
  let bytes = 0;
  let keys = 0;
  for (const segment of segments) {
    bytes += segment instanceof Uint8Array ? segment.length : segment.kvsBytes;
    keys += segment instanceof Uint8Array ? 0 : Math.max(1, segment.cursor.count);
    if (bytes <= slice.bytesMax && keys <= slice.keysMax) {
      batch.push(...copiesOf(segment));
      continue;
    }

    yield joined(batch.splice(0));
    yield* piecesOf(segment);
    bytes = keys = 0;
  }
  yield joined(batch);
}

/** Yields a segment's bytes. A piece may be empty, and is valid only until the next `readKvs` call anywhere. */
function* piecesOf(segment: Uint8Array | OpenRange): Generator<Uint8Array> {
  if (segment instanceof Uint8Array) yield segment;
  else for (segment.cursor.rewind(); !segment.cursor.done; ) yield readKvs(segment.cursor, slice);
}

function copiesOf(segment: Uint8Array | OpenRange): Uint8Array[] {
  return Array.from(piecesOf(segment), (piece) => piece.slice());
}

function layoutOfBytes(bytes: Uint8Array): Layout {
  return { segments: [bytes], sizeBytes: bytes.length };
}

function concatenated(layouts: readonly Layout[]): Layout {
  const sizeBytes = layouts.reduce((sum, layout) => sum + layout.sizeBytes, 0);
  return { segments: layouts.flatMap(({ segments }) => segments), sizeBytes };
}

/**
 * Returns the layout of a length-delimited protobuf field. A 32-bit length suffices, because a larger response is never
 * sent.
 */
function field(tag: number, content: Layout): Layout {
  const prefix = new Uint8Array(1 + sizeOfVarint32(content.sizeBytes));
  prefix[0] = tag;
  for (let at = 1, rest = content.sizeBytes; at < prefix.length; at++, rest >>>= 7)
    prefix[at] = (rest & 0x7f) | (at < prefix.length - 1 ? 0x80 : 0);
  return concatenated([layoutOfBytes(prefix), content]);
}
