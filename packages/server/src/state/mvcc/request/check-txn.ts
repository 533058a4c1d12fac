/**
 * Validates a transaction before it is proposed. It checks the number of compares and operations, then every operation
 * of both branches, and then that no key is written twice. A nested transaction's limit on operations is its parent's
 * limit, minus the length of the parent's longest list (`compare`, `success` or `failure`).
 */
import { type Compare, CompareResult, CompareTarget, type TxnRequest } from "@etcd-ts/proto";
import { type Failure, failure } from "../failure.ts";
import { checkOverlap } from "./check-overlap.ts";
import { type CheckOptions, checkDeleteRange, checkPut, checkRange } from "./check-request.ts";

const maxTxnOps = 128;
/**
 * Maximum cost of validating a transaction. Each operation costs its nesting depth, because it is examined once per
 * level. A costlier transaction is rejected. The limit allows 10,000 operations six levels deep.
 */
const costMax = 65_536;

/** Validates a transaction. Returns the reason for rejecting it, or `undefined` if it is valid. */
export function checkTxn(request: TxnRequest, options: CheckOptions = {}): Failure | undefined {
  const cost = { left: costMax };
  return (
    checkLevel(request, { allowance: options.maxTxnOps ?? maxTxnOps, depth: 1, cost, options }) ??
    checkOverlap(request.success, options) ??
    checkOverlap(request.failure, options)
  );
}

interface Level {
  readonly allowance: number;
  readonly depth: number;
  readonly cost: { left: number };
  readonly options: CheckOptions;
}

function checkLevel({ compare, success, failure: otherwise }: TxnRequest, level: Level): Failure | undefined {
  const longest = Math.max(compare.length, success.length, otherwise.length);
  level.cost.left -= (compare.length + success.length + otherwise.length + 1) * level.depth;
  if (longest > level.allowance || level.cost.left < 0) return failure("tooManyOps");
  if (compare.some(({ key }) => key.length === 0)) return failure("emptyKey");
  if (level.options.lenientCompare !== true && compare.some(isPartlyIgnored)) return failure("invalidComparison");

  const below = { ...level, allowance: level.allowance - longest, depth: level.depth + 1 };
  for (const operations of [success, otherwise]) {
    for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of operations) {
      let refusal: Failure | undefined;
      if (requestRange !== undefined) refusal = checkRange(requestRange, level.options);
      else if (requestPut !== undefined) refusal = checkPut(requestPut);
      else if (requestDeleteRange !== undefined) refusal = checkDeleteRange(requestDeleteRange);
      else if (requestTxn !== undefined) refusal = checkLevel(requestTxn, below);
      // etcd returns this error for an operation without a request.
      else refusal = failure("keyNotFound");
      if (refusal !== undefined) return refusal;
    }
  }
  return undefined;
}

/** Returns whether a compare has an unknown result or target, or another target's operand that is not the default. */
function isPartlyIgnored({ result, target, version, createRevision, modRevision, value, lease }: Compare): boolean {
  return (
    !(result >= 0 && result <= CompareResult.NOT_EQUAL && target >= 0 && target <= CompareTarget.LEASE) ||
    (Boolean(version) && target !== CompareTarget.VERSION) ||
    (Boolean(createRevision) && target !== CompareTarget.CREATE) ||
    (Boolean(modRevision) && target !== CompareTarget.MOD) ||
    (Boolean(value?.length) && target !== CompareTarget.VALUE) ||
    (Boolean(lease) && target !== CompareTarget.LEASE)
  );
}
