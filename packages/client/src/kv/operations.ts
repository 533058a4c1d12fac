/**
 * The things that can be done with keys: how each is asked for and how its answer is read. `client.put` does one by itself, a
 * transaction does many at once.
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
  oneOf,
  optionsCheck,
  wrongType,
} from "../arguments/index.ts";
import { Entry } from "./entry.ts";
import { type Bytes, checkTarget, type KeyRange, type KeySpace, type KeyTarget } from "./key-space.ts";

/** How to read one key or many. */
export interface ReadOptions {
  /** Reads as things stood at this revision; default: now. */
  readonly revision?: number | undefined;
  /** Lets any member answer from what it has, quicker and perhaps behind the others. */
  readonly serializable?: boolean | undefined;
}

/** Which of the keys in a range, and how. */
export interface RangeOptions extends ReadOptions {
  /** Most entries in the answer. */
  readonly limit?: number | undefined;
  readonly sortBy?: "key" | "version" | "createRevision" | "modRevision" | "value" | undefined;
  readonly descending?: boolean | undefined;
  /** Leaves the values out of the answer. */
  readonly keysOnly?: boolean | undefined;
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

/** How to write a key, beyond its value. */
export interface PutOptions {
  /** Lease that the key ends with: its id, or a `Lease` of this client. */
  readonly lease?: bigint | { readonly id: bigint } | undefined;
  /** Keeps the lease that the key has; the key must exist. */
  readonly keepsLease?: boolean | undefined;
  /** Asks for the entry as it was before. */
  readonly wantsPrevious?: boolean | undefined;
}

/** How to delete one key or many. */
export interface DeleteOptions {
  /** Asks for the entries that are deleted. */
  readonly wantsPrevious?: boolean | undefined;
}

/** Part of the keys in a range, or all. */
export interface Page {
  readonly entries: readonly Entry[];
  /** Number of keys in the range, whatever the limit. */
  readonly count: number;
  /** Whether a limit cut the entries short. */
  readonly hasMore: boolean;
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/** The outcome of a put. */
export interface PutResult {
  /** Revision that the change made. */
  readonly revision: number;
  /** The entry as it was before, if it was asked for and there was one. */
  readonly previous: Entry | undefined;
}

/** The outcome of a delete. */
export interface DeleteResult {
  readonly revision: number;
  readonly deletedCount: number;
  /** The deleted entries, if they were asked for. */
  readonly previous: readonly Entry[];
}

/** One step of a transaction whose answer is a `Result`. */
export interface Operation<Result> {
  request(keys: KeySpace): RequestOp;
  read(response: ResponseOp, keys: KeySpace): Result;
}

const useRange = "pass { prefix } or { from, to } in place of the key";
const useLease = "pass { lease }, with a lease from client.lease(ttlSeconds)";

/** The names that other clients have for options of reads, deletes and watches, and what to use instead. */
export const rangeHints = { prefix: useRange, rangeEnd: useRange, to: useRange, prevKv: "use wantsPrevious" } as const;

/** Returns a checked copy of the options of a read. */
export const checkRangeOptions: (options: unknown) => RangeOptions = optionsCheck(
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
    ...{ id: useLease, leaseId: useLease, leaseID: useLease, ttl: useLease, ttlSeconds: useLease },
    ...{ ignoreLease: "use keepsLease", ignoreValue: "use client.call", prevKv: "use wantsPrevious" },
  },
);

function checkPutOptions(options: PutOptions | undefined): ReturnType<typeof checkPutFields> {
  // A key that was meant to expire would stay for ever.
  if ((options?.lease as unknown) === null) throw wrongType("lease", { wanted: "a lease or its id", value: null });
  return checkPutFields(options);
}

const checkDeleteOptions = optionsCheck({ wantsPrevious: checkBoolean }, rangeHints);

/** Makes the steps of transactions: `op.put("a", "1")`, `op.get("b")`. Arguments are checked and copied at once. */
export const op = {
  /** Reads one key; undefined when there is none. */
  get(key: Bytes, options: ReadOptions = {}): Operation<Entry | undefined> {
    const [ownKey, checked] = [copyBytes(key, "key"), checkRangeOptions(options)];
    return {
      request: (keys) => RequestOp.create({ requestRange: rangeRequest(keys, ownKey, checked) }),
      read: ({ responseRange }, keys) => readPage(responseRange!, keys).entries[0],
    };
  },

  /** Reads the keys in a range. */
  getAll(range: KeyRange, options: RangeOptions = {}): Operation<Page> {
    const [ownRange, checked] = [checkTarget(range, "range"), checkRangeOptions(options)];
    return {
      request: (keys) => RequestOp.create({ requestRange: rangeRequest(keys, ownRange, checked) }),
      read: ({ responseRange }, keys) => readPage(responseRange!, keys),
    };
  },

  /** Writes one key, whether it exists or not. */
  put(key: Bytes, value: Bytes, options: PutOptions = {}): Operation<PutResult> {
    const put = { key: copyBytes(key, "key"), value: copyBytes(value, "value"), options: checkPutOptions(options) };
    return {
      request: (keys) => RequestOp.create({ requestPut: putRequest(keys, put) }),
      read: ({ responsePut }, keys) => readPut(responsePut!, keys),
    };
  },

  /** Deletes one key, or all in a range. */
  delete(target: KeyTarget, options: DeleteOptions = {}): Operation<DeleteResult> {
    const [ownTarget, checked] = [checkTarget(target, "target"), checkDeleteOptions(options)];
    return {
      request: (keys) => RequestOp.create({ requestDeleteRange: deleteRequest(keys, ownTarget, checked) }),
      read: ({ responseDeleteRange }, keys) => readDelete(responseDeleteRange!, keys),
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
  // Keys come in their order anyway.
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

/** Checks the arguments of a put, and returns its request. The value is borrowed: encode the request at once. */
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
  const { wantsPrevious = false } = checkDeleteOptions(options);
  return DeleteRangeRequest.create({ ...keys.intervalOf(target), prevKv: wantsPrevious });
}

/** Reads the answer to a range request. */
export function readPage({ kvs, count, more, header }: RangeResponse, keys: KeySpace): Page {
  const entries = kvs.map((stored) => new Entry(stored, keys));
  return { entries, count, hasMore: more, revision: header?.revision ?? 0 };
}

/** Reads the answer to a put. */
export function readPut({ header, prevKv }: PutResponse, keys: KeySpace): PutResult {
  return { revision: header?.revision ?? 0, previous: prevKv === undefined ? undefined : new Entry(prevKv, keys) };
}

/** Reads the answer to a delete. */
export function readDelete({ header, deleted, prevKvs }: DeleteRangeResponse, keys: KeySpace): DeleteResult {
  const previous = prevKvs.map((stored) => new Entry(stored, keys));
  return { revision: header?.revision ?? 0, deletedCount: deleted, previous };
}
