/** Validates single requests before they are proposed. A request that passes cannot fail later for being malformed. */
import { type DeleteRangeRequest, type PutRequest, type RangeRequest, SortOrder, SortTarget } from "@etcd-ts/proto";
import { type Failure, failure } from "../failure.ts";

const sortOrders = new Set<number>(Object.values(SortOrder));
const sortTargets = new Set<number>(Object.values(SortTarget));

/** Validation settings: a limit, and the rules that differ between etcd releases. */
export interface CheckOptions {
  /**
   * Maximum number of compares, and of operations per branch, in one transaction. etcd's `--max-txn-ops`, default 128.
   */
  readonly maxTxnOps?: number;
  /** Treats unknown sort orders and targets as no sorting, as releases before 3.6 do. */
  readonly lenientSort?: boolean;
  /**
   * If true, a transaction may put a key inside the range of an open-ended delete, which etcd 3.4 allows by mistake.
   * The operations then run in order, which is safe in this server.
   */
  readonly lenientFromKey?: boolean;
  /** Accepts a compare whose operand or result is ignored, as etcd does. */
  readonly lenientCompare?: boolean | undefined;
}

/** Validates a range request. Returns the reason for rejecting it, or `undefined` if it is valid. */
export function checkRange(request: RangeRequest, { lenientSort = false }: CheckOptions = {}): Failure | undefined {
  if (request.key.length === 0) return failure("emptyKey");
  if (lenientSort) return undefined;
  const known = sortOrders.has(request.sortOrder) && sortTargets.has(request.sortTarget);
  return known ? undefined : failure("invalidSortOption");
}

/** Validates a put request. Returns the reason for rejecting it, or `undefined` if it is valid. */
export function checkPut({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): Failure | undefined {
  if (key.length === 0) return failure("emptyKey");
  if (ignoreValue && value.length > 0) return failure("valueProvided");
  return ignoreLease && lease !== 0n ? failure("leaseProvided") : undefined;
}

/** Validates a delete request. Returns the reason for rejecting it, or `undefined` if it is valid. */
export function checkDeleteRange({ key }: DeleteRangeRequest): Failure | undefined {
  return key.length === 0 ? failure("emptyKey") : undefined;
}
