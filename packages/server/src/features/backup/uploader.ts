/**
 * The work of the member that uploads: segments, heartbeats, snapshots, retention, and the checks behind the backup's
 * status.
 */

import { assert, required } from "../../lib/assert.ts";
import { commitNoOp } from "../../member/index.ts";
import { addressHash, formatId } from "../../state/membership/index.ts";
import {
  type BackupAdvice,
  currentTimelines,
  findTimelines,
  type Heartbeat,
  heartbeatPeriodMs,
  quietIntervals,
  sendNotice,
  type TimedIndex,
  type TimelineHeader,
  type TimelineOverview,
} from "./archive/index.ts";
import { type BackupContext, caughtUp, proposeRecord } from "./backup-context.ts";
import { ChainCheck } from "./chain-check.ts";
import type { Obstacle } from "./segment-writer.ts";
import { StandingCheck } from "./standing-check.ts";
import type { Target } from "./target.ts";
import { readTimelineRecord, swapTimeline } from "./timeline-record.ts";
import { Upkeep } from "./upkeep.ts";

/** The error that a member reports if it has no key, but the archive is encrypted. */
export const missingKeyProblem =
  "the backup is encrypted, but this member has no --backup-key-file. " +
  "To turn encryption off, start every member with --backup-allow-plaintext";

const missingKey: Obstacle = { reason: "key change", detail: missingKeyProblem };

/** Thrown to end a round in which another member's heartbeat appeared. The next round checks that member's history. */
export class DisplacedError extends Error {
  override readonly name = "DisplacedError";
}

/** Uploads to a timeline for as long as this member is the cluster's uploader. */
export class Uploader {
  /** The ID of the key that this uploader encrypts with; empty without encryption. */
  readonly keyId: string;
  readonly upkeep: Upkeep;
  readonly #context: BackupContext;
  readonly #target: Target;
  readonly #incarnation: string;
  readonly #chain: ChainCheck;
  readonly #standing: StandingCheck;
  #provenMs = Number.NEGATIVE_INFINITY;
  #wroteMs = Number.NEGATIVE_INFINITY;

  constructor(context: BackupContext, target: Target, keyId: string) {
    this.keyId = keyId;
    this.#context = context;
    this.#target = target;
    this.#incarnation = context.member.ports.random.uint64().toString(16);
    this.upkeep = new Upkeep(context, target);
    this.#chain = new ChainCheck(context, target);
    this.#standing = new StandingCheck(context, target);
  }

  /**
   * The reason why a default restore would not produce this timeline's newest state, or else the last upkeep error, if
   * any.
   */
  get problem(): string | undefined {
    return this.#restoreProblem ?? this.upkeep.error;
  }

  /** The remedy for `problem`, if that is another timeline. */
  get advice(): BackupAdvice {
    const { needsChoice, restore } = this.#standing.problem ?? {};
    return { needsChoice, restore };
  }

  get #nowMs(): number {
    return this.#context.member.ports.clock.nowMs();
  }

  get #newestHeartbeat(): Heartbeat {
    return required(this.#target.heartbeats.newest, "an uploader has written a heartbeat before its first step");
  }

  get #restoreProblem(): string | undefined {
    return this.#standing.problem?.text ?? this.#chain.problem ?? this.#target.progress.problem;
  }

  /**
   * Becomes the timeline's uploader by writing a heartbeat, or returns the `Obstacle` that prevents it. If `emptyAtMs`
   * is given, a new cluster's timeline starts with a checkpoint of the empty store at that time.
   */
  async begin(emptyAtMs: number | undefined): Promise<Obstacle | undefined> {
    const { member, options } = this.#context;
    const { progress, writer, heartbeats, record } = this.#target;
    const previous = heartbeats.newest;
    await progress.readAll();

    const continuity = await writer.check();
    if (typeof continuity === "object")
      return this.keyId === "" && continuity.reason === "key change" ? missingKey : continuity;

    // List the other timelines until this one has a second heartbeat: before that, it may not have been announced to
    // them.
    const all = previous === undefined || previous.beat <= 1 ? await findTimelines(options.store) : [];
    const others = currentTimelines(all).filter(({ path }) => path !== record.timeline);
    const wouldExpose = this.keyId === "" && options.allowsPlaintext !== true && previous === undefined;
    if (wouldExpose && progress.archivedIndex === undefined && others.some(({ isEncrypted }) => isEncrypted))
      return missingKey;

    if (this.keyId !== "" && readTimelineRecord(member.v2).isEncrypted !== true && this.#target.isCurrent())
      await proposeRecord(member, swapTimeline(member.v2, { ...record, isEncrypted: true }));
    if (!this.#target.isCurrent()) return undefined;

    // The record precedes the data, so that an archive with data always has a default.
    await this.#beat({ activity: "writing" }, previous === undefined ? this.#firstHeader(all) : undefined);
    for (const { timeline } of others) await sendNotice(timeline);
    if (previous === undefined) await this.#standing.compare();

    if (progress.archivedIndex === undefined && record.parent === undefined && emptyAtMs !== undefined) {
      await this.upkeep.writeEmptyCheckpoint(emptyAtMs);
      await progress.readAll();
    }

    const isRotated = previous?.keyId !== undefined && previous.keyId !== this.keyId;
    if (continuity === "damaged" || isRotated) this.upkeep.requestCheckpoint();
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
      this.#standing.refresh();
      this.#chain.listSoon();
    }
    return heartbeats.newest?.incarnation === ownIncarnation;
  }

  /**
   * Uploads the new entries, and does the periodic work that is due. Returns an `Obstacle` if the cluster must leave
   * the timeline.
   */
  async step(isLast: boolean): Promise<Obstacle | undefined> {
    const { member, options } = this.#context;
    const { progress, writer } = this.#target;
    // Check the timeline's continuity again if its end has changed: a listing found that objects were deleted, or added
    // by a release that writes no heartbeats.
    const continuity = writer.isAtTail ? "continues" : await writer.check();
    if (typeof continuity === "object") return continuity;

    if (continuity === "damaged") this.upkeep.requestCheckpoint();
    if (!isLast) await this.upkeep.startDue();
    await this.#uploadSegments();

    if (isLast) {
      // Only the single voter of a cluster can be sure that nothing is committed after its last entry.
      const isSole = member.membership.voters.length === 1;
      const position = this.#position();
      await this.#beat({ activity: "stopped", stoppedAtMs: position.timeMs, ...(isSole && { complete: position }) });
      return undefined;
    }

    const isNoticed = this.#newestHeartbeat.notice !== undefined;
    // Readers trust a checkpoint after a split only if a heartbeat has settled that split.
    const isUnsettled = this.#newestHeartbeat.complete.index <= this.#chain.splitIndex;
    if (isNoticed || isUnsettled || this.#nowMs - this.#provenMs >= heartbeatPeriodMs(options.intervalMs))
      await this.#proveComplete();
    const hasHeartbeats = await this.#standing.step();
    if (this.upkeep.takeChange()) await progress.readCheckpoints();

    const obstacle = await this.#chain.step();
    const { problem, checkpoints, heldNumber, applied } = this.#newestHeartbeat;
    const isSame = problem === (this.#restoreProblem ?? "") && checkpoints === progress.checkpointsSummary;
    // Readers take the entries after a heartbeat for writes, so report those that are none.
    const seemsWritten = (progress.archivedIndex ?? 0) > applied.index && this.#lastWrite().index <= applied.index;
    if (!hasHeartbeats || !isSame || seemsWritten || heldNumber !== this.#standing.heldNumber) await this.#beat({});

    // An idle cluster commits one more entry after a split, so that the other side has none at the index of its next
    // checkpoint.
    if (member.store.appliedIndex <= this.#chain.splitIndex) await commitNoOp(member);
    if (this.#chain.problem !== undefined && !this.upkeep.isUploading) this.upkeep.requestCheckpoint();
    return obstacle;
  }

  #firstHeader(all: readonly TimelineOverview[]): Partial<TimelineHeader> {
    const { parent, reason } = this.#target.record;
    // A timeline without a reason began before there were heartbeats.
    const needsRecord = reason !== undefined;
    return { parent, reason, needsRecord, restoredBy: this.#restoredBy(all) };
  }

  /** Returns the mark by which an empty start knows that this cluster has used its `restore.url`. */
  #restoredBy(all: readonly TimelineOverview[]): TimelineHeader["restoredBy"] {
    const { namedRestore } = this.#context.options;
    if (namedRestore === undefined) return undefined;

    const { digest, isUsed } = namedRestore;
    const { reason, parent } = this.#target.record;
    if (isUsed && (reason === "restore" || reason === "bootstrap")) return { digest, isInherited: false };

    const earlier = [...currentTimelines(all), ...all.filter(({ path }) => path === parent?.timeline)];
    const wasUsed = isUsed || earlier.some(({ heartbeat }) => heartbeat?.header.restoredBy?.digest === digest);
    return wasUsed ? { digest, isInherited: true } : undefined;
  }

  async #uploadSegments(): Promise<void> {
    const { options, recent } = this.#context;
    const { progress, writer, isCurrent } = this.#target;
    if (recent.lastIndex <= (progress.archivedIndex ?? 0)) return;

    if (this.#nowMs - this.#wroteMs >= quietIntervals * options.intervalMs) await this.#beat({ activity: "writing" });

    // Upload nothing once the cluster has left this timeline, because later entries may have to be encrypted.
    if (!isCurrent()) return;

    await writer.upload();
    this.#wroteMs = this.#nowMs;
  }

  #position(): TimedIndex {
    const { ports, store } = this.#context.member;
    return { index: store.appliedIndex, timeMs: Math.floor(ports.clock.wallMs()) };
  }

  /**
   * Writes a heartbeat that reports the timeline as complete, if it is. A linearizable read comes first, because a
   * partitioned member must not report the timeline as complete.
   */
  async #proveComplete(): Promise<void> {
    const startedMs = this.#nowMs;

    // The time is read before catching up and the index after, so that every change up to that time is at or below the
    // index.
    const { timeMs } = this.#position();
    await caughtUp(this.#context.member);
    const { index } = this.#position();
    await this.#uploadSegments();

    const isArchived = (this.#target.progress.archivedIndex ?? 0) >= index;
    await this.#beat(isArchived ? { complete: { index, timeMs } } : {});
    if (isArchived) this.#provenMs = startedMs;
  }

  #lastWrite(): TimedIndex {
    const { heartbeats, progress } = this.#target;
    return this.#context.lastWrite.after(heartbeats.newest, progress.tail, this.#position().timeMs);
  }

  /** Writes a heartbeat, unless this member is no longer the timeline's uploader. */
  async #beat(changes: Partial<Heartbeat>, firstHeader?: Partial<TimelineHeader>): Promise<void> {
    const { member, options } = this.#context;
    const { heartbeats, writer, progress, isCurrent } = this.#target;
    if (!(await this.keepsTimeline())) throw new DisplacedError("another member has begun to upload");
    if (!isCurrent()) return;

    const previous = heartbeats.newest;
    const header = { supersedes: [], outlived: [], ...(previous?.header ?? firstHeader) };
    // Once the setting has been removed or changed, setting it again is a new choice.
    if (header.restoredBy?.digest !== options.namedRestore?.digest) header.restoredBy = undefined;
    assert(!previous?.keyId || this.keyId !== "", "an encrypted timeline never gets plain objects");

    await heartbeats.write({
      header,
      beat: (previous?.beat ?? 0) + 1,
      incarnation: this.#incarnation,
      uploader: options.uploader,
      peerUrls: this.#standing.place.peerUrls,
      lastWrite: this.#lastWrite(),
      movedAtIndex: this.#standing.hasMoved ? (previous?.movedAtIndex ?? progress.archivedIndex ?? 0) : undefined,
      heldNumber: this.#standing.heldNumber,
      address: formatId(addressHash(member.options.advertisePeerUrls)),
      applied: writer.lastApplied(),
      complete: previous?.complete ?? { index: 0, timeMs: 0 },
      keyId: this.keyId,
      intervalMs: options.intervalMs,
      activity: "running",
      checkpoints: progress.checkpointsSummary,
      problem: this.#restoreProblem ?? "",
      advice: this.advice,
      ...changes,
    });
    this.#target.ownIncarnation = this.#incarnation;
    if (changes.activity === "writing") this.#wroteMs = this.#nowMs;
  }
}
