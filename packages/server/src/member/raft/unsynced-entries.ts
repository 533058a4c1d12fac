/**
 * Lets a member apply committed entries that its own WAL has not synced yet (ADR 0040). They are on a quorum's disks,
 * so the member's clients need not wait for its disk.
 *
 * Invariants:
 * - An entry is applied ahead of the WAL only if an earlier entry of its term is durable. So that term is durable too,
 *   and no pending write overwrites the log before the entry.
 * - `raftLog` holds every entry that is durable or applied, and no other.
 * - Whatever stores applied state first waits for `whenAppliedDurable`.
 */
import type { Entry, MemoryStorage, RawNode } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { entryOverheadBytes } from "./log-trimmer.ts";

/** The backlog of the WAL beyond which further entries are applied only once they are durable. */
export interface UnsyncedLimits {
  readonly bytesMax: number;
  /** Maximum age of a pending write. It lets the health checks report a hung disk even under a light load. */
  readonly ticksMax: number;
}

/** The Raft core, the in-memory log that it reads, and the limits. */
export interface UnsyncedEntriesParts {
  readonly node: Pick<RawNode, "applyUnstable">;
  readonly raftLog: MemoryStorage;
  readonly unsyncedLimits: UnsyncedLimits;
}

interface PendingWrite {
  readonly entries: readonly Entry[];
  readonly bytes: number;
  readonly tick: number;
}

interface Waiter {
  readonly index: number;
  resolve(): void;
  reject(error: Error): void;
}

/** Tracks the entries that are on their way to the WAL, and adds them to the in-memory log. */
export class UnsyncedEntries {
  readonly #parts: UnsyncedEntriesParts;
  readonly #writes: PendingWrite[] = [];
  readonly #waiters: Waiter[] = [];
  #bytes = 0;
  #tick = 0;
  /** The position of the last entry that this process has synced. */
  #syncedIndex = 0;
  #syncedTerm = 0;
  /** The last index that was applied before it was durable. */
  #aheadIndex = 0;
  #failure: Error | undefined;

  constructor(parts: UnsyncedEntriesParts) {
    this.#parts = parts;
  }

  tick(): void {
    this.#tick++;
  }

  /** Records that one or more entries are passed to the WAL. */
  writeBegan(entries: readonly Entry[]): void {
    let bytes = 0;
    for (let i = 0; i < entries.length; i++) bytes += entries[i]!.data.length + entryOverheadBytes;

    this.#writes.push({ entries, bytes, tick: this.#tick });
    this.#bytes += bytes;
    this.#permit();
  }

  /** Records that the oldest pending write is durable, or has failed. */
  writeEnded(error: Error | undefined): void {
    const write = this.#writes.shift();
    assert(write !== undefined, "a write ends only after it began");
    this.#bytes -= write.bytes;

    this.#failure ??= error;
    if (this.#failure !== undefined) {
      for (const waiter of this.#waiters.splice(0)) waiter.reject(this.#failure);
      return;
    }

    // Appending an applied entry again would truncate the applied entries after it.
    const { entries } = write;
    const appliedCount = this.#aheadIndex + 1 - entries[0]!.index;
    this.#parts.raftLog.append(appliedCount > 0 ? entries.slice(appliedCount) : entries);

    const { index, term } = entries.at(-1)!;
    this.#syncedIndex = index;
    this.#syncedTerm = term;
    while (this.#waiters.length > 0 && this.#waiters[0]!.index <= index) this.#waiters.shift()!.resolve();
    this.#permit();
  }

  /** Records that one or more committed entries are about to be applied. */
  applying(entries: readonly Entry[]): void {
    const { raftLog } = this.#parts;
    const { index } = entries.at(-1)!;
    if (index <= raftLog.lastIndex()) return;

    raftLog.append(entries);
    this.#aheadIndex = index;
  }

  /**
   * Returns a promise that resolves once all entries applied so far are durable, or undefined if they already are. It
   * rejects if the WAL fails first.
   */
  whenAppliedDurable(): Promise<void> | undefined {
    const index = this.#aheadIndex;
    if (index <= this.#syncedIndex) return undefined;
    if (this.#failure !== undefined) return Promise.reject(this.#failure);

    return new Promise((resolve, reject) => void this.#waiters.push({ index, resolve, reject }));
  }

  /** Lets the Raft core apply all pending entries once they commit, if the first invariant and the limits allow it. */
  #permit(): void {
    const last = this.#writes.at(-1)?.entries.at(-1);
    if (last?.term !== this.#syncedTerm) return;

    const { bytesMax, ticksMax } = this.#parts.unsyncedLimits;
    if (this.#bytes <= bytesMax && this.#tick - this.#writes[0]!.tick < ticksMax) this.#parts.node.applyUnstable(last);
  }
}
