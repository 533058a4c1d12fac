export type { Comparison, Condition } from "./condition.ts";
export { Entry, type EntryJson } from "./entry.ts";
export { Inspectable } from "./inspectable.ts";
export { type Bytes, checkRange, type Interval, type KeyRange, KeySpace, type KeyTarget } from "./key-space.ts";
export { KeyValues, type PageOptions } from "./key-values.ts";
export {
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
export type { Operations, Transaction, TransactionResult } from "./transaction.ts";
