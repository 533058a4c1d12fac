/**
 * Uses the primary's heartbeats to decide when the archive must be listed again, up to what time the replica's data is
 * complete, and whether the followed timeline is still the primary's.
 */
import type { replicapb } from "@etcd-ts/proto";
import type { Clock } from "../../ports/index.ts";
import {
  ArchiveError,
  assessPoint,
  describeQuestion,
  type Heartbeat,
  HeartbeatWatcher,
  heartbeatPeriodMs,
  listTimelines,
  problemOf,
  quietIntervals,
  standingOf,
  type Timeline,
  type TimelineOverview,
  warningsAbout,
} from "../backup/archive/index.ts";

/** The maximum time by which a primary's timestamp may be ahead of the local clock. A later timestamp is ignored. */
export const clockSkewMsMax = 5_000;

/** Interval between full listings of a timeline's objects while its heartbeats are absent or overdue. */
const blindListMs = 30_000;
const lineageMsMax = 600_000;
/**
 * Maximum interval between comparisons of the archive's timelines while the replica follows one that is not the
 * default.
 */
const doubtMsMax = 60_000;

/** The result of comparing the timeline that the replica follows with the archive's other timelines. */
interface Verdict {
  readonly problem?: string | undefined;
  /** Whether the timeline may hold entries of another copy of the primary. */
  readonly isForked?: boolean;
  /** The timeline on which the same cluster continues after a change of the encryption key. */
  readonly successor?: TimelineOverview | undefined;
}

/** Watches the primary's timeline in the archive for new data and for its end. It runs on the replica's leader. */
export class PrimaryWatch {
  readonly timeline: Timeline;
  readonly #clock: Clock;
  /**
   * Whether the operator chose the timeline explicitly, in which case it need not be the archive's default timeline.
   */
  readonly #isChosen: boolean;
  readonly #heartbeats: HeartbeatWatcher;
  #verdict: Verdict = {};
  #comparison = { dueMs: 0, pauseMs: 500 };
  #wroteMs: number;
  #listedMs = Number.NEGATIVE_INFINITY;
  #needsListing = true;
  /** The replica's index at the last comparison that found no doubt. */
  #assessedIndex = 0;

  constructor(timeline: Timeline, { clock, isChosen }: { clock: Clock; isChosen: boolean }) {
    this.timeline = timeline;
    this.#clock = clock;
    this.#isChosen = isChosen;
    this.#heartbeats = new HeartbeatWatcher(timeline, clock);
    this.#wroteMs = clock.nowMs();
  }

  /** The primary's upload interval, or a default of 1 s until a heartbeat has been read. */
  get intervalMs(): number {
    return this.#heartbeats.intervalMs;
  }

  /** The newest heartbeat that has been read. */
  get heartbeat(): Heartbeat | undefined {
    return this.#heartbeats.newest;
  }

  /** Makes the next poll compare the timelines and request a full listing. */
  refresh(): void {
    this.#needsListing = true;
    this.#comparison = { dueMs: 0, pauseMs: this.intervalMs / 2 };
  }

  /** Records that the primary has uploaded a segment. More segments may then follow without a heartbeat. */
  wrote(): void {
    this.#wroteMs = this.#clock.nowMs();
  }

  /**
   * Reads new heartbeats, and returns which of the archive's objects must be listed again. Throws if the timeline must
   * not be followed any further.
   */
  async poll(): Promise<"none" | "segments" | "all"> {
    const before = this.#heartbeats.newest;
    const news = await this.#heartbeats.poll();
    const nowMs = this.#clock.nowMs();
    if (news.some(({ activity }) => activity === "writing")) this.wrote();
    if (news.some((one) => one.notice !== undefined || one.problem !== before?.problem)) this.refresh();

    const isBlind = this.#heartbeats.newest === undefined || this.#heartbeats.isOverdue;
    this.#needsListing ||= news.length > 0 || (isBlind && nowMs - this.#listedMs >= blindListMs);
    if (nowMs >= this.#comparison.dueMs) await this.#compare();
    if (this.#verdict.isForked === true) throw new ArchiveError(this.#verdict.problem);

    const isActive = nowMs - this.#wroteMs <= (quietIntervals + 3) * this.intervalMs;
    if (this.#needsListing) return "all";

    // Without heartbeats, always list the segments, because a primary of a release before 1.0 writes no heartbeats.
    return isActive || this.#heartbeats.newest === undefined ? "segments" : "none";
  }

  /** Records that the archive listing requested by `poll` has reached the end of the timeline. */
  listed(): void {
    if (this.#needsListing) this.#listedMs = this.#clock.nowMs();
    this.#needsListing = false;
  }

  /** Returns an error if the primary has archived entries after `index`. */
  shortfall(index: number): Error | undefined {
    const archived = this.#heartbeats.newest?.complete.index ?? 0;
    if (archived <= index) return undefined;
    return new ArchiveError(`entries ${index + 1} to ${archived} are missing from timeline ${this.timeline.path}`);
  }

  /**
   * Returns an error if the replica's last entry may come from the other side of a split. It compares only if a full
   * listing is due, or the replica has just reached the newest heartbeat's entry.
   */
  async doubtAbout(position: replicapb.ReplicaPosition | undefined): Promise<Error | undefined> {
    const { index = 0, fingerprint } = position ?? {};
    const heartbeatIndex = this.heartbeat?.applied.index ?? 0;
    this.#needsListing ||= this.#assessedIndex < heartbeatIndex && heartbeatIndex <= index;
    if (!this.#needsListing) return undefined;

    const doubt = await assessPoint(this, { base: { owner: `the replica's entry ${index}`, index, fingerprint } });
    if (doubt !== undefined) return new ArchiveError(`${doubt.reason}; waiting for the primary's next checkpoint`);

    this.#assessedIndex = index;
    return undefined;
  }

  /** Lists the archive, and returns the warnings about the replica's state at `position`. */
  async warnings(position: replicapb.ReplicaPosition): Promise<string[]> {
    const all = await listTimelines(this.timeline.store);
    const chosen = all.find(({ timeline }) => timeline.path === this.timeline.path);
    return chosen === undefined ? [] : await warningsAbout({ chosen, all }, position);
  }

  /**
   * Returns the timeline that continues the current one after a change of the encryption key, once the new timeline has
   * a checkpoint and the current one has certainly ended. Otherwise returns undefined.
   */
  successor(): TimelineOverview | undefined {
    const { successor } = this.#verdict;
    return successor !== undefined && successor.checkpoints.length > 0 ? successor : undefined;
  }

  /**
   * Returns the `ReplicaCheck` for a replica that has the entries up to `index`. Throws if the timeline is not the
   * primary's.
   */
  check(index: number): replicapb.ReplicaCheck {
    if (this.#verdict.problem !== undefined) throw new ArchiveError(this.#verdict.problem);

    const { newest, isOverdue } = this.#heartbeats;
    const { complete = { index: 0, timeMs: 0 }, activity = "running" } = newest ?? {};
    const aheadMs = complete.timeMs - this.#clock.wallMs();
    const periodMs = heartbeatPeriodMs(this.intervalMs);
    const isRecent =
      newest === undefined ? this.#clock.nowMs() - this.#wroteMs < periodMs : !isOverdue && -aheadMs < 2 * periodMs;
    return {
      problem: "",
      idleAtMs: complete.index <= index && aheadMs <= clockSkewMsMax ? complete.timeMs : 0,
      primaryMayRun: isRecent && activity !== "stopped",
    };
  }

  async #compare(): Promise<void> {
    const all = await listTimelines(this.timeline.store);
    const own = all.find(({ timeline }) => timeline.path === this.timeline.path);
    const problem = `timeline ${this.timeline.path} is no longer in ${this.timeline.store.url}`;
    this.#verdict = own === undefined ? { problem } : this.#verdictOn(own, all);

    const isDoubted = this.#verdict.problem !== undefined || own?.heartbeat === undefined;
    const pauseMs =
      all.length === 1 && !isDoubted
        ? lineageMsMax
        : Math.min(2 * this.#comparison.pauseMs, isDoubted ? doubtMsMax : lineageMsMax);
    this.#comparison = { dueMs: this.#clock.nowMs() + pauseMs, pauseMs };
  }

  #verdictOn(own: TimelineOverview, all: readonly TimelineOverview[]): Verdict {
    const standing = standingOf(own, all);
    const children = all.filter(({ parent }) => parent?.timeline === own.path);
    const fork = children.find(({ reason, settledIndex }) => reason === "fork" && settledIndex === undefined);
    const isForked = fork !== undefined;

    if (standing === "superseded") {
      const problem =
        `timeline ${own.path} has ended, because the primary continues on another one: ` +
        "to follow it, start the replica's members on empty data directories";
      const successor = children.find((one) => one.reason === "key change" && standingOf(one, all) === "default");
      return { problem, successor, isForked };
    }

    if (fork !== undefined) return { problem: `${describeQuestion(fork)}. Choose with snapshot set-default`, isForked };
    return standing === "default" || this.#isChosen ? {} : { problem: problemOf(own, all)?.text };
  }
}
