/**
 * Determines which branches a transaction and its nested transactions take. The compares are evaluated once, against
 * the state before any write, so that all operations can be validated before any is executed.
 */
import type { RangeRequest, RequestOp, TxnRequest } from "@etcd-ts/proto";
import { type Failure, failure } from "../failure.ts";
import type { OperationTally } from "../operation-tally.ts";
import type { MvccStore } from "../store.ts";
import { holds } from "./compare.ts";

/** The branches taken through one transaction. */
export interface TxnPath {
  readonly succeeded: boolean;
  readonly operations: readonly RequestOp[];
  /** The branches taken through each nested transaction in `operations`, in the same order. */
  readonly nested: readonly TxnPath[];
}

/**
 * Evaluates the compares and returns the branches taken, including nested ones. Each evaluated compare counts as a
 * range in `tally`.
 */
export function takePath(store: MvccStore, request: TxnRequest, tally: OperationTally): TxnPath {
  const succeeded = request.compare.every((compare) => {
    tally.range();
    return holds(store, compare);
  });
  const operations = succeeded ? request.success : request.failure;
  const nested: TxnPath[] = [];
  for (const { requestTxn } of operations)
    if (requestTxn !== undefined) nested.push(takePath(store, requestTxn, tally));
  return { succeeded, operations, nested };
}

/**
 * Calls `check` for each operation that will be executed, in order, and returns its first result that is not undefined.
 */
export function findOnPath<T>(path: TxnPath, check: (operation: RequestOp) => T | undefined): T | undefined {
  let depth = 0;
  for (const operation of path.operations) {
    const found = operation.requestTxn === undefined ? check(operation) : findOnPath(path.nested[depth++]!, check);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Returns the operations that will be executed, in order, with nested transactions flattened. */
export function operationsOn(path: TxnPath): RequestOp[] {
  const operations: RequestOp[] = [];
  findOnPath(path, (operation) => void operations.push(operation));
  return operations;
}

/**
 * Returns `futureRevision` or `compacted` if a range in a transaction requests an unavailable revision, and otherwise
 * undefined.
 */
export function refusedRange(store: MvccStore, { revision }: RangeRequest): Failure | undefined {
  if (revision > store.currentRevision) return failure("futureRevision");
  return revision > 0 && revision < store.compactRevision ? failure("compacted") : undefined;
}
