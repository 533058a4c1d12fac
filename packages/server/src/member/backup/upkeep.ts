/** The uploading member's slow tasks, full snapshots and retention. They run in the background, so segments never wait for them. */
import {
  checkpointName,
  pruneTimeline,
  type Timeline,
  type TimelineParent,
  writeCheckpoint,
} from "../../archive/index.ts";
import type { BackendPair, Logger } from "../../ports/index.ts";
import { encodePairs } from "../snapshot/store-content.ts";
import type { ArchiveProgress } from "./archive-progress.ts";
import type { BackupOptions } from "./backup-parts.ts";
import type { BackupCounters } from "./backup-status.ts";
import { type CheckpointParts, CheckpointUpload } from "./checkpoint-upload.ts";
import { FailureLog } from "./failure-log.ts";

/** The store to upload, the backup schedule, and the callbacks for results. */
export interface UpkeepParts extends CheckpointParts {
  readonly options: BackupOptions;
  readonly counters: BackupCounters;
  readonly log: Logger;
  appliedIndex(): number;
  /** Called when a checkpoint was added or deleted. */
  onChanged(): void;
}

const [retryMsMin, retryMsMax] = [500, 60_000];
const pruneMsMax = 600_000;
const failedNamesMax = 100;

/** Uploads a checkpoint when one is due, and prunes the timeline. */
export class Upkeep {
  readonly #parts: UpkeepParts;
  readonly #snapshotFailures: FailureLog;
  readonly #pruneFailures: FailureLog;
  #upload: CheckpointUpload | undefined;
  #uploading: Promise<void> | undefined;
  #isPruning = false;
  #isStopped = false;
  #isRequested = false;
  #failedNames: string[] = [];
  #retryMs = retryMsMin;
  #snapshotAtMs = 0;
  #pruneAtMs = 0;

  constructor(parts: UpkeepParts) {
    this.#parts = parts;
    const logging = { ...parts, failures: parts.counters.failures };
    this.#snapshotFailures = new FailureLog(logging, "backup snapshot");
    this.#pruneFailures = new FailureLog(logging, "backup pruning");
  }

  get error(): string | undefined {
    return this.#snapshotFailures.error ?? this.#pruneFailures.error;
  }

  /** Requests a checkpoint regardless of the schedule. */
  requestCheckpoint(): void {
    this.#isRequested = true;
  }

  /** Resets the failure state and backoff: after an outage, or when another member has taken over. */
  reset(): void {
    this.#snapshotFailures.error = undefined;
    this.#pruneFailures.error = undefined;
    [this.#retryMs, this.#snapshotAtMs] = [retryMsMin, 0];
  }

  /** Starts the tasks that are due. Resolves once a checkpoint that it starts has its view of the store. */
  async startDue(progress: ArchiveProgress, parent: TimelineParent | undefined): Promise<void> {
    const nowMs = this.#parts.clock.nowMs();
    if (this.#isStopped) return;
    if (!this.#isPruning && nowMs >= this.#pruneAtMs) void this.#prune(progress.timeline);
    if (this.#upload !== undefined || nowMs < this.#snapshotAtMs || !this.#isDue(progress)) return;
    const upload = await CheckpointUpload.open(this.#parts, progress.timeline);
    if (this.#isStopped) return upload.abort(new Error("the member is stopping"));
    this.#upload = upload;
    this.#isRequested = false;
    this.#uploading = this.#run(upload, parent);
  }

  /** Writes the checkpoint of the empty store, with which a new cluster's timeline starts. It needs no view of the store. */
  async writeEmptyCheckpoint({ store, path }: Timeline, timeMs: number): Promise<void> {
    const name = checkpointName(path, { index: 0, revision: 1, timeMs });
    await writeCheckpoint(store, {
      name,
      content: encodePairs(noPairs()),
      parent: undefined,
      settings: this.#parts.settings,
    });
  }

  /** Starts no more tasks. Resolves when a checkpoint in progress has finished. */
  async finish(): Promise<void> {
    this.#isStopped = true;
    await this.#uploading;
  }

  /** Starts no more tasks, and aborts a checkpoint upload in progress. */
  abort(): void {
    this.#isStopped = true;
    this.#upload?.abort(new Error("the member is stopping"));
  }

  #isDue({ checkpoints, isBroken }: ArchiveProgress): boolean {
    const { clock, options, appliedIndex } = this.#parts;
    const newest = checkpoints.at(-1);
    if (newest === undefined || isBroken || this.#isRequested) return true;
    // The difference is negative if the clock of the newest checkpoint was ahead.
    return appliedIndex() > newest.index && Math.abs(clock.wallMs() - newest.timeMs) >= options.snapshotIntervalMs;
  }

  async #run(upload: CheckpointUpload, parent: TimelineParent | undefined): Promise<void> {
    const { clock, log, counters, onChanged } = this.#parts;
    try {
      await upload.run(parent);
      log.info("uploaded a backup snapshot", { object: upload.name });
      counters.snapshots.inc();
      this.#snapshotFailures.succeeded();
      this.#retryMs = retryMsMin;
    } catch (error) {
      if (!this.#isStopped) this.#snapshotFailures.failed(error);
      this.#isRequested = true;
      this.#failedNames = [...this.#failedNames.slice(1 - failedNamesMax), upload.name];
      this.#retryMs = Math.min(2 * this.#retryMs, retryMsMax);
    }
    this.#snapshotAtMs = clock.nowMs() + this.#retryMs;
    this.#pruneAtMs = 0;
    this.#upload = undefined;
    onChanged();
  }

  async #prune(timeline: Timeline): Promise<void> {
    const { clock, log, options, onChanged } = this.#parts;
    const { retentionMs } = options;
    this.#isPruning = true;
    this.#pruneAtMs = clock.nowMs() + Math.min(retentionMs / 4, pruneMsMax);
    try {
      const objects = await pruneTimeline(timeline, {
        nowMs: clock.wallMs(),
        retentionMs,
        failedCheckpoints: this.#failedNames,
      });
      this.#pruneFailures.succeeded();
      if (objects > 0) log.info("pruned the backup archive", { "deleted-objects": objects });
    } catch (error) {
      if (!this.#isStopped) this.#pruneFailures.failed(error);
      this.#pruneAtMs = Math.min(this.#pruneAtMs, clock.nowMs() + retryMsMax);
    }
    this.#isPruning = false;
    onChanged();
  }
}

async function* noPairs(): AsyncGenerator<BackendPair> {}
