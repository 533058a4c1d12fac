/**
 * A model of the key bucket of a member that runs Go etcd. Like bbolt under etcd, it fills leaves to 90 %, merges one
 * only below a quarter, and never defragments. It leaves out branch pages and the free list.
 */
import type { RequestOp } from "@etcd-ts/proto";

interface StoredRecord {
  readonly bytes: number;
  /** The lowest revision whose compaction removes the record. */
  removedAt: number;
}

const pageBytes = 4096;
const recordOverheadBytes = 53;

const bytesOf = (leaf: readonly StoredRecord[]) => leaf.reduce((sum, { bytes }) => sum + bytes, 16);
const pageBytesOf = (leaf: readonly StoredRecord[]) => pageBytes * Math.ceil(bytesOf(leaf) / pageBytes);

/** Follows the writes and compactions of a cluster. */
export class GoStore {
  #leaves: StoredRecord[][] = [[]];
  /** The pages of all leaves but the last. */
  #closedBytes = 0;
  #compactRevision = 0;
  readonly #current = new Map<string, StoredRecord>();

  /** The pages in use. The file, which Go's quota limits, is as large as their peak. */
  get usedBytes(): number {
    return this.#closedBytes + pageBytesOf(this.#leaves.at(-1)!);
  }

  /** Applies the puts and single deletes of one revision. */
  write(operations: readonly RequestOp[], revision: number): void {
    for (const { requestPut, requestDeleteRange } of operations) {
      const name = Buffer.from((requestPut ?? requestDeleteRange)!.key).toString();
      const old = this.#current.get(name);
      if (old === undefined && requestPut === undefined) continue;

      if (old !== undefined) old.removedAt = revision;
      const bytes = recordOverheadBytes + name.length + (requestPut?.value.length ?? 0);
      const record = { bytes, removedAt: requestPut === undefined ? revision + 1 : Number.POSITIVE_INFINITY };
      if (requestPut === undefined) this.#current.delete(name);
      else this.#current.set(name, record);
      this.#append(record);
    }
  }

  /** Removes the history up to a revision. */
  compact(revision: number): void {
    if (revision <= this.#compactRevision) return;
    this.#compactRevision = revision;

    const leaves: StoredRecord[][] = [];
    for (const leaf of this.#leaves) {
      const kept = leaf.filter(({ removedAt }) => removedAt > revision);
      const last = leaves.at(-1);
      const isSmall = last !== undefined && (last.length < 2 || bytesOf(last) <= pageBytes / 4);
      if (isSmall) last.push(...kept);
      else leaves.push(kept);
    }
    this.#leaves = leaves;
    this.#closedBytes = leaves.slice(0, -1).reduce((sum, leaf) => sum + pageBytesOf(leaf), 0);
  }

  #append(record: StoredRecord): void {
    const last = this.#leaves.at(-1)!;
    if (last.length < 2 || bytesOf(last) + record.bytes <= 0.9 * pageBytes) last.push(record);
    else {
      this.#closedBytes += pageBytesOf(last);
      this.#leaves.push([record]);
    }
  }
}
