/**
 * The work of the member that uploads: segments, heartbeats, snapshots, retention, and the checks behind the backup's
 * status.
 */

import { assert, required } from "../../lib/assert.ts";
import { commitNoOp } from "../../member/index.ts";
import { addressHash, formatId } from "../../state/membership/index.ts";
import {
  type ArchivePoint,
  alertTimelines,
  announceTimeline,
  choiceOfRecovery,
  currentTimelines,
  divergedCopy,
  findTimelines,
  type Heartbeat,
  type HeartbeatWatcher,
  headerOf,
  heartbeatPeriodMs,
  quietIntervals,
  seemsStopped,
  standingOf,
  summarizeFolders,
  type TimelineHeader,
  type TimelineOverview,
  whyNotDefault,
  whyNotLatest,
} from "./archive/index.ts";
import type { ArchiveProgress } from "./archive-progress.ts";
import { type BackupContext, caughtUp, proposeRecord } from "./backup-context.ts";
import { ChainCheck } from "./chain-check.ts";
import type { Obstacle, SegmentWriter } from "./segment-writer.ts";
import { readTimelineRecord, swapTimeline, type TimelineRecord } from "./timeline-record.ts";
import { Upkeep } from "./upkeep.ts";

/** The cluster's timeline as one member tracks it, both while uploading and on standby. */
export interface Target {
  readonly record: TimelineRecord;
  readonly progress: ArchiveProgress;
  readonly writer: SegmentWriter;
  readonly heartbeats: HeartbeatWatcher;
  /** Returns whether the timeline record still names this timeline. */
  isCurrent(): boolean;
  /**
   * The latest incarnation of the uploader that is known to have this cluster's history. `ownPoint` is the newest
   * restorable point that was seen while that incarnation was uploading.
   */
  ownIncarnation: string | undefined;
  ownPoint: ArchivePoint | undefined;
}

/**
 * The result of comparing a timeline with the others, and the number of upload intervals to wait until the next
 * comparison.
 */
interface Comparison {
  readonly problem: string | undefined;
  /** The timelines in the heartbeat's `outlived` list that are no longer in the archive. */
  readonly deleted?: readonly string[];
  /** Whether this timeline had no writes, so that its next segment may change the default. */
  readonly isBlank?: boolean | undefined;
  readonly pause: number;
  readonly dueMs: number;
}

/** The error that a member reports if it has no key, but the archive is encrypted. */
export const missingKeyProblem =
  "the backup is encrypted, but this member has no --backup-key-file. " +
  "To turn encryption off, start every member with --backup-allow-plaintext";

/** The number of backup intervals within which a running cluster responds to a notice, or to its repetition. */
const responseIntervals = 5;
/** Backup intervals between routine comparisons of the timelines, while this timeline is the default one. */
const lineageIntervals = 1_800;
/**
 * The maximum number of backup intervals between comparisons of the timelines, while this timeline is not the default
 * one.
 */
const doubtIntervals = 120;
/**
 * Backup intervals between searches for a new timeline. Its notice is lost if its cluster stops just after it has
 * begun.
 */
const searchIntervals = 90;
/**
 * The maximum length of a heartbeat's `outlived` list. Timelines beyond it are not recorded as side branches, so their
 * standing is undecided until they are pruned.
 */
const outlivedMax = 1_000;

/** Thrown to end a round in which another member's heartbeat appeared. The next round checks that member's history. */
export class DisplacedError extends Error {
  override readonly name = "DisplacedError";
}

/** Uploads to a timeline for as long as this member is the cluster's uploader. */
export class Uploader {
  /** The ID of the key that this uploader encrypts with; empty without encryption. */
  readonly keyId: string;
  readonly #context: BackupContext;
  readonly #target: Target;
  readonly #incarnation: string;
  readonly #upkeep: Upkeep;
  readonly #chain: ChainCheck;
  #lineage: Comparison = { problem: "the timeline has not been compared with the others yet", pause: 1, dueMs: 0 };
  /** The paths of the timelines to which this uploader has announced its new timeline. */
  #notified: readonly string[] = [];
  /** The time at which that announcement is repeated, once. */
  #repetitionDueMs = Number.POSITIVE_INFINITY;
  /** The archive's folders at the last search for a new timeline, and the time of the next search. */
  #folders = { summary: "", dueMs: 0 };
  /** The time by which running clusters have responded to the announcement of this timeline. */
  #choiceDueMs = Number.POSITIVE_INFINITY;
  #provenMs = Number.NEGATIVE_INFINITY;
  #wroteMs = Number.NEGATIVE_INFINITY;

  constructor(context: BackupContext, { target, keyId }: { readonly target: Target; readonly keyId: string }) {
    this.keyId = keyId;
    this.#context = context;
    this.#target = target;
    this.#incarnation = context.member.ports.random.uint64().toString(16);
    this.#upkeep = new Upkeep(context, target);
    this.#chain = new ChainCheck(context, target);
  }

  /**
   * The reason why a default restore would not produce this timeline's newest state, or else the last upkeep error, if
   * any.
   */
  get problem(): string | undefined {
    return this.#restoreProblem ?? this.#upkeep.error;
  }

  get #newestHeartbeat(): Heartbeat {
    return required(this.#target.heartbeats.newest, "an uploader has written a heartbeat before its first step");
  }

  get #restoreProblem(): string | undefined {
    return this.#lineage.problem ?? this.#chain.problem ?? this.#target.progress.problem;
  }

  /**
   * Becomes the timeline's uploader by writing a heartbeat, or returns the `Obstacle` that prevents it. If `emptyAtMs`
   * is given, a new cluster's timeline starts with a checkpoint of the empty store at that time.
   */
  async begin(emptyAtMs: number | undefined): Promise<Obstacle | undefined> {
    const { member, options } = this.#context;
    const { ports, state } = member;
    const { progress, writer, heartbeats, record } = this.#target;
    const previous = heartbeats.newest;
    await progress.readAll();

    const continuity = await writer.check();
    if (typeof continuity === "object")
      return this.keyId === "" && continuity.reason === "key change" ? this.#missingKey() : continuity;

    // List the other timelines until this one has a second heartbeat: before that, it may not have been announced to
    // them.
    const all = previous === undefined || previous.beat <= 1 ? await findTimelines(options.store) : [];
    const others = currentTimelines(all).filter(({ timeline }) => timeline.path !== record.timeline);
    const wouldExpose = this.keyId === "" && options.allowsPlaintext !== true && previous === undefined;
    if (wouldExpose && progress.archivedIndex === undefined && others.some(({ isEncrypted }) => isEncrypted))
      return this.#missingKey();

    if (this.keyId !== "" && readTimelineRecord(state.v2).isEncrypted !== true && this.#target.isCurrent())
      await proposeRecord(member, swapTimeline(state.v2, { ...record, isEncrypted: true }));
    if (!this.#target.isCurrent()) return undefined;

    await this.#beat({ activity: "writing" }, previous === undefined ? this.#firstHeader(all) : {});
    if (record.reason !== undefined && others.length > 0) {
      await announceTimeline(progress.timeline.path, others);
      this.#notified = others.map(({ timeline }) => timeline.path);
      this.#repetitionDueMs = ports.clock.nowMs() + options.intervalMs;
    }

    const intervalMs = Math.max(options.intervalMs, ...others.map(({ heartbeat }) => heartbeat?.intervalMs ?? 0));
    this.#choiceDueMs = ports.clock.nowMs() + responseIntervals * intervalMs;

    if (progress.archivedIndex === undefined && record.parent === undefined && emptyAtMs !== undefined) {
      await this.#upkeep.writeEmptyCheckpoint(emptyAtMs);
      await progress.readAll();
    }

    const isRotated = previous?.keyId !== undefined && previous.keyId !== this.keyId;
    if (continuity === "damaged" || isRotated) this.#upkeep.requestCheckpoint();
    if (previous !== undefined) this.#chain.listSoon();
    return undefined;
  }

  /**
   * Reads the heartbeats that others have written. Returns false if the newest one comes from an uploader other than
   * `ownIncarnation`, whose history has not been checked.
   */
  async keepsTimeline(): Promise<boolean> {
    const { heartbeats, ownIncarnation } = this.#target;
    if ((await heartbeats.poll()).length > 0) {
      this.#lineage = { ...this.#lineage, pause: 1, dueMs: 0 };
      this.#chain.listSoon();
    }
    return heartbeats.newest?.incarnation === ownIncarnation;
  }

  /**
   * Uploads the new entries, and does the periodic work that is due. Returns an `Obstacle` if the cluster must leave
   * the timeline.
   */
  async step({ isLast }: { readonly isLast: boolean }): Promise<Obstacle | undefined> {
    const { member, options } = this.#context;
    const { ports, state } = member;

    const { progress, heartbeats, writer } = this.#target;
    // Check the timeline's continuity again if its end has changed: a listing found that objects were deleted, or added
    // by a release that writes no heartbeats.
    const continuity = writer.isAtTail ? "continues" : await writer.check();
    if (typeof continuity === "object") return continuity;

    if (continuity === "damaged") this.#upkeep.requestCheckpoint();
    if (!isLast) await this.#upkeep.startDue();
    await this.#uploadSegments();

    if (isLast) {
      // Only the single voter of a cluster can be sure that nothing is committed after its last entry.
      const isSole = state.membership.voters.length === 1;
      const position = this.#position();
      await this.#beat({ activity: "stopped", stoppedAtMs: position.timeMs, ...(isSole && { complete: position }) });
      return undefined;
    }

    const isNoticed = this.#newestHeartbeat.notice !== undefined || heartbeats.witnessed.size > 0;
    // Readers trust a checkpoint after a split only if a heartbeat has settled that split.
    const isUnsettled = this.#newestHeartbeat.complete.index <= this.#chain.splitIndex;
    if (isNoticed || isUnsettled || ports.clock.nowMs() - this.#provenMs >= heartbeatPeriodMs(options.intervalMs))
      await this.#proveComplete();
    if (ports.clock.nowMs() >= this.#folders.dueMs) await this.#searchTimelines();
    if (ports.clock.nowMs() >= this.#lineage.dueMs) await this.#compareTimelines();
    if (this.#upkeep.takeChange()) await progress.readCheckpoints();

    const obstacle = await this.#chain.step();
    const { problem, checkpoints } = this.#newestHeartbeat;
    if (problem !== (this.#restoreProblem ?? "") || checkpoints !== progress.checkpointsSummary) await this.#beat({});

    // An idle cluster commits one more entry after a split, so that the other side has none at the index of its next
    // checkpoint.
    if (state.store.appliedIndex <= this.#chain.splitIndex) await commitNoOp(member);
    if (this.#chain.problem !== undefined && !this.#upkeep.isUploading) this.#upkeep.requestCheckpoint();
    return obstacle;
  }

  /** Retries failed background work at once. Call it when an outage has ended. */
  resumed(): void {
    this.#upkeep.retryNow();
  }

  /** Prevents further snapshot uploads from starting. Resolves when any upload in progress has finished. */
  finish(): Promise<void> {
    return this.#upkeep.finish();
  }

  /** Stops uploading, and aborts a snapshot upload in progress. */
  abort(): void {
    this.#upkeep.abort();
  }

  #missingKey(): Obstacle {
    return { reason: "key change", detail: missingKeyProblem };
  }

  #firstHeader(all: readonly TimelineOverview[]): TimelineHeader {
    const { record, progress } = this.#target;
    const { appliedIndex } = this.#context.member.state.store;
    const { parent, reason, replaces } = record;
    const beginning = { path: progress.timeline.path, parent, reason, appliedIndex, isChosen: replaces !== undefined };
    return { ...headerOf(beginning, all), restoredBy: this.#restoredBy(all) };
  }

  /** Returns the mark by which an empty start knows that this cluster has used its `restore.url`. */
  #restoredBy(all: readonly TimelineOverview[]): TimelineHeader["restoredBy"] {
    const { namedRestore } = this.#context.options;
    if (namedRestore === undefined) return undefined;

    const { digest, isUsed } = namedRestore;
    const { reason, parent } = this.#target.record;
    if (isUsed && (reason === "restore" || reason === "bootstrap")) return { digest, isInherited: false };

    const earlier = [...currentTimelines(all), ...all.filter(({ timeline }) => timeline.path === parent?.timeline)];
    const wasUsed = isUsed || earlier.some(({ heartbeat }) => heartbeat?.header.restoredBy?.digest === digest);
    return wasUsed ? { digest, isInherited: true } : undefined;
  }

  async #uploadSegments(): Promise<void> {
    const { member, options, recent } = this.#context;
    const { ports } = member;
    const { progress, writer, isCurrent } = this.#target;
    if (recent.lastIndex <= (progress.archivedIndex ?? 0)) return;

    if (ports.clock.nowMs() - this.#wroteMs >= quietIntervals * options.intervalMs)
      await this.#beat({ activity: "writing" });

    // Upload nothing once the cluster has left this timeline, because later entries may have to be encrypted.
    if (!isCurrent()) return;

    await writer.upload();
    if (this.#lineage.isBlank === true) this.#lineage = { ...this.#lineage, dueMs: 0 };
    this.#wroteMs = ports.clock.nowMs();
  }

  #position(): Heartbeat["complete"] {
    const { ports, state } = this.#context.member;
    return { index: state.store.appliedIndex, timeMs: Math.floor(ports.clock.wallMs()) };
  }

  /**
   * Writes a heartbeat that reports the timeline as complete, if it is. A linearizable read comes first, because a
   * partitioned member must not report the timeline as complete, or as outliving another timeline.
   */
  async #proveComplete(): Promise<void> {
    const { member } = this.#context;
    const { ports } = member;
    const { heartbeats, progress } = this.#target;
    const startedMs = ports.clock.nowMs();

    // The time is read before catching up and the index after, so that every change up to that time is at or below the
    // index.
    const { timeMs } = this.#position();
    await caughtUp(member);
    const { index } = this.#position();
    await this.#uploadSegments();

    const isKept = (path: string) => !this.#lineage.deleted?.includes(path);
    const recorded = this.#newestHeartbeat.header.outlived.filter(isKept);
    const outlived = [...new Set([...recorded, ...heartbeats.witnessed])].slice(-outlivedMax);

    const isArchived = (progress.archivedIndex ?? 0) >= index;
    await this.#beat(isArchived ? { complete: { index, timeMs } } : {}, { outlived });
    if (isArchived) this.#provenMs = startedMs;
  }

  /** Makes the comparison of the timelines due if the archive's folders have changed. */
  async #searchTimelines(): Promise<void> {
    const { member, options } = this.#context;
    const summary = await summarizeFolders(this.#target.progress.timeline);
    if (summary !== this.#folders.summary) this.#lineage = { ...this.#lineage, pause: 1, dueMs: 0 };
    this.#folders = { summary, dueMs: member.ports.clock.nowMs() + searchIntervals * options.intervalMs };
  }

  async #compareTimelines(): Promise<void> {
    const { member, options } = this.#context;
    const { ports } = member;
    const { progress } = this.#target;
    const all = await findTimelines(options.store);
    const own = all.find(({ timeline }) => timeline.path === progress.timeline.path);
    if (own?.heartbeat === undefined) return await this.#beat({});

    // An operator's heartbeat may have overwritten this member's last one, whose successor would drop the choice.
    const listed = own.heartbeat.header.choice;
    if (listed !== undefined && listed.number > (this.#newestHeartbeat.header.choice?.number ?? 0))
      return await this.#beat({}, { choice: listed });

    // The comparison stays due, so the next round sees the effect of the choice.
    const recovery = { replaces: this.#target.record.replaces ?? [], wallMs: ports.clock.wallMs() };
    const choice = ports.clock.nowMs() >= this.#choiceDueMs ? choiceOfRecovery(own, all, recovery) : undefined;
    if (choice !== undefined)
      return await this.#beat({}, { choice }).then(() =>
        alertTimelines(currentTimelines(all).filter((one) => one !== own)),
      );

    const problem = whyNotDefault(own, all) ?? divergedCopy({ chosen: own, all }) ?? (await whyNotLatest(own, all));
    const doubt = problem === undefined ? this.#awaitedResponse(all) : undefined;
    if (problem !== undefined && problem !== this.#lineage.problem)
      ports.log.warn("the backup is not the archive's default", { problem });
    const deleted = own.heartbeat.header.outlived.filter((path) => !all.some(({ timeline }) => timeline.path === path));

    // Double the pause between checks, up to a limit. It grows only gradually because other clusters respond to the
    // notice of a new timeline within a few intervals.
    const pauseMax = doubt !== undefined ? 1 : problem !== undefined ? doubtIntervals : lineageIntervals;
    const pause = all.length === 1 ? lineageIntervals : Math.min(2 * this.#lineage.pause, pauseMax);
    const dueMs = ports.clock.nowMs() + pause * options.intervalMs;
    this.#lineage = { problem: problem ?? doubt, pause, dueMs, deleted, isBlank: own.isBlank };
    await this.#repeatNotices(all);

    const standing = standingOf(own, all);
    const redundant = all.filter(({ isRedundant }) => isRedundant);
    if (standing === "default") await this.#supersede(redundant);
    else if (standing !== "undecided") return;

    const rivals = [...currentTimelines(all), ...redundant].filter((one) => one !== own);
    // If a superseded cluster resumes writing, its successor's timeline is no longer the default for restores. The
    // successor would not notice this by itself, so alert it.
    await alertTimelines(rivals.filter(({ heartbeat }) => heartbeat?.problem === "" && heartbeat.notice === undefined));
  }

  /** Returns a problem while the cluster of a notified timeline may still respond that it runs. */
  #awaitedResponse(all: readonly TimelineOverview[]): string | undefined {
    const { clock } = this.#context.member.ports;
    if (clock.nowMs() >= this.#choiceDueMs) return undefined;

    const awaited = all.find((one) => this.#notified.includes(one.timeline.path) && !seemsStopped(one, clock.wallMs()));
    return awaited && `checking that no other cluster still writes timeline ${awaited.timeline.path}; ask again soon`;
  }

  /**
   * Records redundant timelines as superseded. Readers without the key and earlier releases cannot find that out, and
   * retention deletes the entries that show it.
   */
  async #supersede(redundant: readonly TimelineOverview[]): Promise<void> {
    const { supersedes } = this.#newestHeartbeat.header;
    const added = redundant
      .map(({ timeline, heartbeat, end }) => ({
        timeline: timeline.path,
        beat: heartbeat?.beat ?? 0,
        index: end.index,
      }))
      .filter(({ timeline }) => !supersedes.some((one) => one.timeline === timeline));
    if (added.length > 0) await this.#beat({}, { supersedes: [...supersedes, ...added] });
  }

  /**
   * Sends a `notice` heartbeat again to the timelines that have not reacted to it. A notice is lost if another
   * heartbeat with the same number is written at the same moment.
   */
  async #repeatNotices(all: readonly TimelineOverview[]): Promise<void> {
    if (this.#context.member.ports.clock.nowMs() < this.#repetitionDueMs) return;

    const { path } = this.#target.progress.timeline;
    const silent = all.filter(
      ({ timeline, heartbeat }) =>
        this.#notified.includes(timeline.path) && heartbeat?.header.outlived.includes(path) === false,
    );
    await announceTimeline(path, silent);
    this.#repetitionDueMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Writes a heartbeat, unless this member is no longer the timeline's uploader. If a `notice` heartbeat has just
   * arrived, its header is kept.
   */
  async #beat(changes: Partial<Heartbeat>, headerChanges: Partial<TimelineHeader> = {}): Promise<void> {
    const { member, options } = this.#context;
    const { ports } = member;
    const { heartbeats, writer, progress, isCurrent } = this.#target;
    if (!(await this.keepsTimeline())) throw new DisplacedError("another member has begun to upload");
    if (!isCurrent()) return;

    const previous = heartbeats.newest;
    const header = { supersedes: [], outlived: [], ...previous?.header, ...headerChanges };
    // Once the setting has been removed or changed, setting it again is a new choice.
    if (header.restoredBy?.digest !== options.namedRestore?.digest) header.restoredBy = undefined;
    assert(!previous?.keyId || this.keyId !== "", "an encrypted timeline never gets plain objects");

    await heartbeats.write({
      header,
      beat: (previous?.beat ?? 0) + 1,
      incarnation: this.#incarnation,
      uploader: options.uploader,
      address: formatId(addressHash(member.options.advertisePeerUrls)),
      applied: writer.lastApplied(),
      complete: previous?.complete ?? { index: 0, timeMs: 0 },
      keyId: this.keyId,
      intervalMs: options.intervalMs,
      activity: "running",
      checkpoints: progress.checkpointsSummary,
      problem: this.#restoreProblem ?? "",
      ...changes,
    });
    this.#target.ownIncarnation = this.#incarnation;
    if (changes.activity === "writing") this.#wroteMs = ports.clock.nowMs();
  }
}
