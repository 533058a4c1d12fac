/** An in-memory backend for embedded members. A commit is a copy-on-write copy of all bucket maps. */

import { assert } from "../../lib/assert.ts";
import type {
  Backend,
  BackendEntry,
  BackendPair,
  BackendView,
  Bucket,
  CommitBarrier,
  SliceRange,
  VisitEntry,
} from "../../ports/index.ts";
import { CommitQueue, RamContent, stageLast } from "../../storage/backend/index.ts";

const firstKey = new Uint8Array(0);

/** An in-memory `Backend`. `durable` is the content that a restart after a crash would find. */
export class RamBackend implements Backend {
  #live: RamContent;
  #durable: RamContent;
  #stagedBytes = 0;
  #isClosed = false;
  readonly #lastStagers: (() => boolean | Promise<void>)[] = [];
  #barrier: CommitBarrier | undefined;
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

  setCommitBarrier(barrier: CommitBarrier): void {
    this.#barrier = barrier;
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

    const content = this.#live.copy();
    this.#stagedBytes = 0;
    const barrier = this.#barrier?.();
    if (barrier !== undefined) await barrier;
    this.#durable = content;
  }
}
