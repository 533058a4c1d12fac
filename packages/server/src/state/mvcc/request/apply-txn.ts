/**
 * Applies a Txn request. The compares select the branch, whose operations then run in order at one revision. Everything
 * that could fail (missing leases and keys, reads at compacted or future revisions) is checked along the selected
 * branches before the first write, so that a transaction is atomic and has the same result on every member
 * (etcd-io/etcd#18667, #21432).
 */
import { type RangeRequest, type RequestOp, ResponseHeader, raw, type TxnRequest } from "@etcd-ts/proto";
import { assert } from "../../../lib/assert.ts";
import { atOnce, type Slices } from "../../../lib/slices.ts";
import { type Failure, isFailure } from "../failure.ts";
import { isSingleKey } from "../key-interval.ts";
import type { MvccStore } from "../store.ts";
import type { WriteTxn } from "../write-txn.ts";
import { type Applied, type ApplyContext, revisionHeader } from "./applied.ts";
import { writeDeleteRange } from "./apply-delete-range.ts";
import { refusedPut, writePut } from "./apply-put.ts";
import { rangeResponse } from "./range-response.ts";
import { type AppliedTxn, RangeDeferral, type TxnParts } from "./txn-parts.ts";
import { findOnPath, operationsOn, refusedRange, type TxnPath, takePath } from "./txn-path.ts";
import { responseBytesMax } from "./txn-reading.ts";

type Part = TxnParts["parts"][number];

const inlineBytesMax = 256 * 1024;

/** The context of a transaction. */
export interface TxnContext extends ApplyContext {
  /** Whether the response may contain ranges that have not been read yet (see `txn-parts.ts`). */
  readonly defersRanges?: boolean;
  /**
   * Called before a valid transaction changes anything, with the operations that it will run, in order. Throws to
   * reject it.
   */
  readonly checkOperations?: ((operations: readonly RequestOp[]) => void) | undefined;
}

/** Applies a transaction in one step. Returns its result, or the failure that prevents it from being applied. */
export function applyTxn(store: MvccStore, request: TxnRequest, ctx: TxnContext): Applied<AppliedTxn> | Failure {
  return atOnce(applyTxnInSlices(store, request, ctx));
}

/**
 * Like `applyTxn`, but yields between slices of a large deletion. See `MvccStore.writeInSlices` for the caller's
 * duties.
 */
export function* applyTxnInSlices(
  store: MvccStore,
  request: TxnRequest,
  ctx: TxnContext,
): Slices<Applied<AppliedTxn> | Failure> {
  const tally = store.tally();
  const path = takePath(store, request, tally);
  const refused =
    findOnPath(path, ({ requestPut }) => {
      if (requestPut?.ignoreValue || requestPut?.ignoreLease) tally.range();
      return requestPut && refusedPut(store, requestPut, ctx.leases);
    }) ?? findOnPath(path, ({ requestRange }) => requestRange && refusedRange(store, requestRange));
  tally.end();
  if (refused !== undefined) return refused;
  ctx.checkOperations?.(operationsOn(path));
  const reply = new TxnReply(
    store,
    ctx.responseBytesMax ?? responseBytesMax,
    ctx.defersRanges === true ? path : undefined,
  );
  const parts: Part[] = [];
  const changes = yield* store.writeInSlices(ctx.leases, (txn) => reply.run(txn, path, parts));
  const header = revisionHeader(store.currentRevision);
  const { succeeded } = path;
  const response: AppliedTxn = isEncoded(parts)
    ? { header, succeeded, responses: parts }
    : { header, succeeded, responses: [], deferred: { succeeded, parts } };
  if (reply.isTooLarge) response.isTooLarge = true;
  return { response, changes };
}

/** Returns whether a transaction only reads, whichever branch it takes. A read-only transaction needs no log entry. */
export function isReadOnly({ success, failure: otherwise }: TxnRequest): boolean {
  return success.every(isRead) && otherwise.every(isRead);
}

function isEncoded(parts: TxnParts["parts"]): parts is Uint8Array[] {
  return parts.every((part) => part instanceof Uint8Array);
}

function isRead({ requestRange, requestTxn }: RequestOp): boolean {
  return requestRange !== undefined || (requestTxn !== undefined && isReadOnly(requestTxn));
}

/**
 * Runs the operations of a transaction's branch, and collects their encoded ResponseOps. Every member does this for
 * every transaction, including during WAL replay, so a response that exhausted memory would crash all members
 * repeatedly. Therefore, no more ranges are read or key-values kept once the response exceeds `responseBytesMax`. The
 * remaining writes still run, and, as in etcd, the client gets an error that the response is too large.
 */
class TxnReply {
  readonly #store: MvccStore;
  readonly #bytesMax: number;
  readonly #deferredPath: TxnPath | undefined;
  #deferral: RangeDeferral | undefined;
  #bytes = 0;

  /** `deferredPath` is the transaction's path if its ranges may be deferred. */
  constructor(store: MvccStore, bytesMax: number, deferredPath: TxnPath | undefined) {
    this.#deferredPath = deferredPath;
    this.#store = store;
    this.#bytesMax = bytesMax;
  }

  get isTooLarge(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /** Executes the operations on a path and appends their responses to `responses`. */
  *run(txn: WriteTxn, path: TxnPath, responses: Part[]): Slices<void> {
    const store = this.#store;
    let depth = 0;
    for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of path.operations) {
      const response = raw.ResponseOpRaw.create();
      if (requestTxn !== undefined) {
        const nested = path.nested[depth++]!;
        // etcd leaves the header of a nested transaction empty.
        const header = ResponseHeader.create();
        const ran: Part[] = [];
        yield* this.run(txn, nested, ran);
        if (!isEncoded(ran)) {
          responses.push({ succeeded: nested.succeeded, parts: ran });
          continue;
        }
        response.responseTxn = raw.TxnResponseRaw.encode({ header, succeeded: nested.succeeded, responses: ran });
      } else if (requestRange !== undefined) {
        txn.tally.range();
        const later = this.isTooLarge ? undefined : this.#deferred(requestRange);
        if (later !== undefined) {
          responses.push({ request: later, headerRevision: txn.revision });
          continue;
        }
        response.responseRange = this.#read(txn, requestRange);
      } else if (requestPut !== undefined) {
        const previous = writePut(store, txn, requestPut);
        const prevKv = this.isTooLarge ? undefined : previous;
        response.responsePut = raw.PutResponseRaw.encode({ header: revisionHeader(txn.revision), prevKv });
      } else if (requestDeleteRange !== undefined) {
        const deleted = yield* writeDeleteRange(store, txn, requestDeleteRange);
        if (this.#isBeyond(deleted.prevKvs)) deleted.prevKvs = [];
        response.responseDeleteRange = raw.DeleteRangeResponseRaw.encode(deleted);
      }
      const encoded = raw.ResponseOpRaw.encode(response);
      if (requestTxn === undefined) this.#bytes += encoded.length;
      responses.push(encoded);
    }
  }

  /** Returns the encoded response of a range; undefined once the transaction's response is too large. */
  #read(txn: WriteTxn, request: RangeRequest): Uint8Array | undefined {
    if (this.isTooLarge) return undefined;
    const result = this.#store.rangeAt(txn.revision, request);
    assert(!isFailure(result), "a read of a transaction fails after it was checked");
    return this.#isBeyond(result.kvs) ? undefined : raw.RangeResponseRaw.encode(rangeResponse(result));
  }

  /**
   * Returns the range request to run after the transaction, or undefined if the range must be read now. A single key is
   * deferred only once the response has reached `inlineBytesMax`.
   */
  #deferred(request: RangeRequest): RangeRequest | undefined {
    if (this.#deferredPath === undefined) return undefined;
    if (isSingleKey(request.rangeEnd) && this.#bytes < inlineBytesMax) return undefined;
    // `currentRevision` is still the revision before the transaction, because it advances only when the transaction
    // ends.
    this.#deferral ??= new RangeDeferral(this.#deferredPath, this.#store.currentRevision);
    return this.#deferral.equivalentOf(request);
  }

  /**
   * Returns whether adding these key-values would make the response too large. If so, it also marks the response as too
   * large.
   */
  #isBeyond(kvs: readonly Uint8Array[]): boolean {
    let bytes = this.#bytes;
    for (const kv of kvs) bytes += kv.length;
    if (bytes > this.#bytesMax) this.#bytes = bytes;
    return this.isTooLarge;
  }
}
