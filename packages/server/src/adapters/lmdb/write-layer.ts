/**
 * Commits a layer of staged writes: the records, and the manifest that accounts for them. This takes one LMDB
 * transaction, unless the layer appends very many records to the "key" bucket. Queueing all of those at once would
 * block the event loop and take hundreds of bytes per record. They are therefore written first, in separate
 * transactions, and marked as uncommitted in the manifest. Views skip uncommitted records, and they are removed after a
 * crash.
 */

import { compareBytes, successor } from "../../lib/bytes.ts";
import { type Bucket, buckets } from "../../ports/index.ts";
import type { Layer, Staged } from "../../storage/backend/index.ts";
import { nextTurn, setImmediate } from "../os/real-timers.ts";
import { type Commit, type CommitTimes, committed } from "./commit.ts";
import { type Environment, lastKeyOf, manifestOf, pagesOf, statsOf } from "./environment.ts";
import { countRecord } from "./leaf-packing.ts";
import { type ChecksumSums, encodeManifest, manifestDatabase, manifestKey } from "./manifest.ts";
import { RecordEncoder } from "./record-encoder.ts";
import { bodyDatabases, hasBody, storedChecksum } from "./record-format.ts";

const firstKey: Uint8Array = new Uint8Array(0);
const encoder = new RecordEncoder();
const append = { append: true };
const appendBytesMin = 512;
/**
 * Maximum number and total size of the records that one transaction appends. Queueing that many blocks the event loop
 * for about 30 ms.
 */
const appendedMax = { entries: 16_384, bytes: 8 * 1024 * 1024 } as const;
/**
 * Maximum number of entries in each transaction after the first. It is small because these transactions run back to
 * back for seconds, and a lease renewal needs several event loop turns between them.
 */
const furtherEntriesMax = 4096;
const loadSliceMs = 5;

/** Settings of one commit of staged writes. */
export interface WriteOptions {
  readonly compresses?: boolean;
  readonly times?: CommitTimes | undefined;
}

/**
 * Commits a layer and resolves when it is durable. If the promise rejects, no part of the layer is committed. No other
 * write may be in flight.
 */
export async function writeLayer(environment: Environment, layer: Layer, options: WriteOptions = {}): Promise<void> {
  if (layer.size === 0) return;
  const commit = (write: (transaction: Transaction) => void, uncommittedFrom?: Uint8Array) =>
    committed(() => {
      const transaction = new Transaction(environment, options);
      write(transaction);
      return transaction.finish(uncommittedFrom);
    }, options.times);
  // Work around a crash in lmdb, which occurs when the first commit that frees pages frees more than about 250, as a
  // compaction does: lmdb then looks for the last entry of an empty free list (`mdb_cursor_last` in `mdb_page_alloc`).
  // Committing only the manifest first puts an entry into that list.
  if (pagesOf(statsOf(environment.root).free) === 0) await committed(() => new Transaction(environment, {}).finish());
  const keys = layer.get(buckets.key);
  const appendedFrom = firstAppendedKey(environment);
  if (keys !== undefined) await loadReplacedHeads(environment, keys, appendedFrom);
  let start = appendedFrom;
  let end = keys && endOfBatch(keys, start, appendedMax.entries);
  for (; end !== undefined; end = endOfBatch(keys!, start, furtherEntriesMax)) {
    const range = { start, end };
    await commit((transaction) => transaction.write(buckets.key, keys!, range), appendedFrom);
    start = end;
  }
  await commit((transaction) => {
    for (const [bucket, writes] of layer) {
      if (bucket === buckets.key) transaction.write(bucket, writes, { start: firstKey, end: appendedFrom });
      transaction.write(bucket, writes, { start: bucket === buckets.key ? start : firstKey });
    }
  });
}

/**
 * Returns whether a layer's writes to the "key" bucket are all appends, and therefore free none of that bucket's
 * values.
 */
export function onlyAppendsKeys(environment: Environment, layer: Layer): boolean {
  let isAppending = true;
  layer.get(buckets.key)?.scan({ start: firstKey, end: firstAppendedKey(environment) }, () => {
    isAppending = false;
    return false;
  });
  return isAppending;
}

/**
 * Removes the records of a commit that a crash interrupted, if there are any. The removal is durable when the function
 * returns.
 */
export function removeUncommitted(environment: Environment): void {
  const heads = environment.databases.get(buckets.key)!;
  for (let from = manifestOf(environment).uncommittedFrom; from !== undefined; ) {
    const keys = [...heads.getKeys({ start: from, limit: appendedMax.entries })];
    const deletions: Writes = { scan: (_, visit) => void keys.every((key) => visit(key, null)) };
    const rest = keys.length === 0 ? undefined : from;
    environment.root.transactionSync(() => {
      const transaction = new Transaction(environment, {});
      transaction.write(buckets.key, deletions, { start: firstKey });
      transaction.finish(rest);
    });
    environment.root.resetReadTxn();
    from = rest;
  }
}

interface KeyRange {
  readonly start: Uint8Array;
  readonly end?: Uint8Array;
}

interface Writes {
  scan(range: KeyRange, visit: (key: Uint8Array, value: Staged) => boolean): void;
}

function firstAppendedKey(environment: Environment): Uint8Array {
  return successor(lastKeyOf(environment, buckets.key) ?? firstKey);
}

/**
 * Preloads into the page cache the heads of the "key" bucket that a commit deletes or replaces, yielding every few
 * milliseconds. This is needed because the commit reads all their checksums in one event loop turn, and a compaction
 * deletes old records, thousands of which may have to be read from disk.
 */
async function loadReplacedHeads({ databases }: Environment, writes: Writes, end: Uint8Array): Promise<void> {
  const heads = databases.get(buckets.key)!;
  for (let start: Uint8Array | undefined = firstKey; start !== undefined; ) {
    const range = { start, end };
    const endMs = performance.now() + loadSliceMs;
    start = undefined;
    writes.scan(range, (key) => {
      heads.getBinaryFast(key);
      if (performance.now() > endMs) start = successor(key);
      return start === undefined;
    });
    if (start !== undefined) await nextTurn();
  }
}

/**
 * Returns the first key that does not fit into a transaction that begins at `start`, or undefined if all remaining keys
 * fit.
 */
function endOfBatch(writes: Writes, start: Uint8Array, entriesMax: number): Uint8Array | undefined {
  let entries = 0;
  let bytes = 0;
  let end: Uint8Array | undefined;
  writes.scan({ start }, (key, value) => {
    if (entries++ >= entriesMax || bytes >= appendedMax.bytes) end = key;
    bytes += value?.length ?? 0;
    return end === undefined;
  });
  return end;
}

/** Queues writes for LMDB's write thread, which puts all writes of one event-loop turn into one transaction. */
class Transaction {
  readonly #environment: Environment;
  readonly #sums: ChecksumSums;
  readonly #commits = new Set<Commit>();
  #lastCommit: Commit | undefined;

  constructor(environment: Environment, { compresses = false }: WriteOptions) {
    this.#environment = environment;
    this.#sums = manifestOf(environment).sums;
    encoder.compresses = compresses;
  }

  write(bucket: Bucket, writes: Writes, range: KeyRange): void {
    const { databases, packedLeaves } = this.#environment;
    const isCounted = bucket === buckets.key;
    const heads = databases.get(bucket)!;
    const bodies = databases.get(bodyDatabases[bucket])!;
    const lastKey = lastKeyOf(this.#environment, bucket);
    let sum = this.#sums[bucket];
    writes.scan(range, (key, value) => {
      // New revisions sort after all stored keys and need no lookup.
      const isAppended = lastKey === undefined || compareBytes(key, lastKey) > 0;
      const old = isAppended ? undefined : heads.getBinaryFast(key);
      const hadBody = old !== undefined && hasBody(old);
      if (old !== undefined) sum = (sum - storedChecksum(old)) >>> 0;
      if (old !== undefined && isCounted) countRecord(packedLeaves, { key, head: old }, -1);

      const record = value === null ? undefined : encoder.encode(bucket, key, value);
      if (record !== undefined && isCounted) countRecord(packedLeaves, { key, head: record.head }, 1);
      if (record === undefined) this.#track(heads.remove(key));
      else {
        sum = (sum + storedChecksum(record.head)) >>> 0;
        this.#track(heads.put(key, record.head, putOptions(record.head, isAppended)));
      }
      if (record?.body !== undefined) this.#track(bodies.put(key, record.body, putOptions(record.body, isAppended)));
      else if (hadBody) this.#track(bodies.remove(key));
      return true;
    });
    this.#sums[bucket] = sum;
  }

  /** Queues the manifest and returns the promises of all writes. */
  finish(uncommittedFrom?: Uint8Array): ReadonlySet<Commit> {
    const manifest = encodeManifest({ sums: this.#sums, uncommittedFrom });
    this.#track(this.#environment.databases.get(manifestDatabase)!.put(manifestKey, manifest));

    // When the turn ends, lmdb creates one more promise for this transaction, which no write returns. Its unhandled
    // rejection would end the process.
    setImmediate(() => void Promise.allSettled([this.#environment.root.committed]));
    return this.#commits;
  }

  #track(commit: Commit): void {
    if (commit !== this.#lastCommit) this.#commits.add(commit);
    this.#lastCommit = commit;
  }
}

/**
 * Returns the `append` option for an appended value that is not small, and otherwise undefined.
 * Without `append`, LMDB moves an entry out of a full page when it splits it, which wastes up to half of the page for
 * large entries. And lmdb's list of past writes keeps the value alive until the next full garbage collection.
 * With `append`, lmdb allocates a promise for the put, which is not worthwhile for small entries.
 */
function putOptions(value: Uint8Array, isAppended: boolean): typeof append | undefined {
  return isAppended && value.length >= appendBytesMin ? append : undefined;
}
