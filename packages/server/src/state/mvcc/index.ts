export { type Failure, failure, isFailure } from "./failure.ts";
export type { Excess, Resource } from "./key-index/history-cost.ts";
export { intervalOf, type KeyInterval } from "./key-interval.ts";
export { BoundedIndexBuilder, type HistoryDropper } from "./maintenance/drop-history.ts";
export type { HashKv } from "./maintenance/hash-kv.ts";
export { historyPage, listPage, type RevisionView, readAtRevision } from "./range/browse.ts";
export type { RangeCursor, SliceBudget } from "./range/range-cursor.ts";
export type { RangeResult } from "./range/range-plan.ts";
export { sortInSlices } from "./range/sort-in-slices.ts";
export { readRevision } from "./read-revision.ts";
export {
  appliedPairs,
  readAppliedIndex,
  readAppliedTerm,
  readCompactRevision,
  writeApplied,
  writeScheduledCompaction,
} from "./records/meta-bucket.ts";
export { decodeRevisionKey, encodeRevisionKey } from "./records/revision-key.ts";
export { markRevision } from "./records/revision-marker.ts";
export { type Applied, revisionHeader } from "./request/applied.ts";
export { applyDeleteRange, applyDeleteRangeInSlices } from "./request/apply-delete-range.ts";
export { applyPut } from "./request/apply-put.ts";
export { applyTxn, applyTxnInSlices, isReadOnly } from "./request/apply-txn.ts";
export { type CheckOptions, checkDeleteRange, checkPut, checkRange } from "./request/check-request.ts";
export { checkTxn } from "./request/check-txn.ts";
export { IntervalSet } from "./request/interval-set.ts";
export { rangeResponse } from "./request/range-response.ts";
export { type AppliedTxn, type DeferredRange, deferReads, type TxnParts } from "./request/txn-parts.ts";
export { TxnReading } from "./request/txn-reading.ts";
export { MvccStore } from "./store.ts";
export { bumpedRevisionMax, type StoreOptions } from "./store-options.ts";
export type { BoltSizes } from "./store-sizes.ts";
export { type AppliedEvents, eventTypes } from "./stored-event.ts";
export type { LeaseAttachments } from "./write-txn.ts";
