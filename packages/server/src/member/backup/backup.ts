/**
 * Continuous backup of one member. Once per interval it lists the end of the timeline and, if it is the uploader, appends what is new.
 *
 * The leader uploads. Any other member takes over when the archive has not advanced for a few seconds although there are changes, as
 * it does under a leader that runs without backup or cannot reach the destination. It goes on standby when it sees another member's
 * segment. No lock is needed, because two members can only upload the same entries. Nothing here blocks the request path.
 */
import type { Entry } from "@etcd-ts/raft";
import { newTimelineId, Timeline, type TimelineParent } from "../../archive/index.ts";
import { formatId } from "../../membership/index.ts";
import type { Timer } from "../../ports/index.ts";
import type { MemberPorts } from "../member-options.ts";
import type { MemberState } from "../start/member-state.ts";
import { ArchiveProgress } from "./archive-progress.ts";
import type { BackupLog, BackupOptions } from "./backup-parts.ts";
import { type BackupCounters, type BackupStatus, declareBackupMetrics } from "./backup-status.ts";
import type { CheckpointParts } from "./checkpoint-upload.ts";
import { FailureLog } from "./failure-log.ts";
import { RecentEntries } from "./recent-entries.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { readTimelineRecord, recordTimeline, type TimelineRecord } from "./timeline-record.ts";
import { Upkeep } from "./upkeep.ts";

/** The ports, settings and parts of the member that `Backup` uses. */
export interface BackupParts {
  readonly ports: Pick<MemberPorts, "clock" | "random" | "log" | "metrics" | "passwords">;
  readonly options: BackupOptions;
  readonly state: Pick<MemberState, "store" | "v2" | "membership">;
  readonly replicated: BackupLog;
  readonly checkpoints: CheckpointParts;
  readonly clusterId: bigint;
  /** Whether the member was started with `--force-new-cluster`, so that its history may differ from the archived one. */
  readonly isForced: boolean;
  /** Returns true while there is nothing to back up, as on a read-only replica. */
  isSuspended(): boolean;
}

const recentLimits = { bytesMax: 16 * 1024 * 1024, stampsMax: 100_000 };
/** How long the start and the shutdown of a member wait for the destination. */
const [startMsMax, stopMsMax] = [1_000, 3_000];
/** How often the checkpoints are listed, and the segments while there is nothing to upload. */
const idleListMs = 10_000;
/** How often the uploader lists its whole chain of segments, to notice deleted objects. */
const fullListMs = 600_000;

/** Runs a member's continuous backup, which keeps the archive up to date. */
export class Backup {
  readonly #parts: BackupParts;
  readonly #recent: RecentEntries;
  readonly #counters: BackupCounters;
  readonly #failures: FailureLog;
  readonly #upkeep: Upkeep;
  readonly #takeOverMs: number;
  /** When the store was seen empty, if this member has applied the whole log since. */
  readonly #emptyAtMs: number | undefined;
  #target: { progress: ArchiveProgress; writer: SegmentWriter; parent: TimelineParent | undefined } | undefined;
  /** The timeline that this member must leave, and the record that it proposes instead. */
  #branch: { readonly from: string | undefined; readonly to: TimelineRecord } | undefined;
  /** The leader under which this member became the uploader; undefined on standby. */
  #uploadsUnder: bigint | undefined;
  #stalledSinceMs: number | undefined;
  #behindSinceMs: number | undefined;
  #hadOutage = false;
  #listedAtMs = Number.NEGATIVE_INFINITY;
  #fullyListedAtMs = Number.NEGATIVE_INFINITY;
  #phase: "catchingUp" | "running" | "stopping" = "catchingUp";
  #round: Promise<void> | undefined;
  /** The timer of the next round; undefined while a round is in progress. */
  #timer: Timer | undefined;

  constructor(parts: BackupParts) {
    const { ports, options, state } = parts;
    const { clock, log, random } = ports;
    this.#parts = parts;
    this.#recent = new RecentEntries(options.recentLimits ?? recentLimits);
    this.#counters = declareBackupMetrics(ports, () => this.status());
    this.#failures = new FailureLog({ clock, log, failures: this.#counters.failures }, "backup");
    const onChanged = () => {
      this.#listedAtMs = Number.NEGATIVE_INFINITY;
    };
    const appliedIndex = () => state.store.appliedIndex;
    this.#upkeep = new Upkeep({
      ...parts.checkpoints,
      options,
      log,
      counters: this.#counters,
      appliedIndex,
      onChanged,
    });
    this.#takeOverMs = 3 * options.intervalMs + random.below(Math.ceil(2 * options.intervalMs));
    const isEmpty = appliedIndex() === 0 && state.store.currentRevision === 1 && state.v2.index === 0;
    this.#emptyAtMs = isEmpty ? Math.floor(clock.wallMs()) : undefined;
    if (parts.isForced) this.#leave(readTimelineRecord(state.v2).timeline);
  }

  /** Buffers a batch of entries for upload. Call it right after they are applied. */
  applied(entries: readonly Entry[]): void {
    const { ports, state } = this.#parts;
    const index = entries.at(-1)?.index;
    if (index === undefined || index > state.store.appliedIndex) return;
    const revision = index === state.store.appliedIndex ? state.store.currentRevision : 0;
    const timeMs = Math.floor(ports.clock.wallMs());
    this.#recent.add(entries, { index, timeMs, revision, isLate: this.#phase === "catchingUp" });
    if (!this.#parts.isSuspended()) this.#behindSinceMs ??= timeMs;
    // Entries that the buffer drops have to be read from the log, which costs far more than an early upload.
    const isUploading = this.#uploadsUnder !== undefined && this.#failures.error === undefined;
    if (this.#recent.isHalfFull && isUploading && this.#timer !== undefined) this.#startRoundEarly();
  }

  /** Starts the backup once the member has caught up. Waits briefly for the first round, so that the first snapshot precedes client writes. */
  async start(): Promise<void> {
    if (this.#phase !== "catchingUp") return;
    this.#phase = "running";
    this.#parts.ports.log.info("starting continuous backup", { url: this.#parts.options.store.url });
    this.#runRound();
    await this.#within(startMsMax, this.#round);
  }

  /** Uploads the remaining entries unless that takes too long, and closes the destination. Call it after the last entry. */
  async stop(): Promise<void> {
    const wasRunning = this.#phase === "running";
    this.#phase = "stopping";
    this.#timer?.cancel();
    this.#timer = undefined;
    const lastRound = async () => {
      const finishing = this.#upkeep.finish();
      await this.#round;
      await this.#step().catch((error) => this.#failures.failed(error));
      await finishing;
    };
    if (wasRunning) await this.#within(stopMsMax, lastRound());
    this.#upkeep.abort();
    this.#parts.options.store.close();
  }

  /** Returns what this member knows about the archive. */
  status(): BackupStatus {
    const progress = this.#target?.progress;
    const isBehind = this.#behindSinceMs !== undefined && !this.#parts.isSuspended();
    return {
      url: this.#parts.options.store.url,
      timeline: progress?.timeline.path ?? "",
      isUploading: this.#uploadsUnder !== undefined,
      newestRestorable: progress?.restorable,
      oldestRestorable: progress?.checkpoints[0],
      lastSnapshot: progress?.checkpoints.at(-1),
      lagMs: isBehind ? Math.max(0, this.#parts.ports.clock.wallMs() - this.#behindSinceMs!) : 0,
      error: this.#failures.error ?? this.#upkeep.error,
    };
  }

  #startRoundEarly(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#parts.ports.clock.afterTurn(() => {
      if (this.#phase === "running") this.#runRound();
    });
  }

  #runRound(): void {
    const { ports, options } = this.#parts;
    const { clock } = ports;
    this.#timer = undefined;
    const dueMs = clock.nowMs() + options.intervalMs;
    const succeeded = () => {
      if (this.#failures.error !== undefined) this.#upkeep.reset();
      this.#failures.succeeded();
    };
    const failed = (error: unknown) => {
      if (this.#phase === "running") this.#failures.failed(error);
      this.#hadOutage = true;
      this.#stalledSinceMs = undefined;
    };
    this.#round = this.#step()
      .then(succeeded, failed)
      .then(() => {
        if (this.#phase === "running")
          this.#timer = clock.setTimer(Math.max(0, dueMs - clock.nowMs()), () => this.#runRound());
      });
  }

  async #step(): Promise<void> {
    if (this.#parts.isSuspended() || !(await this.#findTimeline())) return;
    const { progress, writer, parent } = this.#target!;
    try {
      await this.#list(progress);
      const { leader } = this.#parts.replicated;
      if (this.#uploadsUnder !== leader.id || !writer.isAtTail) await this.#reconsider();
      if (this.#uploadsUnder === undefined) return;
      await this.#upkeep.startDue(progress, parent);
      await writer.upload();
    } finally {
      this.#noteProgress(progress);
    }
  }

  /** Follows the timeline record, and proposes one if there is none that this cluster may use. Returns whether there is one now. */
  async #findTimeline(): Promise<boolean> {
    const { state, replicated, clusterId, ports } = this.#parts;
    const isUsable = ({ timeline }: TimelineRecord) =>
      timeline?.startsWith(`${formatId(clusterId)}/`) === true && timeline !== this.#branch?.from;
    let isProposer = false;
    if (!isUsable(readTimelineRecord(state.v2))) {
      if (this.#phase !== "running" || !(replicated.leader.isSelf || this.#isOverdue(this.#takeOverMs))) return false;
      await replicated.catchUp();
      const found = readTimelineRecord(state.v2);
      isProposer = !isUsable(found);
      if (isProposer && (this.#branch === undefined || this.#branch.from !== found.timeline))
        this.#leave(found.timeline);
      if (isProposer) await replicated.propose(recordTimeline(this.#branch!.to));
    }
    const record = readTimelineRecord(state.v2);
    if (!isUsable(record)) return false;
    if (record.timeline !== this.#target?.progress.timeline.path) {
      this.#follow(record);
      if (isProposer)
        ports.log.info("started a new backup timeline", { timeline: record.timeline, parent: record.parent?.timeline });
      else this.#stalledSinceMs = undefined;
    }
    return true;
  }

  /** Decides on a new timeline in place of `from`. The decision is kept, so a retried proposal has the same ID. */
  #leave(from: string | undefined): void {
    const { state, clusterId, ports } = this.#parts;
    const { appliedIndex: index, currentRevision: revision } = state.store;
    const parent = from === undefined ? readTimelineRecord(state.v2).parent : { timeline: from, index, revision };
    const timeline = `${formatId(clusterId)}/${newTimelineId(ports.clock.wallMs(), ports.random.below(2 ** 32))}`;
    this.#branch = { from, to: { timeline, parent } };
  }

  #follow({ timeline, parent }: TimelineRecord): void {
    const { ports, options, state, replicated } = this.#parts;
    const progress = new ArchiveProgress(new Timeline(options.store, timeline!));
    const writer = new SegmentWriter({
      progress,
      replicated,
      recent: this.#recent,
      log: ports.log,
      hash: (password) => ports.passwords?.hash(password) ?? Promise.resolve(""),
      appliedIndex: () => state.store.appliedIndex,
      onGap: () => this.#counters.gaps.inc(),
    });
    this.#target = { progress, writer, parent };
    this.#uploadsUnder = undefined;
  }

  async #list(progress: ArchiveProgress): Promise<void> {
    const nowMs = this.#parts.ports.clock.nowMs();
    const before = progress.archivedIndex;
    const isDue = nowMs >= this.#listedAtMs + idleListMs || progress.isBroken || this.#failures.error !== undefined;
    if (isDue) this.#listedAtMs = nowMs;
    if (!progress.isKnown || (this.#uploadsUnder !== undefined && nowMs >= this.#fullyListedAtMs + fullListMs)) {
      await progress.readAll();
      this.#fullyListedAtMs = nowMs;
      return;
    }
    if (isDue) await progress.readCheckpoints();
    if (isDue || this.#recent.lastIndex > (before ?? 0)) await progress.readNewSegments();
    if (progress.archivedIndex !== before) this.#stalledSinceMs = undefined;
  }

  /** Takes over as the uploader, or goes on standby. Starts a new timeline if the current one has diverged from this member's log. */
  async #reconsider(): Promise<void> {
    const { replicated, ports } = this.#parts;
    const { progress, writer, parent } = this.#target!;
    const { path } = progress.timeline;
    const wasUploading = this.#uploadsUnder !== undefined;
    this.#uploadsUnder = undefined;
    if (!this.#shouldUpload(progress)) {
      if (wasUploading) this.#upkeep.reset();
      return;
    }
    const leaderId = replicated.leader.id;
    if (progress.archivedIndex === undefined && parent === undefined && this.#hasWholeLog()) {
      await this.#upkeep.writeEmptyCheckpoint(progress.timeline, this.#emptyAtMs!);
      await progress.readAll();
    }
    const continuity = await writer.check();
    if (readTimelineRecord(this.#parts.state.v2).timeline !== path) return;
    if (typeof continuity === "object") {
      ports.log.warn("leaving the backup timeline", { timeline: path, reason: continuity.reasonToBranch });
      return this.#leave(path);
    }
    if (continuity === "damaged") this.#upkeep.requestCheckpoint();
    if (!wasUploading) ports.log.info("this member uploads the backup", { timeline: path });
    this.#uploadsUnder = leaderId;
  }

  /** Whether entry 1 was applied to an empty store here. Later entries that memory has dropped are then in the log. */
  #hasWholeLog(): boolean {
    return this.#emptyAtMs !== undefined && this.#recent.hasSeenAll;
  }

  #shouldUpload(progress: ArchiveProgress): boolean {
    const { replicated, state } = this.#parts;
    const waiting = this.#recent.stampOf((progress.archivedIndex ?? 0) + 1);
    if (this.#phase === "stopping") return waiting !== undefined && progress.archivedIndex !== undefined;
    // After an outage, a member that has not restarted in the meantime knows the times of the waiting entries better.
    const defers =
      this.#hadOutage &&
      waiting?.isLate === true &&
      progress.tail !== undefined &&
      state.membership.voters.length !== 1;
    if (replicated.leader.isSelf && !defers) return true;
    if (waiting !== undefined) return this.#isOverdue(defers ? 2 * this.#takeOverMs : this.#takeOverMs);
    this.#stalledSinceMs = undefined;
    return false;
  }

  /** Returns whether the archive has not advanced for `waitMs`, counted from the first such call. */
  #isOverdue(waitMs: number): boolean {
    const nowMs = this.#parts.ports.clock.nowMs();
    this.#stalledSinceMs ??= nowMs;
    return nowMs - this.#stalledSinceMs >= waitMs;
  }

  #noteProgress({ tail, restorable }: ArchiveProgress): void {
    const waiting = restorable && this.#recent.stampOf(restorable.index + 1);
    // While the chain is broken, the stamp of the first entry that cannot be restored may be gone.
    if (restorable !== undefined && restorable.index >= (tail?.index ?? 0)) this.#behindSinceMs = waiting?.timeMs;
    else this.#behindSinceMs ??= this.#parts.ports.clock.wallMs();
    if (tail === undefined) return;
    if (this.#behindSinceMs === undefined) this.#hadOutage = false;
    this.#recent.dropBefore(tail.index);
  }

  #within(timeoutMs: number, work: Promise<void> | undefined): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#parts.ports.clock.setTimer(timeoutMs, resolve);
      void work?.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}
