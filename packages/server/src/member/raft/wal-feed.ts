/**
 * Holds the entries that are on their way from the WAL to one follower. It keeps those in flight, so that a lost append
 * costs no second read. Raft's flow control bounds their size.
 */

import type { EarlierEntries, EarlierRequest, Entry } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import type { CommittedCursor } from "../../storage/wal/index.ts";

/** Consecutive entries, and the term of the entry before them. */
interface Batch {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
}

/** A cursor in the WAL, and the entries that it has read and that the follower has not acknowledged. */
export class WalFeed {
  readonly cursor: CommittedCursor;
  readonly #flush: () => Promise<void>;
  /** Consecutive results of the cursor, oldest first. */
  #batches: Batch[] = [];

  /** `flush` resolves once the WAL's files have every applied entry, and a commit index that covers it. */
  constructor(cursor: CommittedCursor, flush: () => Promise<void>) {
    this.cursor = cursor;
    this.#flush = flush;
  }

  /** Returns the requested entries if they are loaded, and drops those that will not be requested again. */
  find({ next, match }: EarlierRequest): EarlierEntries | undefined {
    this.#batches = this.#batches.filter(({ lastIndex }) => lastIndex > match);

    for (const { firstIndex, prevTerm, entries } of this.#batches) {
      const from = next - firstIndex;
      if (from >= 0 && from < entries.length) return { prevTerm: entries[from - 1]?.term ?? prevTerm, entries, from };
    }
    return undefined;
  }

  /** Loads a batch of entries from `index` on, which must be applied. Returns the reason if that fails. */
  async load(index: number): Promise<string | undefined> {
    let entries = await this.cursor.read(index);
    if (typeof entries === "string") {
      // The entry or its commit index may not be written yet, or the read has met a write in progress.
      await this.#flush();
      entries = await this.cursor.read(index);
    }
    if (typeof entries === "string") return entries;

    const prevTerm = this.cursor.terms?.termAt(index - 1);
    if (prevTerm === undefined) return "the WAL does not have the follower's last entry";

    assert(entries[0]?.index === index, "a read of the WAL begins at the requested entry");
    if (this.#batches.at(-1)?.lastIndex !== index - 1) this.unload();
    this.#batches.push({ firstIndex: index, lastIndex: index + entries.length - 1, prevTerm, entries });
    return undefined;
  }

  /** Drops the loaded entries. The cursor keeps its position. */
  unload(): void {
    this.#batches = [];
  }
}
