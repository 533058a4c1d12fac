/**
 * The role of one member in continuous backup:
 *
 *   choosing ── the timeline record is usable ──▶ standby ◀──▶ uploading
 *      ▲                                             │
 *      └──── another history, or another key ────────┘
 *
 * The leader uploads. Any other member takes over when the archive does not advance, as under a leader that runs
 * without backup, lacks the key or cannot reach the destination. The uploader goes on standby when it sees another
 * member's heartbeat. No lock is needed, because two members of a cluster can only upload the same entries.
 */

import { assert } from "../../lib/assert.ts";
import { formatId } from "../../state/membership/index.ts";
import { type BackupAdvice, newTimelineId, type TimelineParent, type TimelineReason } from "./archive/index.ts";
import type { ArchiveProgress } from "./archive-progress.ts";
import { type BackupContext, caughtUp, proposeRecord } from "./backup-context.ts";
import { BackupLag } from "./backup-lag.ts";
import { MountGuard } from "./mount-guard.ts";
import { keyProblemOf, standbyProblem } from "./standby-problems.ts";
import { Target } from "./target.ts";
import { readTimelineRecord, recordTimeline, swapTimeline, type TimelineRecord } from "./timeline-record.ts";
import type { Upkeep } from "./upkeep.ts";
import { DisplacedError, missingKeyProblem, Uploader } from "./uploader.ts";

/**
 * The state of a member without a timeline. `branch` holds the timeline to leave and its successor, so that a retry
 * reuses the ID.
 */
interface Choosing {
  readonly name: "choosing";
  readonly branch: { readonly from: string | undefined; readonly to: TimelineRecord } | undefined;
  readonly sinceMs: number;
}

/** The state of a member that watches the archive while another member uploads. */
interface Standby {
  readonly name: "standby";
  readonly target: Target;
  /** The time since which the archive has needed an uploader and has not advanced. */
  stalledSinceMs: number | undefined;
  /** The earliest time of the next listing of segments. */
  listAtMs: number;
  /** Why this member cannot upload to the timeline with its keys. */
  keyProblem: string | undefined;
}

interface Uploading {
  readonly name: "uploading";
  readonly target: Target;
  readonly uploader: Uploader;
  /** The ID of the leader at the time when this member took over the upload. */
  readonly leaderId: bigint;
}

type State = Choosing | Standby | Uploading;

const transitions: Record<State["name"], readonly State["name"][]> = {
  choosing: ["choosing", "standby"],
  standby: ["choosing", "uploading"],
  uploading: ["choosing", "standby"],
};

/** How often a member on standby lists the segments of a busy cluster, in backup intervals. */
const standbyListIntervals = 15;
/**
 * The number of upload intervals that a member without the timeline's encryption key waits before it starts a new
 * timeline with its own key. A cluster's only voter does not wait.
 */
const keyChangeIntervals = 45;

/** The problem that the backup status reports until the first round has read the keys. */
const notStartedProblem = "the backup has not started, because this member has not caught up with a leader";

/** Decides in each round what this member does for the backup, and does it. Rounds must not overlap. */
export class BackupMachine {
  readonly lag: BackupLag;
  readonly #context: BackupContext;
  readonly #mount: MountGuard;
  readonly #takeOverMs: number;
  /** The wall-clock time at which the backup started, if the store was empty then; otherwise undefined. */
  readonly #emptyAtMs: number | undefined;
  #state: State;
  /**
   * The IDs of this member's keys. `error` is set if the last reload of the key files failed, or if they have not been
   * read yet.
   */
  #keys: { readonly ids: readonly string[]; readonly error?: string } = { ids: [], error: notStartedProblem };
  /** Whether a round has failed since the archive was last complete. */
  #hadOutage = false;

  constructor(context: BackupContext) {
    const { member, options } = context;
    const { ports, store, v2 } = member;
    this.#context = context;
    this.#mount = new MountGuard(context);
    this.lag = new BackupLag(ports.clock);
    this.#takeOverMs = 3 * options.intervalMs + ports.random.below(Math.ceil(2 * options.intervalMs));

    const isEmpty = store.appliedIndex === 0 && store.currentRevision === 1 && v2.index === 0;
    this.#emptyAtMs = isEmpty ? Math.floor(ports.clock.wallMs()) : undefined;
    this.#state = { name: "choosing", branch: undefined, sinceMs: ports.clock.nowMs() };
    if (member.options.forceNewCluster === true || member.options.terms?.isChosen === true) this.#leave("forced");
  }

  /** The background work of this member; undefined unless it uploads. */
  get upkeep(): Upkeep | undefined {
    return this.#state.name === "uploading" ? this.#state.uploader.upkeep : undefined;
  }

  /** The progress of the current timeline, as known from listings; undefined while this member has no timeline. */
  get progress(): ArchiveProgress | undefined {
    return this.#state.name === "choosing" ? undefined : this.#state.target.progress;
  }

  /** The ID of the key that encrypts new objects, if there is one. */
  get keyId(): string | undefined {
    return this.#keys.ids[0];
  }

  /**
   * The reason why a default restore may lose more changes than the reported lag implies; undefined if there is none.
   */
  get problem(): string | undefined {
    const state = this.#state;
    if (this.#keys.error !== undefined) return this.#keys.error;
    if (state.name === "choosing")
      return this.#lacksRequiredKey() ? missingKeyProblem : "the cluster has no backup timeline yet";
    const problem =
      state.name === "uploading" ? state.uploader.problem : standbyProblem(state.target, state.keyProblem);
    if (problem !== undefined || this.#context.member.leader.id !== 0n) return problem;
    return "this member has no leader, so it cannot tell whether the archive is complete";
  }

  /** The remedy for `problem`, if that is another timeline. */
  get advice(): BackupAdvice | undefined {
    const state = this.#state;
    if (state.name === "choosing") return undefined;
    return state.name === "uploading" ? state.uploader.advice : state.target.heartbeats.newest?.advice;
  }

  /** Runs the last round of a member that stops, and waits for a snapshot upload in progress. */
  async finish(): Promise<void> {
    const snapshot = this.upkeep?.finish();
    await this.round(true);
    await snapshot;
  }

  /** Runs one round. Rejects if the destination or the cluster is unavailable. */
  async round(isLast = false): Promise<void> {
    if (this.#context.member.isReadOnly) return;
    try {
      await this.#reloadKeys();
      await this.#checkMount();
      if (this.#state.name !== "choosing" && !this.#state.target.isCurrent()) this.#choose(undefined);
      if (this.#state.name === "choosing" && this.#state.branch === undefined) this.#leaveEarlierGeneration();
      if (this.#state.name === "choosing") await this.#findTimeline(this.#state, isLast);
      if (this.#state.name !== "choosing") await this.#watch(this.#state, isLast);
      if (this.#state.name === "standby") await this.#standBy(this.#state, isLast);

      // Taking over may have created the backup folder. The mount guard must see it before the backup reports success.
      if (this.#mount.isNew) await this.#checkMount();
      if (this.#state.name === "uploading") await this.#upload(this.#state, isLast);
    } catch (error) {
      if (error instanceof DisplacedError) return;
      this.#hadOutage = true;
      if (this.#state.name === "standby") this.#state.stalledSinceMs = undefined;
      throw error;
    } finally {
      this.#noteProgress();
    }
  }

  #enter(next: State): void {
    const { name } = this.#state;
    assert(transitions[name].includes(next.name), `the backup cannot go from ${name} to ${next.name}`);
    this.upkeep?.abort();
    this.#state = next;
  }

  #choose(branch: Choosing["branch"]): void {
    this.#enter({ name: "choosing", branch, sinceMs: this.#context.member.ports.clock.nowMs() });
  }

  #enterStandby(target: Target): void {
    this.#enter({ name: "standby", target, stalledSinceMs: undefined, listAtMs: 0, keyProblem: undefined });
  }

  async #checkMount(): Promise<void> {
    // If the folder was remounted, choose the timeline again: the folder may be empty or older, so earlier listings are
    // invalid.
    const hasReturned = (await this.#mount.check()) === "returned";
    if (hasReturned && this.#state.name !== "choosing") this.#choose(undefined);
  }

  async #reloadKeys(): Promise<void> {
    const { store } = this.#context.options;
    try {
      this.#keys = { ids: (await store.reloadKeys?.()) ?? [] };
    } catch (error) {
      // The store keeps using its previous keys, so continue with their IDs. Before the first successful round the IDs
      // are unknown, so fail.
      if (this.#keys.ids.length === 0) throw error;
      this.#keys = { ids: this.#keys.ids, error: (error as Error).message };
    }
  }

  #lacksRequiredKey(): boolean {
    const { member, options } = this.#context;
    return (
      this.#keys.ids.length === 0 &&
      options.allowsPlaintext !== true &&
      readTimelineRecord(member.v2).isEncrypted === true
    );
  }

  /**
   * Adopts the timeline in the replicated timeline record. If the record has none that this cluster may use, proposes a
   * new one.
   */
  async #findTimeline({ branch, sinceMs }: Choosing, isLast: boolean): Promise<void> {
    const { member } = this.#context;
    const { v2, membership, clusterId, ports } = member;
    const isUsable = ({ timeline }: TimelineRecord) =>
      timeline?.startsWith(`${formatId(clusterId)}/`) === true && timeline !== branch?.from;
    if (!isUsable(readTimelineRecord(v2))) {
      const isDue = member.leader.isSelf || branch !== undefined || ports.clock.nowMs() - sinceMs >= this.#takeOverMs;
      if (isLast || !isDue || this.#lacksRequiredKey()) return;

      await caughtUp(member);
      const found = readTimelineRecord(v2);
      if (!isUsable(found)) {
        const record = branch !== undefined && branch.from === found.timeline ? branch.to : this.#leave(undefined);
        const generationIndex = membership.generations.at(-1)?.index;
        const isEncrypted = this.#keys.ids.length > 0;
        await proposeRecord(member, swapTimeline(v2, { ...record, generationIndex, isEncrypted }));
      }
    }

    await this.#confirmOwnRecord();
    const record = readTimelineRecord(v2);
    if (isUsable(record)) this.#enterStandby(new Target(this.#context, record));
  }

  /** Completes the start of a timeline, if the record is the one that this member has proposed. */
  async #confirmOwnRecord(): Promise<void> {
    const { member, recent } = this.#context;
    const record = readTimelineRecord(member.v2);
    const { timeline, parent, reason } = record;
    const proposed = this.#state.name === "choosing" ? this.#state.branch?.to : undefined;
    if (proposed === undefined || proposed.timeline !== timeline) return;

    // A Raft snapshot from Go etcd 3.6 or later lacks the record. Members that still have it have refused the new one.
    if (parent === undefined && !recent.hasSeenAll) await proposeRecord(member, recordTimeline(record));
    member.ports.log.info("started a new backup timeline", { timeline, parent: parent?.timeline, reason });
  }

  /**
   * Chooses a new timeline to replace the recorded one, and returns its record. `shared` is the last point that the two
   * have in common.
   */
  #leave(why: TimelineReason | undefined, shared?: Omit<TimelineParent, "timeline">): TimelineRecord {
    const { member, isPromotedFrom } = this.#context;
    const { store, v2, clusterId, ports } = member;
    const { index, revision } = shared ?? { index: store.appliedIndex, revision: store.currentRevision };
    const recorded = readTimelineRecord(v2);
    const from = recorded.timeline;
    const parent = from === undefined ? recorded.parent : { timeline: from, index, revision };
    const isNew = parent === undefined && recorded.replaces === undefined;
    const origin = isNew ? "bootstrap" : parent && isPromotedFrom(parent) ? "promotion" : "restore";
    const nowMs = Math.floor(ports.clock.wallMs());
    const timeline = `${formatId(clusterId)}/${newTimelineId(nowMs, ports.random.below(2 ** 32))}`;
    const reason = from === undefined ? origin : (why ?? origin);

    // A recovery that was interrupted, and so names its branch point, may have been chosen long ago.
    const isCommand = reason === "promotion" || (reason === "forced" && shared === undefined);
    const { isChosen, isRequested } = member.options.terms ?? {};
    const to: TimelineRecord = {
      ...(from === undefined ? recorded : { restore: recorded.restore }),
      ...(from === undefined && !isNew && { restore: { ...recorded.restore, startMs: nowMs } }),
      ...(isCommand && { givesUpMs: nowMs }),
      ...(reason === "forced" && (isChosen || isRequested) && { replaces: [formatId(clusterId)] }),
      timeline,
      parent,
      reason,
    };
    this.#choose({ from, to });
    return to;
  }

  /**
   * Leaves the timeline if a quorum recovery was interrupted before it recorded a new timeline, because the removed
   * members may still write to the old one.
   */
  #leaveEarlierGeneration(): void {
    const { membership, store, v2 } = this.#context.member;
    const generation = membership.generations.at(-1);
    const { timeline, generationIndex = 0 } = readTimelineRecord(v2);
    if (timeline === undefined || generation === undefined || generationIndex >= generation.index) return;

    // The revision at the branch point is not stored, so record a lower bound. An entry adds at most one revision,
    // except for a revision bump, which also compacts.
    const estimate = store.currentRevision - (store.appliedIndex - generation.commit);
    const revision = store.compactRevision > estimate ? 1 : Math.max(1, estimate);
    this.#leave("forced", { index: generation.commit, revision });
  }

  #leaveBecause({ record, isCurrent, ownPoint }: Target, reason: TimelineReason, detail: string): void {
    if (!isCurrent()) return this.#choose(undefined);
    this.#context.member.ports.log.warn("leaving the backup timeline", { timeline: record.timeline, reason: detail });
    this.#leave(reason, reason === "fork" ? ownPoint : undefined);
  }

  /** Reads new heartbeats. When another incarnation has taken over, checks that it has this cluster's history. */
  async #watch(state: Standby | Uploading, isLast: boolean): Promise<void> {
    const { target } = state;
    if (state.name === "standby") await target.heartbeats.poll();
    else {
      const { uploader, leaderId } = state;
      const isSame = (isLast || leaderId === this.#context.member.leader.id) && uploader.keyId === (this.keyId ?? "");
      if (!(await uploader.keepsTimeline()) || !isSame) this.#enterStandby(target);
    }

    const { newest } = target.heartbeats;
    if (newest === undefined || newest.incarnation === target.ownIncarnation) return;
    if (await target.writer.contradicts(newest.applied))
      return this.#leaveDiverged(target, "another copy of this cluster writes to it");
    target.ownIncarnation = newest.incarnation;
  }

  #leaveDiverged(target: Target, detail: string): void {
    this.#leaveBecause(target, target.ownIncarnation === undefined ? "divergence" : "fork", detail);
  }

  async #upload({ target, uploader }: Uploading, isLast: boolean): Promise<void> {
    const obstacle = await uploader.step(isLast);
    if (obstacle?.reason === "divergence") this.#leaveDiverged(target, obstacle.detail);
    else if (obstacle !== undefined && this.#keys.ids.length > 0)
      this.#leaveBecause(target, obstacle.reason, obstacle.detail);
    else if (obstacle !== undefined) this.#enterStandby(target);
  }

  /**
   * Runs one round as a standby: tracks the archive's progress, and takes over the upload if no other member is
   * uploading.
   */
  async #standBy(state: Standby, isLast: boolean): Promise<void> {
    const { member, options } = this.#context;
    const { target } = state;
    const { ids } = this.#keys;
    const timelineKey = target.heartbeats.newest?.keyId;
    if (timelineKey === "" && ids.length > 0) return this.#leaveBecause(target, "key change", "it is not encrypted");

    if (timelineKey !== undefined) state.keyProblem = keyProblemOf(timelineKey, ids);
    if (ids.length === 0 && readTimelineRecord(member.v2).isEncrypted === true) state.keyProblem = missingKeyProblem;
    await this.#list(state, isLast || (member.leader.isSelf && state.keyProblem === undefined));

    const stalledMs = state.stalledSinceMs === undefined ? -1 : member.ports.clock.nowMs() - state.stalledSinceMs;
    if (state.keyProblem === undefined) {
      if (this.#shouldUpload(target, stalledMs, isLast)) await this.#takeOver(state);
    } else if (!isLast && (ids.length > 0 || options.allowsPlaintext === true)) {
      const isAlone = member.membership.voters.length === 1 && member.leader.isSelf;
      if (isAlone || stalledMs >= keyChangeIntervals * options.intervalMs)
        this.#leaveBecause(target, "key change", state.keyProblem);
    }
  }

  /** Lists the objects that the uploader has added, if a listing is due, and records whether the archive is stalled. */
  async #list(state: Standby, isUrgent: boolean): Promise<void> {
    const { member, options } = this.#context;
    const { progress, heartbeats } = state.target;
    const nowMs = member.ports.clock.nowMs();
    const before = progress.archivedIndex;
    const isWaiting = () => this.#context.recent.lastIndex > (progress.archivedIndex ?? 0);
    const isLate = () => isWaiting() && this.lag.ms >= 1.5 * options.intervalMs;

    const isDue = isUrgent || state.stalledSinceMs !== undefined || (isLate() && nowMs >= state.listAtMs);
    if (!progress.isKnown || progress.isBehind(heartbeats.newest)) await progress.readAll(heartbeats.newest);
    else if (isDue) {
      await progress.readNewSegments();
      if (isWaiting() || before !== progress.archivedIndex)
        state.listAtMs = nowMs + standbyListIntervals * options.intervalMs;
    }

    const { newest, isOverdue } = heartbeats;
    const isUnattended =
      newest === undefined || isOverdue || newest.notice !== undefined || newest.activity === "stopped";
    if (isUnattended || (isDue && isWaiting() && progress.archivedIndex === before)) state.stalledSinceMs ??= nowMs;
    else state.stalledSinceMs = undefined;
  }

  #shouldUpload({ progress }: Target, stalledMs: number, isLast: boolean): boolean {
    const { member, recent } = this.#context;
    const waiting = recent.stampOf((progress.archivedIndex ?? 0) + 1);
    if (isLast) return waiting !== undefined && progress.archivedIndex !== undefined;

    // A member that lacks pending entries would leave a gap in the archive, so it waits longer, to let any member that
    // has them take over first.
    const hasPeers = member.membership.voters.length !== 1;
    const wouldLeaveGap = progress.archivedIndex !== undefined && recent.hasSkippedAfter(progress.archivedIndex);
    if (hasPeers && wouldLeaveGap) return stalledMs >= 4 * this.#takeOverMs;

    // After an outage, defer to a member that has not restarted: it has more accurate times for the pending entries.
    const defers = this.#hadOutage && waiting?.isLate === true && progress.tail !== undefined && hasPeers;
    if (defers) return stalledMs >= 2 * this.#takeOverMs;
    return member.leader.isSelf || stalledMs >= this.#takeOverMs;
  }

  async #takeOver(state: Standby): Promise<void> {
    const { member, recent } = this.#context;
    const { target } = state;
    const leaderId = member.leader.id;

    const uploader = new Uploader(this.#context, target, this.keyId ?? "");
    // If this member has applied every entry from index 1, the timeline can start from the empty store. Older entries
    // come from the log.
    const obstacle = await uploader.begin(recent.hasSeenAll ? this.#emptyAtMs : undefined);
    if (!target.isCurrent()) this.#choose(undefined);
    else if (obstacle?.reason === "divergence") this.#leaveDiverged(target, obstacle.detail);
    else if (obstacle !== undefined) state.keyProblem = obstacle.detail;
    else {
      member.ports.log.info("this member uploads the backup", { timeline: target.record.timeline });
      this.#enter({ name: "uploading", target, uploader, leaderId });
    }
  }

  #noteProgress(): void {
    if (this.#state.name === "choosing") return;
    const { target } = this.#state;
    const { tail, restorable, isKnown } = target.progress;
    if (isKnown) this.lag.restorable(restorable?.index ?? 0);
    if (this.lag.ms === 0) this.#hadOutage = false;
    if (target.heartbeats.newest?.incarnation === target.ownIncarnation)
      target.ownPoint = restorable ?? target.ownPoint;
    if (tail !== undefined) this.#context.recent.dropBefore(tail.index);
  }
}
