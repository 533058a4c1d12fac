/**
 * The key-value operations: their options, how each request is built, and how each response is read. Used both by
 * single calls such as `client.put` and by transactions.
 */
import {
  DeleteRangeRequest,
  type DeleteRangeResponse,
  PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  RequestOp,
  type ResponseOp,
  SortOrder,
  SortTarget,
} from "@etcd-ts/proto";
import {
  borrowBytes,
  checkBoolean,
  checkCount,
  checkLease,
  copyBytes,
  isRecord,
  type OptionsCheck,
  oneOf,
  optionsCheck,
  unusedOptions,
  wrongType,
} from "../arguments/index.ts";
import { Entry } from "./entry.ts";
import { type Bytes, checkTarget, type KeyRange, type KeySpace, type KeyTarget, unusedInRange } from "./key-space.ts";

/** Options for reading a key or a range. */
export interface ReadOptions {
  /** Revision to read at. Default: the latest revision. */
  readonly revision?: number | undefined;
  /**
   * Whether to read the member's local state instead of reading linearizably. The latency is lower, but the data may be
   * stale.
   */
  readonly serializable?: boolean | undefined;
}

/** Limit, sort order and filters for a range read. */
export interface RangeOptions extends ReadOptions {
  /** Maximum number of entries to return. */
  readonly limit?: number | undefined;
  readonly sortBy?: "key" | "version" | "createRevision" | "modRevision" | "value" | undefined;
  readonly descending?: boolean | undefined;
  /** Whether to return only the keys, with empty values. */
  readonly keysOnly?: boolean | undefined;
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

/** Options for writing a key. */
export interface PutOptions {
  /** Lease to attach the key to: a `Lease` or its id. The key is deleted when the lease expires or is revoked. */
  readonly lease?: bigint | { readonly id: bigint } | undefined;
  /** Whether to keep the key's current lease. The key must exist. */
  readonly keepsLease?: boolean | undefined;
  /** Whether to return the key's previous entry in the result's `previous`. */
  readonly wantsPrevious?: boolean | undefined;
}

/** Options for deleting a key or a range. */
export interface DeleteOptions {
  /** Whether to return the deleted entries in the result's `previous`. */
  readonly wantsPrevious?: boolean | undefined;
}

/** The result of a range read, which a limit may have truncated. */
export interface Page {
  readonly entries: readonly Entry[];
  /**
   * Number of keys in the range, ignoring the limit and filters. In a page from `pages()`, the count excludes the keys
   * of earlier pages.
   */
  readonly count: number;
  /** Whether the range has more entries than the limit allowed to be returned. */
  readonly hasMore: boolean;
  /** The store's latest revision, even if the entries were read at an earlier one. */
  readonly revision: number;
}

/** The outcome of a put. */
export interface PutResult {
  /** Revision of the store after the put. */
  readonly revision: number;
  /** The previous entry, if `wantsPrevious` was set and the key existed. */
  readonly previous: Entry | undefined;
}

/** The outcome of a delete. */
export interface DeleteResult {
  readonly revision: number;
  readonly deletedCount: number;
  /** The deleted entries, if `wantsPrevious` was set. */
  readonly previous: readonly Entry[];
}

/** One operation of a transaction, which produces a `Result`. */
export interface Operation<Result> {
  request(keys: KeySpace): RequestOp;
  read(response: ResponseOp, keys: KeySpace): Result;
  /**
   * Warnings about the operation's arguments. The client reports them when it commits a transaction with this
   * operation.
   * @internal
   */
  readonly warnings?: readonly string[];
}

const useRange = "pass { prefix } or { from, to } in place of the key";
const useLease = "pass { lease }, with a lease from client.lease(ttlSeconds)";
const useTtl = `use put(key, value, { ttlSeconds }), or ${useLease}`;

/** Maps option names of other etcd clients (for reads, deletes and watches) to a hint that names our equivalent. */
export const rangeHints = { prefix: useRange, rangeEnd: useRange, to: useRange, prevKv: "use wantsPrevious" } as const;

/** Validates the options of a range read, and returns a copy of them. */
export const checkRangeOptions: OptionsCheck<RangeOptions> = optionsCheck(
  {
    revision: checkCount,
    serializable: checkBoolean,
    limit: checkCount,
    sortBy: oneOf(["key", "version", "createRevision", "modRevision", "value"]),
    descending: checkBoolean,
    keysOnly: checkBoolean,
    minModRevision: checkCount,
    maxModRevision: checkCount,
    minCreateRevision: checkCount,
    maxCreateRevision: checkCount,
  },
  { ...rangeHints, rev: "use revision" },
);

const checkPutFields = optionsCheck(
  { lease: checkLease, keepsLease: checkBoolean, wantsPrevious: checkBoolean },
  {
    id: useLease,
    leaseId: useLease,
    leaseID: useLease,
    ttl: useTtl,
    ttlSeconds: useTtl,
    ignoreLease: "use keepsLease",
    ignoreValue: "use client.call",
    prevKv: "use wantsPrevious",
  },
);

/** Validates the options of a put, and returns a copy of them. */
export function checkPutOptions(options: PutOptions | undefined): ReturnType<typeof checkPutFields> {
  // Reject a null lease. Treating it as absent would create a permanent key where the caller wanted one that expires.
  if ((options?.lease as unknown) === null) throw wrongType("lease", { wanted: "a lease or its id", value: null });
  return checkPutFields(options);
}

const checkDeleteFields = optionsCheck({ wantsPrevious: checkBoolean }, rangeHints);
const revisionFilters = ["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"];

/** Map from each kind of operation to the names of the options that have an effect on it. */
export const optionNames = {
  read: checkRangeOptions.names,
  put: checkPutFields.names,
  delete: checkDeleteFields.names,
};

/**
 * Checks the options of a delete. Throws for a revision filter or a limit on a range: etcd has neither, and would
 * delete too much.
 */
function checkDeleteOptions(target: KeyTarget, options: DeleteOptions): DeleteOptions {
  const narrowing = isRecord(target) ? ["limit", ...revisionFilters] : revisionFilters;
  const name = firstSet(options, narrowing) ?? firstSet(target, narrowing);
  if (name !== undefined) {
    throw new TypeError(`${name} is not an option of delete: read the keys with getAll, and delete those`);
  }

  return checkDeleteFields(options);
}

/** Returns the first of `names` that is set in `options`. As in a Range request, 0 counts as not set. */
function firstSet(options: unknown, names: readonly string[]): string | undefined {
  return isRecord(options) ? names.find((name) => Number(options[name] ?? 0) !== 0) : undefined;
}

/** Builds transaction operations: `op.put("a", "1")`, `op.get("b")`. Arguments are validated and copied immediately. */
export const op = {
  /** Reads one key. The result is undefined if the key does not exist. */
  get(key: Bytes, options: ReadOptions = {}): Operation<Entry | undefined> {
    const ownKey = copyBytes(key, "key");
    const checked = checkRangeOptions(options);
    return {
      request: (keys) => RequestOp.create({ requestRange: rangeRequest(keys, ownKey, checked) }),
      read: ({ responseRange }, keys) => readPage(responseRange!, keys).entries[0],
      warnings: unusedOptions(options, { call: "op.get", uses: optionNames.read }),
    };
  },

  /** Reads the keys in a range. */
  getAll(range: KeyRange, options: RangeOptions = {}): Operation<Page> {
    const ownRange = checkTarget(range, "range");
    const checked = checkRangeOptions(options);
    return {
      request: (keys) => RequestOp.create({ requestRange: rangeRequest(keys, ownRange, checked) }),
      read: ({ responseRange }, keys) => readPage(responseRange!, keys),
      warnings: [...unusedInRange(range), ...unusedOptions(options, { call: "op.getAll", uses: optionNames.read })],
    };
  },

  /** Creates a key, or overwrites its value. */
  put(key: Bytes, value: Bytes, options: PutOptions = {}): Operation<PutResult> {
    const put = { key: copyBytes(key, "key"), value: copyBytes(value, "value"), options: checkPutOptions(options) };
    return {
      request: (keys) => RequestOp.create({ requestPut: putRequest(keys, put) }),
      read: ({ responsePut }, keys) => readPut(responsePut!, keys),
      warnings: unusedOptions(options, { call: "op.put", uses: optionNames.put }),
    };
  },

  /** Deletes a key, or all keys in a range. */
  delete(target: KeyTarget, options: DeleteOptions = {}): Operation<DeleteResult> {
    const ownTarget = checkTarget(target, "target");
    const checked = checkDeleteOptions(target, options);
    return {
      request: (keys) => RequestOp.create({ requestDeleteRange: deleteRequest(keys, ownTarget, checked) }),
      read: ({ responseDeleteRange }, keys) => readDelete(responseDeleteRange!, keys),
      warnings: [...unusedInRange(target), ...unusedOptions(options, { call: "op.delete", uses: optionNames.delete })],
    };
  },
};

const sortTargets = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  createRevision: SortTarget.CREATE,
  modRevision: SortTarget.MOD,
  value: SortTarget.VALUE,
} as const;

/** Checks the arguments of a read, and returns its request. */
export function rangeRequest(keys: KeySpace, target: KeyTarget, given: RangeOptions): RangeRequest {
  const options = checkRangeOptions(given);
  const { sortBy, descending = false, revision = 0, serializable = false, limit = 0, keysOnly = false } = options;
  // Ascending key order is the default and needs no sort.
  const isSorted = descending || (sortBy !== undefined && sortBy !== "key");
  return RangeRequest.create({
    ...keys.intervalOf(target),
    revision,
    serializable,
    limit,
    keysOnly,
    sortOrder: isSorted ? (descending ? SortOrder.DESCEND : SortOrder.ASCEND) : SortOrder.NONE,
    sortTarget: sortTargets[sortBy ?? "key"],
    minModRevision: options.minModRevision ?? 0,
    maxModRevision: options.maxModRevision ?? 0,
    minCreateRevision: options.minCreateRevision ?? 0,
    maxCreateRevision: options.maxCreateRevision ?? 0,
  });
}

/**
 * Validates the arguments of a count, and returns its request. Throws for a revision filter, because etcd counts keys
 * before it filters them.
 */
export function countRequest(keys: KeySpace, range: KeyRange, options: ReadOptions): RangeRequest {
  const name = firstSet(options, revisionFilters);
  if (name !== undefined) throw new TypeError(`${name} is not an option of count: count the entries of getAll`);

  return { ...rangeRequest(keys, range, options), countOnly: true };
}

/**
 * Validates the arguments of a put, and returns its request. The value is not copied, so encode the request
 * immediately.
 */
export function putRequest(
  keys: KeySpace,
  { key, value, options }: { key: Bytes; value: Bytes; options: PutOptions },
): PutRequest {
  const { lease = 0n, keepsLease = false, wantsPrevious = false } = checkPutOptions(options);
  return PutRequest.create({
    key: keys.keyOf(key),
    value: borrowBytes(value, "value"),
    lease,
    ignoreLease: keepsLease,
    prevKv: wantsPrevious,
  });
}

/** Checks the arguments of a delete, and returns its request. */
export function deleteRequest(keys: KeySpace, target: KeyTarget, options: DeleteOptions): DeleteRangeRequest {
  const { wantsPrevious = false } = checkDeleteOptions(target, options);
  return DeleteRangeRequest.create({ ...keys.intervalOf(target), prevKv: wantsPrevious });
}

/** Converts a range response to a `Page`. */
export function readPage({ kvs, count, more, header }: RangeResponse, keys: KeySpace): Page {
  const entries = kvs.map((stored) => new Entry(stored, keys));
  return { entries, count, hasMore: more, revision: header?.revision ?? 0 };
}

/** Converts a put response to a `PutResult`. */
export function readPut({ header, prevKv }: PutResponse, keys: KeySpace): PutResult {
  return { revision: header?.revision ?? 0, previous: prevKv === undefined ? undefined : new Entry(prevKv, keys) };
}

/** Converts a delete response to a `DeleteResult`. */
export function readDelete({ header, deleted, prevKvs }: DeleteRangeResponse, keys: KeySpace): DeleteResult {
  const previous = prevKvs.map((stored) => new Entry(stored, keys));
  return { revision: header?.revision ?? 0, deletedCount: deleted, previous };
}
