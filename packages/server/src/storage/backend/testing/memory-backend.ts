/**
 * A backend for tests and the simulation, with fault injection. Committed data lives in a `MemoryDisk`, which outlives
 * the backend, so a test can crash the process and reopen the store. Commits can be delayed or made to fail.
 *
 * It stores data in `RamContent`, as the embedded `RamBackend` does. Unlike that backend, it stages writes in the
 * `BackendOverlay` and invalidates borrowed buffers, as the LMDB backend does, so that tests exercise both.
 */

import { assert } from "../../../lib/assert.ts";
import type { SortedBytesMap } from "../../../lib/sorted-bytes-map.ts";
import type {
  Backend,
  BackendEntry,
  BackendPair,
  BackendView,
  Bucket,
  CommitBarrier,
  SliceRange,
  VisitEntry,
} from "../../../ports/index.ts";
import { BackendOverlay, CommitQueue, type Layer, stageLast } from "../index.ts";
import { RamContent } from "../ram-content.ts";

/** Called after a commit's content is fixed and before it is durable. It may wait, or throw to fail the commit. */
export type BeforeCommit = () => Promise<void>;

/** The durable part of a memory backend. */
export class MemoryDisk {
  content = new RamContent();

  get sizeBytes(): number {
    return this.content.sizeBytes;
  }

  bucket(bucket: Bucket): SortedBytesMap<Uint8Array> {
    return this.content.bucket(bucket);
  }

  /** Returns an independent disk with the same content. */
  copy(): MemoryDisk {
    const copy = new MemoryDisk();
    copy.content = this.content.copy();
    return copy;
  }

  /** Takes over another disk's content. */
  take(other: MemoryDisk): void {
    this.content = other.content;
  }

  apply(layer: Layer): void {
    for (const [bucket, writes] of layer) {
      writes.scan({ start: new Uint8Array(0) }, (key, value) => {
        if (value === null) this.content.delete(bucket, key);
        else this.content.set(bucket, key, value);
        return true;
      });
    }
  }
}

/**
 * Wraps `visit` so that its key and value are overwritten when it returns. This exposes a caller that keeps a borrowed
 * buffer.
 */
function lending(visit: VisitEntry): VisitEntry {
  return (key, value) => {
    const lent = { key: key.slice(), value: value.slice() };
    visit(lent.key, lent.value);
    lent.key.fill(0xee);
    lent.value.fill(0xee);
  };
}

/** An in-memory backend. Several backends may use the same `MemoryDisk` in succession, but never at the same time. */
export class MemoryBackend implements Backend {
  readonly #disk: MemoryDisk;
  readonly #beforeCommit: BeforeCommit | undefined;
  #overlay = new BackendOverlay();
  readonly #lastStagers: (() => boolean | Promise<void>)[] = [];
  #barrier: CommitBarrier | undefined;
  readonly #commits = new CommitQueue(() => this.#flush());
  #closed = false;
  #hasCrashed = false;
  /** The staged writes that the running commit is writing; undefined if no commit is running. */
  #flushing: Layer | undefined;
  #peeked = new Uint8Array(0);

  constructor(options: { disk?: MemoryDisk; beforeCommit?: BeforeCommit } = {}) {
    this.#disk = options.disk ?? new MemoryDisk();
    this.#beforeCommit = options.beforeCommit;
  }

  get stagedBytes(): number {
    return this.#overlay.stagedBytes;
  }

  get sizeBytes(): number {
    return this.#disk.sizeBytes;
  }

  get sizeInUseBytes(): number {
    return this.#disk.sizeBytes;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    this.#assertOpen();
    const staged = this.#overlay.get(bucket, key);
    if (staged !== undefined) return staged ?? undefined;
    return this.#disk.content.get(bucket, key);
  }

  /**
   * Returns a copy of the value, and overwrites the copy that the previous call returned. This exposes a caller that
   * keeps a borrowed value.
   */
  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    this.#peeked.fill(0xee);
    this.#peeked = this.get(bucket, key)?.slice() ?? new Uint8Array(0);
    return this.get(bucket, key) === undefined ? undefined : this.#peeked;
  }

  slice(bucket: Bucket, range: SliceRange): BackendEntry[] {
    this.#assertOpen();
    return this.#overlay.slice(bucket, range, (wanted) => this.#disk.content.slice(bucket, wanted));
  }

  scan(bucket: Bucket, visit: VisitEntry): void {
    const lend = lending(visit);
    const all = this.slice(bucket, { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY });
    for (const { key, value } of all) lend(key, value);
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    this.#assertOpen();
    this.#overlay.stage(bucket, key, value);
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    this.#assertOpen();
    this.#overlay.stage(bucket, key, null);
  }

  beforeCommit(run: () => boolean | Promise<void>): void {
    this.#lastStagers.push(run);
  }

  setCommitBarrier(barrier: CommitBarrier): void {
    this.#barrier = barrier;
  }

  commit(): Promise<void> {
    return this.#commits.commit();
  }

  view(): BackendView {
    const view = this.#disk.content.copy().view();
    return { ...view, scan: (bucket, range, visit) => view.scan(bucket, range, lending(visit)) };
  }

  async replace(content: AsyncIterable<BackendPair>, onReplaced?: () => void): Promise<void> {
    await this.#commits.exclusively(async () => {
      const fresh = new MemoryDisk();
      for await (const { bucket, key, value } of content) fresh.content.set(bucket, key, value);
      if (this.#closed) throw new Error("the process was lost before the replacement was durable");
      this.#disk.take(fresh);
      this.#overlay = new BackendOverlay();
      onReplaced?.();
    });
  }

  async defragment(): Promise<void> {}

  async close(): Promise<void> {
    await this.#commits.exclusively(async () => {
      this.#closed = true;
    });
  }

  /** Simulates a crash. A running commit either reaches the disk completely, or not at all. */
  crash({ keepsRunningCommit = false }: { keepsRunningCommit?: boolean } = {}): void {
    this.#closed = true;
    this.#hasCrashed = true;
    if (keepsRunningCommit && this.#flushing !== undefined) this.#disk.apply(this.#flushing);
  }

  async #flush(): Promise<void> {
    for (let staged = stageLast(this.#lastStagers); staged !== true; staged = stageLast(this.#lastStagers))
      await staged;
    const layer = this.#overlay.freeze();
    const barrier = this.#barrier?.();
    if (barrier !== undefined) await barrier;

    this.#flushing = layer;
    await this.#beforeCommit?.();
    if (this.#closed) throw new Error("the process was lost before the commit was durable");
    this.#flushing = undefined;
    this.#disk.apply(layer);
    this.#overlay.release();
  }

  #assertOpen(): void {
    // The pending promises of a simulated process outlive its crash. That is not a bug, so throw instead of asserting.
    if (this.#hasCrashed) throw new Error("the process was lost");
    assert(!this.#closed, "the backend is closed");
  }
}
