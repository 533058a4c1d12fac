/**
 * Represents the response of a transaction whose ranges have not been read yet. Reading them while the entry is applied
 * would block every member for the whole read. Instead, only the member that responds to the client reads them, later
 * and in slices (`txn-stream.ts`).
 */
import type { RangeRequest, RequestOp, raw, TxnRequest } from "@etcd-ts/proto";
import { compareBytes } from "../../../lib/bytes.ts";
import type { Failure } from "../failure.ts";
import { intervalOf, type KeyInterval } from "../key-interval.ts";
import type { MvccStore } from "../store.ts";
import { findOnPath, refusedRange, type TxnPath, takePath } from "./txn-path.ts";

/** Maximum number of writes that a range is checked against for overlap. If there are more, an overlap is assumed. */
const comparedWritesMax = 256;

/** A range of a transaction that has yet to be read. Open its cursor before the store changes again. */
export interface DeferredRange {
  readonly request: RangeRequest;
  /** The revision to report in the header of this range's response. */
  readonly headerRevision: number;
}

/**
 * The responses of a transaction's operations, in order: encoded ResponseOps, deferred ranges and nested transactions.
 */
export interface TxnParts {
  readonly succeeded: boolean;
  readonly parts: readonly (Uint8Array | DeferredRange | TxnParts)[];
}

/** The response of an applied transaction. If `deferred` is set, it takes the place of `responses`. */
export interface AppliedTxn extends raw.TxnResponseRaw {
  deferred?: TxnParts;
  /**
   * Whether key-values are missing because the response would be too large. The writes still apply, but the response
   * must not be sent.
   */
  isTooLarge?: boolean;
}

/**
 * Evaluates the compares of a read-only transaction, and returns its response with all ranges left to be read later.
 * Returns a failure if a range requests an unavailable revision.
 */
export function deferReads(store: MvccStore, request: TxnRequest): TxnParts | Failure {
  const tally = store.tally();
  const path = takePath(store, request, tally);
  const refused = findOnPath(path, ({ requestRange }) => requestRange && refusedRange(store, requestRange));
  tally.end();
  return refused ?? partsOf(path, store.currentRevision);
}

function partsOf(path: TxnPath, headerRevision: number): TxnParts {
  const nested = path.nested.values();
  const parts = path.operations.map(({ requestRange: request }) =>
    request === undefined ? partsOf(nested.next().value!, headerRevision) : { request, headerRevision },
  );
  return { succeeded: path.succeeded, parts };
}

/**
 * Finds, for a range in a transaction that also writes, a revision at which it can be read afterwards with the same
 * result.
 */
export class RangeDeferral {
  readonly #writes: KeyInterval[] = [];
  /** A map from each range request to the number of writes that precede it in the transaction. */
  readonly #positions = new Map<RangeRequest, number>();
  readonly #revisionBefore: number;

  constructor(path: TxnPath, revisionBefore: number) {
    this.#revisionBefore = revisionBefore;
    findOnPath(path, ({ requestPut, requestDeleteRange, requestRange }: RequestOp) => {
      if (requestRange !== undefined) this.#positions.set(requestRange, this.#writes.length);
      else if (requestPut !== undefined) this.#writes.push(intervalOf(requestPut.key, new Uint8Array(0)));
      else if (requestDeleteRange !== undefined)
        this.#writes.push(intervalOf(requestDeleteRange.key, requestDeleteRange.rangeEnd));
    });
  }

  /**
   * Returns a range request that, if it runs after the transaction, gives the same result as `request` does within the
   * transaction. Returns undefined if the transaction may write to the range both before and after `request`.
   */
  equivalentOf(request: RangeRequest): RangeRequest | undefined {
    if (request.revision > 0) return request;
    const position = this.#positions.get(request)!;
    const interval = intervalOf(request.key, request.rangeEnd);
    if (!this.#isWritten(interval, { from: position, to: this.#writes.length })) return request;
    return this.#isWritten(interval, { from: 0, to: position })
      ? undefined
      : { ...request, revision: this.#revisionBefore };
  }

  #isWritten(interval: KeyInterval, { from, to }: { from: number; to: number }): boolean {
    if (to - from > comparedWritesMax) return true;
    return this.#writes.slice(from, to).some((write) => startsBelow(write, interval) && startsBelow(interval, write));
  }
}

function startsBelow({ start }: KeyInterval, { end }: KeyInterval): boolean {
  return end === undefined || compareBytes(start, end) < 0;
}
