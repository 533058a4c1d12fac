/** The uploader's look at the whole archive: it writes production records, and reports if its timeline has none. */
import { hasMoved } from "../../state/membership/index.ts";
import {
  currentTimelines,
  findTimelines,
  type Heartbeat,
  hostOf,
  type Line,
  nextRecord,
  openQuestions,
  overdueMsOf,
  type Place,
  problemOf,
  type StandingProblem,
  sendNotice,
  summarizeFolders,
  type TimelineOverview,
  writeRecord,
} from "./archive/index.ts";
import { type BackupContext, caughtUp } from "./backup-context.ts";
import type { Target } from "./target.ts";
import { mandateOf } from "./timeline-record.ts";

/** The maximum numbers of backup intervals between two comparisons, without and with a problem. */
const routineIntervals = 1_800;
const doubtIntervals = 120;
/** Backup intervals between searches for a new timeline or record, whose notice may have been lost. */
const searchIntervals = 90;
/** The number of backup intervals within which a running cluster responds to a notice. */
const responseIntervals = 5;

/** Compares one timeline with the others, at growing intervals. */
export class StandingCheck {
  problem: StandingProblem | undefined = { text: "the timeline has not been compared with the others yet" };
  /** The number of the last record that has named the timeline; 0 if there was none. */
  heldNumber: number;
  readonly #context: BackupContext;
  readonly #target: Target;
  #pause = 1;
  #dueMs = 0;
  #comparedUrls = "";
  #folders = { summary: "", dueMs: 0 };
  /** The heartbeat of each other default, since when it is the newest, and whether it has followed another. */
  #watched = new Map<string, { readonly beat: number; readonly sinceMs: number; readonly hasRun: boolean }>();

  constructor(context: BackupContext, target: Target) {
    this.#context = context;
    this.#target = target;
    this.heldNumber = target.heartbeats.newest?.heldNumber ?? 0;
  }

  /** Where the cluster runs. A copy's member list may still have the URLs of its original, so this member's are set. */
  get place(): Place {
    const { member, options } = this.#context;
    const peers = member.membership.members.filter(({ id }) => id !== member.memberId);
    const peerUrls = [...member.options.advertisePeerUrls, ...peers.flatMap((peer) => peer.peerUrls)].sort();
    return { peerUrls, host: hostOf(options.uploader) };
  }

  /** Whether this member runs at other URLs than its member list has. */
  get hasMoved(): boolean {
    const { membership, memberId, options } = this.#context.member;
    return hasMoved(membership.member(memberId)?.peerUrls ?? [], options.advertisePeerUrls);
  }

  /** Makes the next step compare the timelines. */
  refresh(): void {
    this.#pause = 1;
    this.#dueMs = 0;
  }

  /** Compares the timelines if that is due. Resolves with false if the timeline's heartbeats have disappeared. */
  async step(): Promise<boolean> {
    const { member, options } = this.#context;
    const { clock } = member.ports;
    if (clock.nowMs() >= this.#folders.dueMs) {
      const summary = await summarizeFolders(this.#target.progress.timeline);
      if (summary !== this.#folders.summary) this.refresh();
      this.#folders = { summary, dueMs: clock.nowMs() + searchIntervals * options.intervalMs };
    }

    if (`${this.place.peerUrls}` !== this.#comparedUrls) this.refresh();
    return clock.nowMs() < this.#dueMs || (await this.compare());
  }

  /** Compares the timelines, and writes a record if the cluster is entitled to one. Resolves as `step` does. */
  async compare(isRepeated = false): Promise<boolean> {
    const { member, options } = this.#context;
    const { clock, log } = member.ports;
    const { place } = this;

    const all = await this.#read();
    const own = all.find(({ path }) => path === this.#target.record.timeline);
    if (own?.heartbeat === undefined) return false;

    const holders = currentTimelines(all).filter((one) => one !== own);
    const { hasMoved } = this;
    const mandate = mandateOf(this.#target.record, { index: member.store.appliedIndex, hasMoved });
    const claimant = { ...own, place, heldNumber: this.heldNumber };
    const next = nextRecord({ own: claimant, all, mandate, hasMoved, isSilent: (one) => this.#silentInMs(one) <= 0 });
    if (typeof next === "object") {
      // A member that is cut off from its cluster must not decide for it.
      await caughtUp(member);
      if (!this.#target.isCurrent()) return true;

      await writeRecord(options.store, { ...next, revision: member.store.currentRevision }, all);
      log.info("recorded this timeline as production's", { timeline: own.path, origin: next.origin });
      this.heldNumber = next.number;
      this.refresh();
      return isRepeated || (await this.compare(true));
    }

    const awaited = next === "pending" ? holders.find(({ path }) => !this.#watched.get(path)?.hasRun) : undefined;
    const problem = awaited
      ? { text: `checking that no other cluster still writes timeline ${awaited.path}; ask again soon` }
      : problemOf(own, all);
    if (problem !== undefined && awaited === undefined && problem.text !== this.problem?.text)
      log.warn("the backup is not the archive's default", { problem: problem.text });

    const pauseMax = problem === undefined ? routineIntervals : doubtIntervals;
    this.#pause = all.length === 1 ? pauseMax : Math.min(2 * this.#pause, pauseMax);
    const waitsMs = next === "pending" ? holders.map((one) => this.#silentInMs(one)).filter((ms) => ms > 0) : [];
    this.#dueMs = clock.nowMs() + Math.min(this.#pause * options.intervalMs, ...waitsMs);
    this.#comparedUrls = `${place.peerUrls}`;
    this.heldNumber = own.record?.number ?? this.heldNumber;
    this.problem = problem;

    // Production would learn only much later that these writes are an open question.
    for (const holder of holders) {
      const isUnaware = holder.heartbeat?.problem === "" && holder.heartbeat.notice === undefined;
      if (isUnaware && openQuestions(holder, all).includes(own)) await sendNotice(holder.timeline);
    }
    return true;
  }

  /** Returns how much longer a timeline must lack a heartbeat until its cluster counts as stopped. */
  #silentInMs(one: Line & { readonly heartbeat?: Heartbeat | undefined }): number {
    const { member, options } = this.#context;
    const { heartbeat } = one;
    const isUnanswered = heartbeat?.notice !== undefined;
    const responseMs = responseIntervals * Math.max(options.intervalMs, heartbeat?.intervalMs ?? 0);

    const silenceMs = Math.min(overdueMsOf(heartbeat), isUnanswered ? responseMs : Number.POSITIVE_INFINITY);
    return (this.#watched.get(one.path)?.sinceMs ?? 0) + silenceMs - member.ports.clock.nowMs();
  }

  /**
   * Lists the timelines, and notes their heartbeats. A failure may silence other clusters too, so it ends the watch.
   */
  async #read(): Promise<TimelineOverview[]> {
    const { member, options } = this.#context;
    const watched = this.#watched;
    this.#watched = new Map();

    const all = await findTimelines(options.store);
    for (const { path, heartbeat } of all) {
      const before = watched.get(path);
      const now = { beat: heartbeat?.beat ?? 0, sinceMs: member.ports.clock.nowMs(), hasRun: before !== undefined };
      this.#watched.set(path, before?.beat === now.beat ? before : now);
    }
    return all;
  }
}
