/** Commits a layer of staged writes as one LMDB transaction: the records, and the manifest that accounts for them. */
import type { Layer } from "../../backend/index.ts";
import { compareBytes } from "../../lib/bytes.ts";
import { type Bucket, StoreCorruptionError } from "../../ports/index.ts";
import { type Commit, type CommitTimes, committed } from "./commit.ts";
import { type Environment, pagesOf, statsOf } from "./environment.ts";
import { type ChecksumSums, decodeManifest, encodeManifest, manifestDatabase, manifestKey } from "./manifest.ts";
import { bodiesOf, layoutOf, layouts, pageBytes, RecordEncoder, storedChecksum } from "./record-format.ts";

const firstKey: Uint8Array = new Uint8Array(0);
const encoder = new RecordEncoder();
const append = { append: true };
const appendBytesMin = 512;

/** Resolves when the layer is durable; after a rejection the file holds none of it. No other write may be in flight. */
export async function writeLayer(environment: Environment, layer: Layer, times?: CommitTimes): Promise<void> {
  if (layer.size === 0) return;
  // lmdb crashes when the first commit that frees pages frees more than about 250, as a compaction does: it looks for the last entry of an
  // empty free list (`mdb_cursor_last` in `mdb_page_alloc`). A commit of the manifest alone puts an entry there.
  if (pagesOf(statsOf(environment.root).free) === 0) await committed(() => new Transaction(environment).finish());
  await committed(() => {
    const transaction = new Transaction(environment);
    for (const [bucket, writes] of layer) transaction.write(bucket, writes);
    return transaction.finish();
  }, times);
}

/** Queues writes for LMDB's write thread, which puts all writes of one event-loop turn into one transaction. */
class Transaction {
  readonly #databases: Environment["databases"];
  readonly #sums: ChecksumSums;
  readonly #commits = new Set<Commit>();
  #lastCommit: Commit | undefined;

  constructor({ databases, file }: Environment) {
    const sums = decodeManifest(databases.get(manifestDatabase)!.get(manifestKey));
    if (sums === undefined) throw new StoreCorruptionError(file, "checksum mismatch in the manifest");
    this.#databases = databases;
    this.#sums = sums;
  }

  write(bucket: Bucket, writes: NonNullable<ReturnType<Layer["get"]>>): void {
    const [heads, bodies] = [this.#databases.get(bucket)!, this.#databases.get(bodiesOf(bucket))!];
    const [lastKey] = heads.getKeys({ reverse: true, limit: 1 });
    let sum = this.#sums[bucket];
    writes.scan({ start: firstKey }, (key, value) => {
      // New revisions sort after all stored keys and need no lookup.
      const isAppended = lastKey === undefined || compareBytes(key, lastKey) > 0;
      const old = isAppended ? undefined : heads.getBinaryFast(key);
      const hadBody = old !== undefined && layoutOf(old) === layouts.split;
      if (old !== undefined) sum = (sum - storedChecksum(old)) >>> 0;
      const record = value === null ? undefined : encoder.encode(bucket, key, value);
      if (record === undefined) this.#track(heads.remove(key));
      else {
        sum = (sum + record.checksum) >>> 0;
        this.#track(heads.put(key, record.head, putOptions(record.head, isAppended)));
      }
      if (record?.body !== undefined) this.#track(bodies.put(key, record.body, putOptions(record.body, isAppended)));
      else if (hadBody) this.#track(bodies.remove(key));
      return true;
    });
    this.#sums[bucket] = sum;
  }

  /** Queues the manifest and returns the promises of all writes. */
  finish(): ReadonlySet<Commit> {
    this.#track(this.#databases.get(manifestDatabase)!.put(manifestKey, encodeManifest(this.#sums)));
    return this.#commits;
  }

  #track(commit: Commit): void {
    if (commit !== this.#lastCommit) this.#commits.add(commit);
    this.#lastCommit = commit;
  }
}

/**
 * Without `append`, LMDB moves an entry out of a full page when it splits it, which wastes up to half of the page for large entries. With
 * it, lmdb allocates a promise for the put, which small entries do not repay.
 */
function putOptions(value: Uint8Array, isAppended: boolean): typeof append | undefined {
  return isAppended && value.length >= appendBytesMin && value.length < pageBytes / 2 ? append : undefined;
}
