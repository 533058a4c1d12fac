/**
 * A transaction that only reads, carried out in slices at one revision: its compares are evaluated and its ranges
 * opened at once, so that all of them see the same revision. The ranges are then read incrementally. Nothing is
 * proposed or changed.
 *
 * Bounds: reading fails when the total size of the key-values exceeds `responseBytesMax`. Until the transaction is done
 * or closed, it blocks the compaction of the revisions that it reads.
 */
import { type RangeRequest, type RequestOp, ResponseHeader, raw, type TxnRequest } from "@etcd-ts/proto";
import { type Failure, failure, isFailure } from "../failure.ts";
import type { RangeCursor, SliceBudget } from "../range/range-cursor.ts";
import type { MvccStore } from "../store.ts";
import { revisionHeader } from "./applied.ts";
import { rangeResponse } from "./range-response.ts";
import { findOnPath, refusedRange, type TxnPath, takePath } from "./txn-path.ts";

/** Maximum total size of the key-values in one transaction's response. */
export const responseBytesMax: number = 512 * 1024 * 1024;

/** One range of the transaction, and its results so far. */
interface OpenRead {
  readonly cursor: RangeCursor;
  readonly kvs: Uint8Array[];
}

/** An open read-only transaction; read it to its end or close it. */
export class TxnReading {
  readonly #path: TxnPath;
  readonly #revision: number;
  readonly #reads: readonly OpenRead[];
  readonly #bytesMax: number;
  #at = 0;
  #bytes = 0;

  /** Evaluates the compares and opens the ranges, or returns why one cannot be read. */
  static open(store: MvccStore, request: TxnRequest, bytesMax = responseBytesMax): TxnReading | Failure {
    const tally = store.tally();
    const path = takePath(store, request, tally);
    const refused = findOnPath(path, ({ requestRange }) => requestRange && refusedRange(store, requestRange));
    const reads: OpenRead[] = [];
    if (refused === undefined) {
      for (const range of rangesOf(path)) {
        tally.range();
        const cursor = store.openRangeUncounted(range);
        // Opening the cursor cannot fail, because the range was validated in this same event loop turn.
        if (!isFailure(cursor)) reads.push({ cursor, kvs: [] });
      }
    }
    tally.end();
    return refused ?? new TxnReading({ path, reads, revision: store.currentRevision, bytesMax });
  }

  private constructor(parts: { path: TxnPath; reads: readonly OpenRead[]; revision: number; bytesMax: number }) {
    this.#path = parts.path;
    this.#reads = parts.reads;
    this.#revision = parts.revision;
    this.#bytesMax = parts.bytesMax;
  }

  /** True when every range is read to its end. */
  get done(): boolean {
    return this.#at === this.#reads.length;
  }

  /** Continues reading within the budget. Returns a failure if the response is too large. */
  step({ bytesMax, keysMax }: SliceBudget): Failure | undefined {
    const untilBytes = this.#bytes + bytesMax;
    for (let keysLeft = keysMax; !this.done && keysLeft > 0 && this.#bytes < untilBytes; ) {
      const { cursor, kvs } = this.#reads[this.#at]!;
      for (const kv of cursor.next({ bytesMax: untilBytes - this.#bytes, keysMax: keysLeft })) {
        kvs.push(kv);
        this.#bytes += kv.length;
      }
      if (this.#bytes > this.#bytesMax) return failure("answerTooLarge");
      if (!cursor.done) return undefined;
      keysLeft -= Math.max(1, cursor.count);
      this.#at++;
    }
    return undefined;
  }

  /** Stops reading and discards the results so far. */
  close(): void {
    for (const { cursor, kvs } of this.#reads) {
      cursor.close();
      kvs.length = 0;
    }
  }

  /**
   * Returns the transaction's response. Call it after all ranges have been read. Only the revision is set in its
   * header.
   */
  response(): raw.TxnResponseRaw {
    return { ...this.#responseOf(this.#path, this.#reads.values()), header: revisionHeader(this.#revision) };
  }

  #responseOf(path: TxnPath, reads: IterableIterator<OpenRead>): raw.TxnResponseRaw {
    const nested = path.nested.values();
    const responses = path.operations.map(({ requestTxn }) => {
      const response = raw.ResponseOpRaw.create();
      if (requestTxn !== undefined) {
        response.responseTxn = raw.TxnResponseRaw.encode(this.#responseOf(nested.next().value!, reads));
      } else {
        const { cursor, kvs } = reads.next().value as OpenRead;
        const { more, count } = cursor;
        const range = rangeResponse({ revision: this.#revision, kvs, more, count });
        response.responseRange = raw.RangeResponseRaw.encode(range);
      }
      return raw.ResponseOpRaw.encode(response);
    });
    // etcd leaves the header of a nested transaction empty.
    return { header: ResponseHeader.create(), succeeded: path.succeeded, responses };
  }
}

/** Yields the ranges along a path, in the order of their responses. */
function* rangesOf(path: TxnPath): Generator<RangeRequest> {
  const nested = path.nested.values();
  for (const { requestRange, requestTxn } of path.operations as readonly RequestOp[]) {
    if (requestTxn !== undefined) yield* rangesOf(nested.next().value!);
    else if (requestRange !== undefined) yield requestRange;
  }
}
