/**
 * Decides when to load pages one by one, before LMDB reads them. On a page fault in LMDB's memory map, the kernel reads
 * the whole readahead window, often hundreds of KiB. A page that is already cached causes no such read. Readahead stays
 * on because full scans need it, and two kinds of reads avoid it by prefetching:
 *
 * - `ColdReads`: a range request reads records from all over the file. If the file is not cached, readahead would
 *   transfer a hundred times the size of those records.
 * - `LeafPrefetcher`: in a scan of the record heads, readahead would also transfer the bodies between them. With
 *   5,000,000 values of 4 KiB, that is 21 GB for 0.6 GB of leaves.
 */
import { totalmem } from "node:os";
import { compareBytes } from "../../lib/bytes.ts";
import type { Bucket } from "../../ports/index.ts";
import { containerMemoryBytes } from "../os/container-limits.ts";
import { type Environment, pagesOf, statsOf } from "./environment.ts";
import { loadLeaves } from "./file/index.ts";
import { bodyDatabases, pageBytes } from "./record-format.ts";

/** Duration above which a read is assumed to have waited for the disk. */
const slowMs = 0.1;
/**
 * Number of consecutive fast reads after which prefetching stops. Prefetching a cached page costs several times as much
 * as the read.
 */
const fastReadsMax = 32;
const readsPerSizeCheck = 1024;
/**
 * Minimum ratio of body pages to head pages for prefetching leaves. Below it, the kernel's readahead is cheaper than
 * single reads.
 */
const bodyPagesPerHeadPageMin = 8;
let memoryBytes: number | undefined;

/** The dependencies of `ColdReads`: a check of the file's size, and a clock. */
export interface ColdReadsParts {
  /** Returns whether the file is too large for the page cache. */
  exceedsCache(): boolean;
  nowMs(): number;
}

/**
 * Returns whether a file is too large to stay cached. For a smaller one, readahead is the fastest way to fill the
 * cache.
 */
export function exceedsCache(fileBytes: number): boolean {
  memoryBytes ??= Math.min(containerMemoryBytes(), totalmem());
  return fileBytes > memoryBytes / 2;
}

/** Times the reads of a large store, and decides when to prefetch the pages that a read needs. */
export class ColdReads {
  readonly #parts: ColdReadsParts;
  #isLarge = false;
  #reads = 0;
  #fastReads = fastReadsMax;
  #beganMs = 0;

  constructor(parts: ColdReadsParts) {
    this.#parts = parts;
  }

  /** Records the start of a read, and returns whether its pages should be prefetched. */
  begin(): boolean {
    if (this.#reads++ % readsPerSizeCheck === 0) this.#isLarge = this.#parts.exceedsCache();
    if (!this.#isLarge) return false;
    this.#beganMs = this.#parts.nowMs();
    return this.#fastReads < fastReadsMax;
  }

  /** Records the end of the read that `begin` started, and updates the count of consecutive fast reads. */
  end(): void {
    if (this.#isLarge) this.#fastReads = this.#parts.nowMs() - this.#beganMs > slowMs ? 0 : this.#fastReads + 1;
  }
}

/**
 * Loads the leaf pages of one bucket's main database (the record heads) into the page cache, just before a scan reaches
 * them.
 */
export class LeafPrefetcher {
  readonly #environment: Environment;
  readonly #bucket: Bucket;
  /** The key range whose leaves need no more prefetching. An undefined `end` means the end of the bucket. */
  #loaded: { readonly start: Uint8Array; readonly end: Uint8Array | undefined } | undefined;

  constructor(environment: Environment, bucket: Bucket) {
    this.#environment = environment;
    this.#bucket = bucket;
  }

  /**
   * Loads the leaves from `start` on, unless they are loaded. Call it before a scan, and before each further slice of
   * the scan.
   */
  begin(start: Uint8Array): void {
    if (this.#loaded === undefined || compareBytes(start, this.#loaded.start) < 0) this.#load(start);
    else this.reach(start);
  }

  /** Loads more leaves if `key` is past the loaded range. Call it for each key that the scan visits. */
  reach(key: Uint8Array): void {
    const end = this.#loaded?.end;
    if (end !== undefined && compareBytes(key, end) >= 0) this.#load(key);
  }

  #load(key: Uint8Array): void {
    const { databases, file } = this.#environment;
    const start = new Uint8Array(key);
    const pagesIn = (name: string) => pagesOf(statsOf(databases.get(name)!));
    const isSparse = pagesIn(bodyDatabases[this.#bucket]) >= bodyPagesPerHeadPageMin * pagesIn(this.#bucket);
    const end = isSparse ? loadLeaves(file, { pageBytes, database: this.#bucket, key: start }) : undefined;
    this.#loaded = { start, end };
  }
}
