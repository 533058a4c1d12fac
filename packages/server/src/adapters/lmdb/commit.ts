/**
 * Waits until the writes queued for LMDB are durable. A failed commit is aborted: nothing of it is in the file.
 *
 * One kind of failure is a bug in lmdb, not a disk error. lmdb caches its free list and writes only what changed. When
 * the first record of that list is neither written nor present, it reads an uninitialized size, and gives up if that is
 * 0 ("reserved freelist had a data entry with zero-size", MDB_BAD_TXN, in `mdb_freelist_save`). The abort clears the
 * cache, so the same writes are retried once.
 */
import type { Histogram, Metrics } from "../../ports/index.ts";

/** A queued write, which resolves when its transaction is durable. */
export type Commit = Promise<boolean>;

/** Histograms of the steps of a commit, under etcd's names. */
export interface CommitTimes {
  /** Time spent on the event loop to encode the records and queue them. */
  readonly spillSeconds: Histogram;
  /** Time spent on LMDB's write thread to update the tree, write its pages and fsync them. */
  readonly writeSeconds: Histogram;
}

/**
 * Declares the metrics for the steps of a commit. LMDB has no separate rebalancing step, so that series stays empty.
 */
export function declareCommitTimes(metrics: Metrics): CommitTimes {
  const step = (name: string) =>
    metrics.histogram({
      name: `etcd_debugging_disk_backend_commit_${name}_duration_seconds`,
      help: `The latency distributions of commit.${name} called by bboltdb backend.`,
      buckets: Array.from({ length: 14 }, (_, i) => 0.001 * 2 ** i),
    });
  step("rebalance");
  return { spillSeconds: step("spill"), writeSeconds: step("write") };
}

/** Calls `write` to queue writes, and resolves when they are durable. Rejects if the commit fails. */
export async function committed(write: () => ReadonlySet<Commit>, times?: CommitTimes): Promise<void> {
  const failure = await failureOf(write, times);
  if (failure === undefined) return;
  const isListFault = failure instanceof Error && failure.message.includes("reserved freelist");
  const last = isListFault ? await failureOf(write, times) : failure;
  if (last !== undefined) throw new Error("the backend commit failed", { cause: last });
}

/**
 * Calls `write`, waits for its commits, and returns the error of a failed one, or undefined. It awaits every commit,
 * because an unhandled rejection would end the process.
 */
async function failureOf(write: () => ReadonlySet<Commit>, times: CommitTimes | undefined): Promise<unknown> {
  const startedMs = performance.now();
  const commits = write();
  const queuedMs = performance.now();
  const outcomes = await Promise.allSettled(commits);
  const failed = outcomes.find((one) => one.status === "rejected");
  if (failed !== undefined) {
    const error: unknown = failed.reason;
    // lmdb reports the cause through a second promise, which rejects.
    return Promise.resolve((error as { commitError?: Promise<unknown> }).commitError).then(
      () => error,
      (reason: unknown) => reason,
    );
  }
  if (outcomes.some((one) => one.status === "fulfilled" && !one.value)) return new Error("LMDB skipped a write");
  times?.spillSeconds.observe((queuedMs - startedMs) / 1000);
  times?.writeSeconds.observe((performance.now() - queuedMs) / 1000);
  return undefined;
}
