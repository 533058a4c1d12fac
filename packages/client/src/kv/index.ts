export type { Comparison, Condition } from "./condition.ts";
export { Entry } from "./entry.ts";
export { type Bytes, type Interval, type KeyRange, KeySpace, type KeyTarget } from "./key-space.ts";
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
