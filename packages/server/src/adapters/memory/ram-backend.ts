/** An in-memory backend for embedded members. A commit is a copy-on-write copy of all bucket maps. */

import { assert } from "../../lib/assert.ts";
import { successor } from "../../lib/bytes.ts";
import { SortedBytesMap } from "../../lib/sorted-bytes-map.ts";
import {
  type Backend,
  type BackendEntry,
  type BackendPair,
  type BackendView,
  type Bucket,
  isCutSlice,
  type SliceRange,
  type VisitEntry,
} from "../../ports/index.ts";
import { CommitQueue, stageLast } from "../../storage/backend/index.ts";

const firstKey = new Uint8Array(0);

/** Buckets and their entries. Copying is cheap regardless of their size. */
export class RamContent {
  readonly #buckets = new Map<Bucket, SortedBytesMap<Uint8Array>>();
  sizeBytes = 0;

  /** Returns a copy that can be modified independently. */
  copy(): RamContent {
    const copy = new RamContent();
    for (const [name, entries] of this.#buckets) copy.#buckets.set(name, entries.copy());
    copy.sizeBytes = this.sizeBytes;
    return copy;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#buckets.get(bucket)?.get(key);
  }

  /** Returns the entries of a bucket, creating it if necessary. Direct changes to them do not update `sizeBytes`. */
  bucket(bucket: Bucket): SortedBytesMap<Uint8Array> {
    let entries = this.#buckets.get(bucket);
    if (entries === undefined) {
      entries = new SortedBytesMap();
      this.#buckets.set(bucket, entries);
    }
    return entries;
  }

  set(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    const before = this.bucket(bucket).set(key, value);
    this.sizeBytes += value.length - (before === undefined ? -key.length : before.length);
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    const before = this.#buckets.get(bucket)?.delete(key);
    if (before !== undefined) this.sizeBytes -= key.length + before.length;
  }

  slice(bucket: Bucket, range: SliceRange): BackendEntry[] {
    const entries: BackendEntry[] = [];
    if (range.limit <= 0) return entries;
    let bytesLeft = range.bytesMax ?? Number.POSITIVE_INFINITY;
    this.#buckets.get(bucket)?.scan(range, (key, value) => {
      bytesLeft -= value.length;
      return entries.push({ key, value }) < range.limit && bytesLeft > 0;
    });
    return entries;
  }

  /** Returns a view of this content, which must not be modified afterwards. */
  view(): BackendView {
    return {
      get: (bucket, key) => this.get(bucket, key),
      slice: (bucket, range) => this.slice(bucket, range),
      scan: (bucket, range, visit) => {
        const entries = this.slice(bucket, range);
        for (const { key, value } of entries) visit(key, value);
        return isCutSlice(entries, range) ? successor(entries.at(-1)!.key) : undefined;
      },
      close: () => {},
    };
  }
}

/** An in-memory `Backend`. `durable` is the content that a restart after a crash would find. */
export class RamBackend implements Backend {
  #live: RamContent;
  #durable: RamContent;
  #stagedBytes = 0;
  #isClosed = false;
  readonly #lastStagers: (() => boolean | Promise<void>)[] = [];
  readonly #commits = new CommitQueue(() => this.#flush());

  /** Starts from a copy of `content`, which is not modified. */
  constructor(content: RamContent = new RamContent()) {
    this.#live = content.copy();
    this.#durable = content.copy();
  }

  /** The content as of the last commit. Copy it before modifying it. */
  get durable(): RamContent {
    return this.#durable;
  }

  get stagedBytes(): number {
    return this.#stagedBytes;
  }

  get sizeBytes(): number {
    return this.#durable.sizeBytes;
  }

  get sizeInUseBytes(): number {
    return this.#durable.sizeBytes;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#live.get(bucket, key);
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#live.get(bucket, key);
  }

  slice(bucket: Bucket, range: SliceRange): BackendEntry[] {
    return this.#live.slice(bucket, range);
  }

  scan(bucket: Bucket, visit: VisitEntry): void {
    const all = this.#live.slice(bucket, { start: firstKey, limit: Number.POSITIVE_INFINITY });
    for (const { key, value } of all) visit(key, value);
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    assert(!this.#isClosed, "the backend is closed");
    this.#live.set(bucket, key, value);
    this.#stagedBytes += key.length + value.length;
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    assert(!this.#isClosed, "the backend is closed");
    this.#live.delete(bucket, key);
    this.#stagedBytes += key.length;
  }

  beforeCommit(run: () => boolean | Promise<void>): void {
    this.#lastStagers.push(run);
  }

  commit(): Promise<void> {
    return this.#commits.commit();
  }

  view(): BackendView {
    return this.#durable.view();
  }

  async replace(content: AsyncIterable<BackendPair>, onReplaced?: () => void): Promise<void> {
    await this.#commits.exclusively(async () => {
      const fresh = new RamContent();
      for await (const { bucket, key, value } of content) fresh.set(bucket, key, value);
      this.#live = fresh;
      this.#durable = fresh.copy();
      this.#stagedBytes = 0;
      onReplaced?.();
    });
  }

  async defragment(): Promise<void> {}

  async close(): Promise<void> {
    await this.#commits.exclusively(async () => {
      this.#isClosed = true;
    });
  }

  async #flush(): Promise<void> {
    for (let staged = stageLast(this.#lastStagers); staged !== true; staged = stageLast(this.#lastStagers))
      await staged;
    this.#durable = this.#live.copy();
    this.#stagedBytes = 0;
  }
}
