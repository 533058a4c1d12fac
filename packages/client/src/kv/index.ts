export { type Comparison, type Condition, pinned } from "./condition.ts";
export { Contender } from "./contention.ts";
export { Entry, type EntryJson } from "./entry.ts";
export { Inspectable, ownGetters } from "./inspectable.ts";
export {
  type Bytes,
  checkTarget,
  type Interval,
  type KeyRange,
  KeySpace,
  type KeyTarget,
  unusedInRange,
} from "./key-space.ts";
export { KeyValues, type PageOptions } from "./key-values.ts";
export {
  checkPutOptions,
  type DeleteOptions,
  type DeleteResult,
  type Operation,
  op,
  type Page,
  type PutOptions,
  type PutResult,
  type RangeOptions,
  type ReadOptions,
  rangeHints,
} from "./operations.ts";
export type { Attempt } from "./optimistic.ts";
export { deeplySerializable, serializable } from "./serializable.ts";
export type { Appended, Operations, Transaction, TransactionResult } from "./transaction.ts";
export { checkPutTtl, type GuardOptions, type WriteOptions } from "./write-options.ts";
