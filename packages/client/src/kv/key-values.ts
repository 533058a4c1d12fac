/** The key-value API of a key space: reads, writes, transactions and compaction. */
import { CompactionRequest, type RangeRequest, SortOrder, services, successor } from "@etcd-ts/proto";
import { borrowBytes, checkBoolean, checkCount, checkFunction, copyBytes, optionsCheck } from "../arguments/index.ts";
import { type Caller, type CallOptions, callUsage, checkCallOptions, EtcdError } from "../rpc/index.ts";
import type { Condition } from "./condition.ts";
import { Contender } from "./contention.ts";
import type { Entry } from "./entry.ts";
import { type Bytes, type KeyRange, type KeySpace, type KeyTarget, unusedInRange } from "./key-space.ts";
import {
  checkPutOptions,
  countRequest,
  type DeleteOptions,
  type DeleteResult,
  deleteRequest,
  type Operation,
  op,
  optionNames,
  type Page,
  type PutResult,
  putRequest,
  type RangeOptions,
  type ReadOptions,
  rangeRequest,
  readDelete,
  readPage,
  readPut,
} from "./operations.ts";
import { type Attempt, type ReadKey, Run } from "./optimistic.ts";
import { type Operations, Transaction } from "./transaction.ts";
import { checkGuard, checkPutTtl, type GuardOptions, guardError, type WriteOptions } from "./write-options.ts";

const { KV, Lease } = services;
const pageSizeDefault = 500;
const transactTimeoutMs = 30_000;
const checkPageOptions = optionsCheck({ pageSize: checkCount });
const checkCompactOptions = optionsCheck({ isPhysical: checkBoolean }, { physical: "use isPhysical" });

const usages = {
  get: callUsage("get", optionNames.read),
  getAll: callUsage("getAll", optionNames.read),
  count: callUsage("count", ["revision", "serializable"]),
  pages: callUsage("pages", ["pageSize", ...optionNames.read.filter((name) => name !== "limit")]),
  entries: callUsage("entries", ["pageSize", ...optionNames.read]),
  put: callUsage("put", [...optionNames.put, "ttlSeconds", "guard"]),
  delete: callUsage("delete", [...optionNames.delete, "guard"]),
  transact: callUsage("transact", ["guard"]),
  compact: callUsage("compact", checkCompactOptions.names),
};

/** Options for reading a large range in pages. */
export interface PageOptions extends ReadOptions, CallOptions {
  /** Maximum number of entries per page. Default: 500. */
  readonly pageSize?: number;
  /** Whether to return only the keys, with empty values. */
  readonly keysOnly?: boolean;
}

/** Reads and writes the keys of a key space. */
export class KeyValues {
  readonly #caller: Caller;
  readonly #keys: KeySpace;

  constructor(caller: Caller, keys: KeySpace) {
    this.#caller = caller;
    this.#keys = keys;
  }

  /** Reads a key. Resolves to undefined if the key does not exist. */
  async get(key: Bytes, options: ReadOptions & CallOptions = {}): Promise<Entry | undefined> {
    this.#caller.warnings.checkUnused(options, usages.get);

    return (await this.#readKey(key, options)).entry;
  }

  /** Reads all keys in a range in a single response. Use `pages` for ranges that may be large. */
  async getAll(range: KeyRange, options: RangeOptions & CallOptions = {}): Promise<Page> {
    this.#caller.warnings.warn(...unusedInRange(range));
    this.#caller.warnings.checkUnused(options, usages.getAll);

    const response = await this.#caller.call(KV.Range, rangeRequest(this.#keys, range, options), options);
    return readPage(response, this.#keys);
  }

  /** Counts the keys in a range. */
  async count(range: KeyRange, options: ReadOptions & CallOptions = {}): Promise<number> {
    const request = countRequest(this.#keys, range, options);
    this.#caller.warnings.warn(...unusedInRange(range));
    this.#caller.warnings.checkUnused(options, usages.count);

    return (await this.#caller.call(KV.Range, request, options)).count;
  }

  /** Reads a range page by page, in key order. All pages are read at the same revision. */
  pages(range: KeyRange, options: PageOptions = {}): AsyncGenerator<Page, void, undefined> {
    this.#caller.warnings.warn(...unusedInRange(range));
    this.#caller.warnings.checkUnused(options, usages.pages);

    return this.#readPages(firstPage(rangeRequest(this.#keys, range, options), options), checkCallOptions(options));
  }

  /** Iterates over the entries of a range, or over the first `limit` of them, fetching one page at a time. */
  entries(
    range: KeyRange,
    options: PageOptions & { readonly limit?: number | undefined } = {},
  ): AsyncGenerator<Entry, void, undefined> {
    this.#caller.warnings.warn(...unusedInRange(range));
    this.#caller.warnings.checkUnused(options, usages.entries);

    const request = rangeRequest(this.#keys, range, options);
    const pages = this.#readPages(firstPage(request, options), checkCallOptions(options));
    return entriesOf(pages, request.limit);
  }

  /** Creates a key, or overwrites its value. */
  async put(key: Bytes, value: Bytes, options: WriteOptions & CallOptions = {}): Promise<PutResult> {
    const ttl = checkPutTtl(options);
    if (ttl !== undefined) return await this.#putWithTtl({ key, value, ttl }, options);

    const request = putRequest(this.#keys, { key, value, options });
    this.#caller.warnings.checkUnused(options, usages.put);

    const guard = checkGuard(options);
    if (guard !== undefined) return await this.#guarded(guard, op.put(key, value, checkPutOptions(options)), options);

    const response = await this.#caller.call(KV.Put, request, options);
    return readPut(response, this.#keys);
  }

  /** Deletes a key, or all keys in a range. */
  async delete(target: KeyTarget, options: DeleteOptions & GuardOptions & CallOptions = {}): Promise<DeleteResult> {
    const request = deleteRequest(this.#keys, target, options);
    this.#caller.warnings.warn(...unusedInRange(target));
    this.#caller.warnings.checkUnused(options, usages.delete);

    const guard = checkGuard(options);
    if (guard !== undefined) {
      return await this.#guarded(guard, op.delete(target, { wantsPrevious: request.prevKv }), options);
    }

    const response = await this.#caller.call(KV.DeleteRange, request, options);
    return readDelete(response, this.#keys);
  }

  /** Begins a transaction: `client.if({ key: "a", version: 0 }).do(op.put("a", "1")).else(op.get("a")).commit()`. */
  if(...conditions: readonly Condition[]): Transaction {
    const plan = { compares: [], done: [], otherwise: [] };
    return new Transaction(this.#caller, { keys: this.#keys, plan }).and(...conditions);
  }

  /** Begins a transaction without conditions, which applies several operations atomically. */
  do<Results extends readonly unknown[]>(...operations: Operations<Results>): Transaction<Results> {
    return this.if().do<Results>(...operations);
  }

  /**
   * Runs `run` as an optimistic transaction: its writes are committed only if no key that it read has changed;
   * otherwise it runs again, in turn with the other calls that compete for the key. Resolves to the result of the run
   * that was committed. `timeoutMs` defaults to 30 s.
   */
  async transact<Result>(
    run: (attempt: Attempt) => Promise<Result>,
    given: GuardOptions & CallOptions = {},
  ): Promise<Result> {
    checkFunction(run, "run");
    const options = checkCallOptions(given);
    const guard = checkGuard(given);
    const guarded = guard === undefined ? this.if() : this.if(guard);
    this.#caller.warnings.checkUnused(given, usages.transact);

    const { clock } = this.#caller.ports;
    const dueMs = clock.nowMs() + (options.timeoutMs ?? transactTimeoutMs);
    const left = () => ({ ...options, timeoutMs: dueMs - clock.nowMs() });
    const contender = new Contender(this.#caller, left);
    let error: unknown;
    let startedMs = 0;

    const read: ReadKey = async (key, at) => {
      if (at.revision === undefined) {
        await contender.admit(this.#keys.keyOf(key));
        startedMs = clock.nowMs();
      }
      return await this.#readKey(key, { ...left(), ...at });
    };

    try {
      while (clock.nowMs() < dueMs) {
        const attempt = new Run(read, this.#caller.warnings);
        try {
          const result = await run(attempt);
          const changed = await this.#commit(attempt, { guarded, contender, options: left() });
          if (changed === undefined) return result;

          if (guard !== undefined && !(await guarded.commit(left())).succeeded) throw guardError();
          await contender.onLoss(changed, clock.nowMs() - startedMs);
        } catch (cause) {
          if (!attempt.isOutdatedBy(cause)) throw cause;
          error = cause;
        }
      }
    } finally {
      contender.end();
    }
    throw new EtcdError({ grpc: 4, text: "context deadline exceeded" }, { cause: error });
  }

  /**
   * Discards the history before `revision`, in all namespaces. Reads and watches at earlier revisions then fail with
   * `compacted`.
   */
  async compact(revision: number, options: { readonly isPhysical?: boolean } & CallOptions = {}): Promise<void> {
    const { isPhysical = false } = checkCompactOptions(options);
    this.#caller.warnings.checkUnused(options, usages.compact);

    const request = CompactionRequest.create({ revision: checkCount(revision, "revision"), physical: isPhysical });
    await this.#caller.call(KV.Compact, request, options);
  }

  /**
   * Commits an attempt. Resolves to undefined if that succeeds, and otherwise to the full key of a read that is
   * outdated, which is empty if only the guard has failed.
   */
  async #commit(
    attempt: Run,
    { guarded, contender, options }: { guarded: Transaction; contender: Contender; options: CallOptions },
  ): Promise<Uint8Array | undefined> {
    const writes = attempt.finish();
    const reads = await attempt.conditions();
    const { succeeded, results } = await guarded
      .and(...reads)
      .do(...writes.map(({ operation }) => operation))
      .else(...reads.map(({ key }) => op.get(key, { keysOnly: true } as RangeOptions)))
      .commit(options);

    if (succeeded) {
      for (const { key } of writes) contender.onCommit(this.#keys.keyOf(key));
      return undefined;
    }

    const changed = reads.find(({ modRevision }, at) => modRevision !== (results[at]?.modRevision ?? 0));
    return changed === undefined ? new Uint8Array() : this.#keys.keyOf(changed.key);
  }

  async #guarded<Result>(guard: Condition, write: Operation<Result>, options: CallOptions): Promise<Result> {
    const done = await this.if(guard).do(write).commit(checkCallOptions(options));
    if (!done.succeeded) throw guardError();
    return done.results[0];
  }

  /** Grants a lease, and puts a key on it. If the put fails, the lease is left to expire. */
  async #putWithTtl(
    put: { key: Bytes; value: Bytes; ttl: number },
    given: WriteOptions & CallOptions,
  ): Promise<PutResult> {
    const key = copyBytes(put.key, "key");
    const value = copyBytes(put.value, "value");
    const options = { ...given, ...checkCallOptions(given), ttlSeconds: undefined };
    checkPutOptions(options);
    this.#caller.warnings.checkUnused(given, usages.put);

    const { clock } = this.#caller.ports;
    const startedMs = clock.nowMs();
    const { id: lease } = await this.#caller.call(Lease.LeaseGrant, { ttl: put.ttl }, options);

    const timeoutMs = options.timeoutMs && options.timeoutMs - (clock.nowMs() - startedMs);
    return await this.put(key, value, { ...options, lease, timeoutMs });
  }

  async *#readPages(first: RangeRequest, options: CallOptions): AsyncGenerator<Page, void, undefined> {
    for (let request = first; ; ) {
      const response = await this.#caller.call(KV.Range, request, options);
      const page = readPage(response, this.#keys);
      const last = response.kvs.at(-1);
      // Compute the next start key before yielding the page, because the consumer may modify the page's bytes.
      const next = response.more && last !== undefined ? successor(last.key) : undefined;
      yield page;
      if (next === undefined) return;
      request = { ...request, key: next, revision: request.revision || page.revision };
    }
  }

  async #readKey(
    key: Bytes,
    options: ReadOptions & CallOptions,
  ): Promise<{ entry: Entry | undefined; revision: number }> {
    const page = await this.#caller.call(KV.Range, rangeRequest(this.#keys, borrowBytes(key, "key"), options), options);
    return { entry: readPage(page, this.#keys).entries[0], revision: page.header?.revision ?? 0 };
  }
}

function firstPage(request: RangeRequest, options: PageOptions): RangeRequest {
  if (request.sortOrder !== SortOrder.NONE) throw new TypeError("pages are always in key order: use getAll to sort");
  return { ...request, limit: checkPageOptions(options).pageSize ?? pageSizeDefault };
}

/** Yields up to `limit` entries from the pages, or all entries if `limit` is 0. */
async function* entriesOf(pages: AsyncIterable<Page>, limit: number): AsyncGenerator<Entry, void, undefined> {
  let count = 0;
  for await (const page of pages) {
    for (const entry of page.entries) {
      yield entry;
      if (++count === limit) return;
    }
  }
}
