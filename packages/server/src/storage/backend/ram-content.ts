/** In-memory storage for buckets, used by both the embedded `RamBackend` and the test `MemoryBackend`. */

import { successor } from "../../lib/bytes.ts";
import { SortedBytesMap } from "../../lib/sorted-bytes-map.ts";
import { type BackendEntry, type BackendView, type Bucket, isCutSlice, type SliceRange } from "../../ports/index.ts";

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

  /** Returns a view of this content. The content must not be modified afterwards. */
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
