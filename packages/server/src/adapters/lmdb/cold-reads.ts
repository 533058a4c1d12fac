/**
 * Speeds up random reads from a store that does not fit into the page cache. For a fault in LMDB's memory map, the kernel reads the whole
 * readahead window, often hundreds of KiB. Scans need that, so it stays on. But a list reads records from all over the file, and would
 * transfer a hundred times its size. So while reads are slow, the pages of each record are first loaded one by one.
 */
import { totalmem } from "node:os";
import { containerMemoryBytes } from "../os/container-memory.ts";

/** A read that takes longer has waited for the disk. */
const slowMs = 0.1;
/** Loading pages that are cached costs several times as much as the read, so it stops after so many fast reads. */
const fastReadsMax = 32;
const readsPerSizeCheck = 1024;
let memoryBytes: number | undefined;

/** The store that is read. */
export interface ColdReadsParts {
  /** Returns whether the file is too large for the page cache. */
  exceedsCache(): boolean;
  nowMs(): number;
}

/** Returns whether a file is too large to stay cached. For a smaller one, readahead is the fastest way to fill the cache. */
export function exceedsCache(fileBytes: number): boolean {
  memoryBytes ??= Math.min(containerMemoryBytes(), totalmem());
  return fileBytes > memoryBytes / 2;
}

/** Times the reads of a large store, and decides when their pages are loaded first. */
export class ColdReads {
  readonly #parts: ColdReadsParts;
  #isLarge = false;
  #reads = 0;
  #fastReads = fastReadsMax;
  #beganMs = 0;

  constructor(parts: ColdReadsParts) {
    this.#parts = parts;
  }

  /** Records the start of a read, and returns whether its pages should be loaded first. */
  begin(): boolean {
    if (this.#reads++ % readsPerSizeCheck === 0) this.#isLarge = this.#parts.exceedsCache();
    if (!this.#isLarge) return false;
    this.#beganMs = this.#parts.nowMs();
    return this.#fastReads < fastReadsMax;
  }

  /** Records the end of the read. */
  end(): void {
    if (this.#isLarge) this.#fastReads = this.#parts.nowMs() - this.#beganMs > slowMs ? 0 : this.#fastReads + 1;
  }
}
