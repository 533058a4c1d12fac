/**
 * Plans a range request: determines its key interval and revision, whether the keys can be returned in index order, and
 * if not, how to filter and sort them. The rules, including their oddities, are etcd's:
 *
 * - a revision of 0 or less means the current revision; a future or compacted revision is an error;
 * - filters and sorting come before the limit, but without an order or a filter, a target other than KEY sorts
 *   (ascending) only the first `limit + 1` keys in key order;
 * - an unknown order, which 3.4 accepts, means key order for every target;
 * - the count is the number of keys in the interval, ignoring filters and limit; with `count_only`, nothing else is
 *   computed.
 */
import { type RangeRequest, SortOrder, SortTarget } from "@etcd-ts/proto";
import { type Failure, failure } from "../failure.ts";
import { intervalOf, type KeyInterval } from "../key-interval.ts";
import { type RecordOrder, recordOrder, type SortFields } from "./record-order.ts";

const sortOrders = new Set<number>(Object.values(SortOrder));

/** The revisions that a read is validated against. */
export interface ReadRevisions {
  readonly current: number;
  /** The revision of the last compaction, which is the oldest readable revision; 0 before the first compaction. */
  readonly compacted: number;
  /**
   * Whether the key index already holds some changes of the revision after `current`, because a sliced write is
   * suspended.
   */
  readonly isIndexAhead?: boolean;
}

/** A validated range request, and how to execute it. */
export interface RangePlan {
  readonly interval: KeyInterval;
  /** The revision to read at. */
  readonly revision: number;
  /** The store's current revision, for the response header. */
  readonly current: number;
  /** Whether the key index is exactly at `revision`, so that its counts of live keys can be used without a scan. */
  readonly isIndexed: boolean;
  readonly countOnly: boolean;
  readonly keysOnly: boolean;
  /** Maximum number of key-values that the range returns. */
  readonly limit: number;
  /** Maximum number of keys to take from the interval, in key order. */
  readonly takeMax: number;
  /** Whether the keys are requested in descending order, which the index supports directly. */
  readonly descending: boolean;
  readonly keep: ((kv: SortFields) => boolean) | undefined;
  /** The order in which to sort the records; undefined if the range is sorted by key. */
  readonly order: RecordOrder | undefined;
}

/** Returns the plan of a request, or why it cannot be read. */
export function planRange(
  request: RangeRequest,
  { current, compacted, isIndexAhead }: ReadRevisions,
): RangePlan | Failure {
  if (request.revision > current) return failure("futureRevision");
  if (request.revision > 0 && request.revision < compacted) return failure("compacted");
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const keep = filterOf(request);
  const descends = request.sortOrder === SortOrder.DESCEND;
  const takesAll = keep !== undefined || request.sortOrder !== SortOrder.NONE;
  return {
    interval: intervalOf(request.key, request.rangeEnd),
    revision: request.revision > 0 ? request.revision : current,
    current,
    isIndexed: isIndexAhead !== true && (request.revision <= 0 || request.revision === current),
    countOnly: request.countOnly,
    keysOnly: request.keysOnly,
    limit,
    takeMax: takesAll ? Number.POSITIVE_INFINITY : limit + 1,
    descending: descends && request.sortTarget === SortTarget.KEY,
    keep,
    order: sortOrders.has(request.sortOrder) ? recordOrder(request.sortTarget, descends) : undefined,
  };
}

function filterOf(request: RangeRequest): ((kv: SortFields) => boolean) | undefined {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  if (!(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision)) return undefined;
  return ({ modRevision, createRevision }) =>
    (maxModRevision === 0 || modRevision <= maxModRevision) &&
    (minModRevision === 0 || modRevision >= minModRevision) &&
    (maxCreateRevision === 0 || createRevision <= maxCreateRevision) &&
    (minCreateRevision === 0 || createRevision >= minCreateRevision);
}

/** The key-values of a range, encoded as they are stored. */
export interface RangeResult {
  /** The store's current revision, for the response header, even if the range was read at an older revision. */
  readonly revision: number;
  readonly kvs: Uint8Array[];
  readonly more: boolean;
  readonly count: number;
}
