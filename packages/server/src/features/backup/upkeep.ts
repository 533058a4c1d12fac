/**
 * The slow tasks of the uploading member: full snapshots and retention. They run in the background, so segment uploads
 * wait only for a snapshot to open its view of the store.
 */

import { required } from "../../lib/assert.ts";
import { encodePairs } from "../../member/index.ts";
import type { BackendPair } from "../../ports/index.ts";
import {
  type CheckpointInfo,
  checkpointName,
  pruneHeartbeats,
  pruneTimeline,
  writeCheckpoint,
} from "./archive/index.ts";
import type { BackupContext } from "./backup-context.ts";
import { applySettingsOf, type CheckpointUpload, openCheckpoint } from "./checkpoint-upload.ts";
import { FailureLog } from "./failure-log.ts";
import type { Target } from "./target.ts";

const retryMsMin = 500;
const retryMsMax = 60_000;
const pruneMsMax = 600_000;
const failedNamesMax = 100;

/** Uploads a checkpoint when one is due, and prunes the timeline. */
export class Upkeep {
  readonly #context: BackupContext;
  readonly #target: Target;
  readonly #snapshotFailures: FailureLog;
  readonly #pruneFailures: FailureLog;
  /**
   * Map from a checkpoint's name to the monotonic time at which it was first listed, and its wall-clock age at that
   * time.
   */
  #observations = new Map<string, { readonly atMs: number; readonly ageMs: number }>();
  #upload: { readonly task: CheckpointUpload; readonly done: Promise<void> } | undefined;
  #isPruning = false;
  #isStopped = false;
  #isRequested = false;
  #hasChanged = false;
  #failedNames: string[] = [];
  #retryMs = retryMsMin;
  #snapshotAtMs = 0;
  #pruneAtMs = 0;

  constructor(context: BackupContext, target: Target) {
    this.#context = context;
    this.#target = target;
    this.#snapshotFailures = new FailureLog(context, "backup snapshot");
    this.#pruneFailures = new FailureLog(context, "backup pruning");
  }

  get error(): string | undefined {
    return this.#snapshotFailures.error ?? this.#pruneFailures.error;
  }

  /** Whether a checkpoint is being uploaded, or the checkpoints have changed and have not been listed again yet. */
  get isUploading(): boolean {
    return this.#upload !== undefined || this.#hasChanged;
  }

  /** Returns whether a checkpoint may have been added or deleted since the last call. */
  takeChange(): boolean {
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return hasChanged;
  }

  /** Requests a checkpoint regardless of the schedule. */
  requestCheckpoint(): void {
    this.#isRequested = true;
  }

  /** Ends the backoff after failures, because the destination is available again. */
  retryNow(): void {
    this.#retryMs = retryMsMin;
    this.#snapshotAtMs = 0;
    if (this.#pruneFailures.error !== undefined) this.#pruneAtMs = 0;
  }

  /**
   * Starts the tasks that are due. If a checkpoint upload is among them, resolves once that upload has opened its view
   * of the store.
   */
  async startDue(): Promise<void> {
    const { member, options } = this.#context;
    const nowMs = member.ports.clock.nowMs();
    if (this.#isStopped) return;

    this.#noteCheckpoints();
    if (!this.#isPruning && nowMs >= this.#pruneAtMs && options.retentionMs !== Number.POSITIVE_INFINITY)
      void this.#prune();
    if (this.isUploading || nowMs < this.#snapshotAtMs || !this.#isDue()) return;

    const task = await openCheckpoint(member, this.#target);
    if (this.#isStopped) return task.abort(new Error("the member no longer uploads"));

    this.#isRequested = false;
    this.#upload = { task, done: this.#run(task) };
  }

  /**
   * Writes the checkpoint of the empty store, with which a new cluster's timeline starts. It needs no view of the
   * store.
   */
  async writeEmptyCheckpoint(timeMs: number): Promise<void> {
    const { store, path } = this.#target.progress.timeline;
    const name = checkpointName(path, { index: 0, revision: 1, timeMs });
    const settings = applySettingsOf(this.#context.member);
    await writeCheckpoint(store, { name, content: encodePairs(noPairs()), parent: undefined, settings });
  }

  /** Prevents further tasks from starting. Resolves when any checkpoint upload in progress has finished. */
  async finish(): Promise<void> {
    this.#isStopped = true;
    await this.#upload?.done;
  }

  /** Prevents further tasks from starting, and aborts any checkpoint upload in progress. */
  abort(): void {
    this.#isStopped = true;
    this.#upload?.task.abort(new Error("the member no longer uploads"));
  }

  #noteCheckpoints(): void {
    const { clock } = this.#context.member.ports;
    // Take the absolute age, because the clock that stamped the checkpoint may have been ahead.
    const observationOf = ({ name, timeMs }: CheckpointInfo) =>
      this.#observations.get(name) ?? { atMs: clock.nowMs(), ageMs: Math.abs(clock.wallMs() - timeMs) };
    const { checkpoints } = this.#target.progress;
    const isKnown =
      checkpoints.length === this.#observations.size && this.#observations.has(checkpoints.at(-1)?.name ?? "");
    if (!isKnown) this.#observations = new Map(checkpoints.map((one) => [one.name, observationOf(one)]));
  }

  #knownForMs({ name }: CheckpointInfo): number {
    const nowMs = this.#context.member.ports.clock.nowMs();
    return nowMs - (this.#observations.get(name)?.atMs ?? nowMs);
  }

  #isDue(): boolean {
    const { member, options } = this.#context;
    const { checkpoints, isBroken } = this.#target.progress;
    const newest = checkpoints.at(-1);
    if (newest === undefined || isBroken || this.#isRequested) return true;

    const observation = required(this.#observations.get(newest.name), "the checkpoints are noted first");
    const ageMs = observation.ageMs + this.#knownForMs(newest);
    return member.store.appliedIndex > newest.index && ageMs >= options.snapshotIntervalMs;
  }

  async #run(upload: CheckpointUpload): Promise<void> {
    const { member, counters } = this.#context;
    const { ports } = member;
    try {
      await upload.run();
      ports.log.info("uploaded a backup snapshot", { object: upload.name });
      counters.snapshots.inc();
      this.#snapshotFailures.succeeded();
      this.#retryMs = retryMsMin;
    } catch (error) {
      if (!this.#isStopped) this.#snapshotFailures.failed(error);
      this.#isRequested = true;
      this.#failedNames = [...this.#failedNames.slice(1 - failedNamesMax), upload.name];
      this.#retryMs = Math.min(2 * this.#retryMs, retryMsMax);
    }

    this.#snapshotAtMs = ports.clock.nowMs() + this.#retryMs;
    this.#pruneAtMs = 0;
    this.#upload = undefined;
    this.#hasChanged = true;
  }

  async #prune(): Promise<void> {
    const { member, options } = this.#context;
    const { clock, log } = member.ports;
    const { progress, heartbeats } = this.#target;
    this.#isPruning = true;
    this.#pruneAtMs = clock.nowMs() + Math.min(options.retentionMs / 4, pruneMsMax);

    try {
      const objects = await pruneTimeline(progress.timeline, {
        ...options,
        nowMs: clock.wallMs(),
        knownForMs: (checkpoint) => this.#knownForMs(checkpoint),
        failedCheckpoints: this.#failedNames,
      });
      if (objects > 0) log.info("pruned the backup archive", { "deleted-objects": objects });
      this.#hasChanged ||= objects > 0;
      await pruneHeartbeats(progress.timeline, heartbeats.newest?.number ?? 0);
      this.#pruneFailures.succeeded();
    } catch (error) {
      if (!this.#isStopped) this.#pruneFailures.failed(error);
      this.#pruneAtMs = Math.min(this.#pruneAtMs, clock.nowMs() + retryMsMax);
      this.#hasChanged = true;
    }

    this.#isPruning = false;
  }
}

async function* noPairs(): AsyncGenerator<BackendPair> {}
