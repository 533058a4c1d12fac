/**
 * Compaction: removing old versions, in the background and in slices. What a compaction at revision R drops is decided
 * by the index alone: for each key, all changes at or before R except the newest, which is dropped too if it is a
 * tombstone from before R. A tombstone at exactly R stays for watchers that start at R (etcd-io/etcd#18089, #19179).
 *
 *   compact(R): scheduled = R (staged with the log entry) → hash → index → records, oldest first → finished = R →
 *   commit → done
 *
 * After a restart between "scheduled" and "finished", the index is rebuilt and the compaction runs again. The hash
 * covers all records since the last compaction, so a repeated one computes none: some of them may be gone.
 */

import { etcdError } from "@etcd-ts/proto";
import { assert, required } from "../../../lib/assert.ts";
import type { Backend, Clock, Logger, Timer } from "../../../ports/index.ts";
import type { KeyIndex } from "../key-index/key-index.ts";
import type { StoreMetrics } from "../metrics.ts";
import type { MetaBucket } from "../records/meta-bucket.ts";
import type { CompactionHashes } from "./compaction-hashes.ts";
import { DroppedRevisions } from "./dropped-revisions.ts";
import { type HashKv, hashInSlices } from "./hash-kv.ts";
import type { Pins } from "./pins.ts";

/** The compactor's dependencies: the parts of the store that it changes, and the pins that it waits for. */
export interface CompactorParts {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly log: Logger;
  readonly index: KeyIndex;
  readonly meta: MetaBucket;
  readonly pins: Pins;
  readonly metrics: StoreMetrics;
  /** The store's `sliceKeys`, which no slice of the index or of a hash exceeds. */
  readonly sliceKeys: number;
  /**
   * Receives a hash from every compaction that is not interrupted, deferred or part of a backlog (see
   * `hashedBacklogMax`).
   */
  readonly hashes: CompactionHashes;
}

/** Settings that throttle compaction in favour of requests. */
export interface CompactionThrottle {
  /** Pause between two batches of deletions, which leaves time for serving requests. */
  readonly pauseMs: number;
  /** Number of records that one batch deletes. */
  readonly batchMax: number;
  /** If true, a compaction is recorded as scheduled, but does not start until `runScheduled` is called. */
  readonly isDeferred?: boolean | undefined;
}

/**
 * Maximum number of keys scanned plus changes dropped before compaction yields. That much work takes well below two
 * milliseconds.
 */
const sliceWork = 500;
/**
 * The delay between checks while a compaction waits for readers or the disk. Before the first batch, it caps `pauseMs`,
 * which may be hours.
 */
const waitMsMax = 10;
/**
 * Maximum size of the backend's uncommitted writes, in bytes. Above it, compaction waits before it deletes more
 * records.
 */
const stagedBytesMax = 64 * 1024 * 1024;
/**
 * Number of deletions after which compaction waits for a commit. A commit blocks the event loop for a few microseconds
 * per deletion.
 */
const commitRecords = 4096;
/** Bounds of one turn of a hurried compaction, which runs several slices. */
const hurriedTurn = { msMax: 25, slicesMax: 64 } as const;
/**
 * Maximum number of queued compactions for which the compaction hash is still computed. Hashing reads the whole store,
 * so it would make a longer backlog grow further.
 */
const hashedBacklogMax = 3;

interface Job {
  readonly revision: number;
  /**
   * The revision of the previous compaction; undefined if `runScheduled` started this compaction, as after a restart.
   */
  readonly previous: number | undefined;
  readonly startedMs: number;
  /**
   * The key at which compaction of the key index resumes; undefined once the index is done and only the records are
   * left to delete.
   */
  from: Uint8Array | undefined;
  readonly dropped: DroppedRevisions;
  /** The hash of all records up to `revision` before the compaction; undefined until it is computed. */
  hash: HashKv | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Carries out the compactions of one store, one after the other. */
export class Compactor {
  readonly #parts: CompactorParts;
  readonly #throttle: CompactionThrottle;
  /** Queued compactions; the first is in progress. */
  readonly #jobs: Job[] = [];
  /** Number of records that the current batch may still delete. */
  #batchLeft = 0;
  /** Number of deletions staged since the last commit that this compactor waited for. */
  #uncommitted = 0;
  /** The hash computation that the first queued compaction runs before it deletes anything. */
  #hashing: Generator<void, HashKv> | undefined;
  #timer: Timer | undefined;
  #compactRevision: number;
  #committingCount = 0;
  #isStopped = false;
  /** Compactions up to this revision do not pause between batches. */
  #hurriedRevision = 0;
  /** The rest of the present turn, for a hurried compaction. */
  #turn = { endMs: 0, slicesLeft: 0 };
  /** Whether the timer runs for the pause between two batches. */
  #isPausing = false;
  /** Resolves when the newest compaction has finished or failed. */
  #ended = Promise.resolve();

  constructor(parts: CompactorParts, throttle: CompactionThrottle) {
    this.#parts = parts;
    this.#throttle = throttle;
    this.#compactRevision = Math.max(parts.meta.scheduledCompaction, parts.meta.finishedCompaction);
  }

  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** Whether a compaction is waiting, running, or being committed. */
  get isBusy(): boolean {
    return this.#jobs.length + this.#committingCount > 0;
  }

  get #job(): Job {
    return required(this.#jobs[0], "a compaction's timers run only while it is queued");
  }

  /** Resumes a compaction that a restart interrupted. */
  resume(): void {
    const { meta, log } = this.#parts;
    if (meta.scheduledCompaction <= meta.finishedCompaction || this.#throttle.isDeferred === true) return;
    log.info("resume scheduled compaction", { "scheduled-compact-revision": meta.scheduledCompaction });
    log.info("previous compaction was interrupted, skip storing compaction hash value");
    void this.runScheduled();
  }

  /**
   * Runs the scheduled compaction, if it is unfinished, without computing a hash. No other compaction may be running.
   */
  runScheduled(): Promise<void> {
    assert(this.#jobs.length === 0, "a scheduled compaction runs alone");
    const { scheduledCompaction, finishedCompaction } = this.#parts.meta;
    return scheduledCompaction > finishedCompaction ? this.#enqueue(scheduledCompaction, undefined) : Promise.resolve();
  }

  /**
   * Starts a compaction. Resolves when the dropped records are durably deleted, and rejects if it is stopped earlier.
   * With `isDeferred`, it only schedules the compaction, and resolves at once.
   */
  compact(revision: number): Promise<void> {
    assert(revision > this.#compactRevision, "a compaction does not go forward");
    const previous = this.#compactRevision;
    this.#compactRevision = revision;
    this.#parts.meta.scheduledCompaction = revision;
    return this.#throttle.isDeferred === true ? Promise.resolve() : this.#enqueue(revision, previous);
  }

  /** Ends the pauses of the compactions so far, which still yield to requests. Resolves when they have ended. */
  hurry(): Promise<void> {
    this.#hurriedRevision = this.#compactRevision;
    if (this.#isPausing && !this.#isStopped) {
      this.#timer?.cancel();
      this.#pause();
    }
    return this.#ended;
  }

  /**
   * Stops at once, and rejects the promise of every unfinished compaction. The scheduled compaction resumes when the
   * store is next opened.
   */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#hashing?.return(undefined as never);
    for (const job of this.#jobs) job.reject(etcdError("stopped"));
  }

  #enqueue(revision: number, previous: number | undefined): Promise<void> {
    assert(revision === this.#compactRevision, "reads below a compaction are refused before it begins");
    const done = new Promise<void>((resolve, reject) => {
      const startedMs = this.#parts.clock.nowMs();
      this.#jobs.push({
        revision,
        previous,
        startedMs,
        from: new Uint8Array(0),
        dropped: new DroppedRevisions(),
        hash: undefined,
        resolve,
        reject,
      });
    });
    // The promise need not be awaited, because the backend reports a failed commit to all its users.
    this.#ended = done.catch(() => {});
    if (this.#jobs.length === 1) this.#begin(this.#job);
    return done;
  }

  #begin({ revision, previous }: Job): void {
    if (previous === undefined || this.#jobs.length > hashedBacklogMax) return this.#beginBatch();
    this.#hashing = hashInSlices(this.#parts, { revision, current: revision, compacted: previous });
    this.#timer = this.#parts.clock.setTimer(0, () => this.#hash());
  }

  /**
   * Computes one slice of the hash and schedules the next. Hashing is not throttled, because it only reads and
   * deletions wait for it.
   */
  #hash(): void {
    const { done, value } = required(this.#hashing, "a hash continues only once it has begun").next();
    if (done !== true) return this.#continueWith(() => this.#hash());

    this.#hashing = undefined;
    this.#job.hash = value;
    this.#beginBatch();
  }

  /**
   * Runs the next slice, normally in a later turn of the event loop. A hurried compaction instead works twice as long
   * as it last had to wait. Otherwise its share of the time would fall as the writes that it must keep up with rise.
   */
  #continueWith(slice: () => void): void {
    const { clock } = this.#parts;
    const yieldedMs = clock.nowMs();
    const isHurried = this.#job.revision <= this.#hurriedRevision;
    if (isHurried && yieldedMs < this.#turn.endMs && this.#turn.slicesLeft-- > 0) return slice();

    this.#timer = clock.setTimer(0, () => {
      const nowMs = clock.nowMs();
      const endMs = nowMs + Math.min(2 * (nowMs - yieldedMs), hurriedTurn.msMax);
      this.#turn = { endMs, slicesLeft: hurriedTurn.slicesMax };
      slice();
    });
  }

  /** Starts a new batch of compaction work after a pause of `pauseMs`, which leaves time for requests. */
  #beginBatch(pauseMs = Math.min(this.#throttle.pauseMs, waitMsMax)): void {
    this.#batchLeft = this.#throttle.batchMax;
    this.#timer = this.#parts.clock.setTimer(pauseMs, () => this.#slice());
  }

  /** Starts the next batch after the configured pause, unless the compaction is hurried. */
  #pause(): void {
    this.#isPausing = this.#job.revision > this.#hurriedRevision;
    this.#beginBatch(this.#isPausing ? this.#throttle.pauseMs : 0);
    if (!this.#isPausing) this.#batchLeft = Number.POSITIVE_INFINITY;
  }

  #slice(): void {
    this.#isPausing = false;
    const { backend, clock, pins } = this.#parts;
    const job = this.#job;
    if (pins.anyBelow(job.revision)) {
      pins.reportWait(job.revision, clock.nowMs() - job.startedMs);
      return this.#beginBatch(waitMsMax);
    }

    if (job.from !== undefined) return this.#compactIndex(job, job.from);
    if (backend.defersDeletes === true || backend.stagedBytes > stagedBytesMax) return this.#beginBatch(waitMsMax);
    this.#deleteRecords(job);
  }

  #compactIndex(job: Job, from: Uint8Array): void {
    const { clock, index, metrics, pins, sliceKeys } = this.#parts;
    assert(!pins.anyBelow(job.revision), "no history is dropped under a read that needs it");

    const startMs = clock.nowMs();
    job.from = index.compact(from, {
      revision: job.revision,
      workMax: Math.min(sliceWork, sliceKeys),
      drop: (main, sub, tombstone) => {
        assert(main <= job.revision, "a compaction keeps every change after its revision");
        job.dropped.add(main, sub, tombstone);
      },
    });
    metrics.indexCompactionPauseMs.observe(clock.nowMs() - startMs);
    this.#continueWith(() => this.#slice());
  }

  #deleteRecords(job: Job): void {
    assert(this.#hashing === undefined, "records are deleted only after they are hashed");
    const { backend, clock, metrics } = this.#parts;
    const startMs = clock.nowMs();
    const count = Math.min(sliceWork, this.#batchLeft);
    const isDone = job.dropped.deleteRecords(backend, count);
    metrics.compactionPauseMs.observe(clock.nowMs() - startMs);
    if (isDone) return this.#finish(job);

    this.#batchLeft -= count;
    this.#uncommitted += count;
    const goOn = () => {
      if (this.#isStopped) return;
      if (this.#batchLeft > 0) this.#continueWith(() => this.#slice());
      else this.#pause();
    };
    if (this.#uncommitted < commitRecords) return goOn();
    this.#uncommitted = 0;
    backend.commit().then(goOn, job.reject);
  }

  #finish(job: Job): void {
    const { backend, clock, log, meta, metrics, hashes } = this.#parts;
    assert(job.from === undefined && job.dropped.isDeleted, "a compaction is recorded as finished only when it is");
    meta.finishedCompaction = job.revision;

    const tookMs = clock.nowMs() - job.startedMs;
    metrics.compactionKeys.inc(job.dropped.count);
    metrics.compactionTotalMs.observe(tookMs);
    metrics.compactionLast.set(Math.floor(clock.wallMs() / 1000));
    log.info("finished scheduled compaction", {
      "compact-revision": job.revision,
      took: `${tookMs.toFixed(1)}ms`,
      "number-of-keys-compacted": job.dropped.count,
      ...(job.hash && { hash: job.hash.hash }),
    });
    if (job.hash !== undefined) hashes.keep(job.hash);
    this.#uncommitted = 0;
    this.#committingCount++;
    const committed = backend.commit();
    committed.then(job.resolve, job.reject);
    committed.then(() => this.#committingCount--, job.reject);
    this.#jobs.shift();
    if (this.#jobs.length > 0) this.#begin(this.#job);
  }
}
