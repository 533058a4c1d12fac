/**
 * Speeds up scans that read only heads. Their leaves lie between the bodies, so the readahead of LMDB's memory map would transfer the whole
 * file: 21 GB for 0.6 GB of leaves, with 5,000,000 values of 4 KiB. A leaf that is already cached causes no readahead.
 */
import { compareBytes } from "../../lib/bytes.ts";
import type { Bucket } from "../../ports/index.ts";
import { type Environment, pagesOf, statsOf } from "./environment.ts";
import { loadLeaves } from "./file/index.ts";
import { bodyDatabases, pageBytes } from "./record-format.ts";

/** With fewer body pages per head page, readahead wastes less than reading single pages costs. */
const bodyPagesPerHeadPageMin = 8;

/** Loads the leaves of one bucket's heads into the page cache, just before a scan reaches them. */
export class LeafPrefetcher {
  readonly #environment: Environment;
  readonly #bucket: Bucket;
  /** The keys that need no further loading; without `end`, all from `start` on. */
  #loaded: { readonly start: Uint8Array; readonly end: Uint8Array | undefined } | undefined;

  constructor(environment: Environment, bucket: Bucket) {
    this.#environment = environment;
    this.#bucket = bucket;
  }

  /** Announces a scan, or the next slice of one, from `start`. */
  begin(start: Uint8Array): void {
    if (this.#loaded === undefined || compareBytes(start, this.#loaded.start) < 0) this.#load(start);
    else this.reach(start);
  }

  /** Announces each key that the scan visits. */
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
