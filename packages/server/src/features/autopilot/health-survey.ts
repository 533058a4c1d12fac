/**
 * Collects the members' health during one term of this leader, and measures for how long each member has been in its
 * current state. A new term starts these durations from zero, so a change of leader can only delay an action.
 *
 * A Go member cannot report, so it is judged by its connection and its Raft progress alone.
 */
import { AlarmType } from "@etcd-ts/proto";
import type { Member, MemberCluster } from "../../member/index.ts";
import type { Timer } from "../../ports/index.ts";
import { formatId, type ReadonlyMember } from "../../state/membership/index.ts";
import { isMuchSlower, type MemberHealth } from "./decide.ts";
import { type HealthReport, requestHealthReport } from "./health-report.ts";
import { defaultPriority, periods } from "./settings.ts";
import { autopilotKind } from "./stored-settings.ts";

/** The part of a member's health that a survey measures. */
export type ObservedHealth = Omit<MemberHealth, "isLeaving" | "failedTransfers">;

interface Tracked {
  /** The response to the last request; undefined if it failed or is overdue. */
  report: HealthReport | undefined;
  isAsked: boolean;
  health: ObservedHealth | undefined;
}

/** Maximum lag in survey rounds: a member is caught up if it has applied the commit index of this many rounds ago. */
const lagRoundsMax = 2;
const reportTimeoutMsMin = 2_000;
/**
 * Maximum time that one round adds to the measured durations. A longer gap means that the leader stalled, not the other
 * members.
 */
const roundMsMax = 5_000;

/** Surveys the members in rounds: call `collect`, then `observe`. */
export class HealthSurvey {
  readonly #member: Member;
  readonly #cluster: MemberCluster;
  readonly #tracked = new Map<bigint, Tracked>();
  /** The commit index at the start of each of the last rounds, oldest first. */
  readonly #commits: number[] = [];
  readonly #timeoutMs: number;
  #observedMs: number;
  #pinnedUntilMs = Number.NEGATIVE_INFINITY;
  #deadline: Timer | undefined;

  constructor(member: Member, cluster: MemberCluster) {
    this.#member = member;
    this.#cluster = cluster;
    this.#timeoutMs = Math.max(reportTimeoutMsMin, 2 * member.options.electionMs);
    this.#observedMs = member.ports.clock.nowMs();
  }

  /** Whether any member has reported that an operator recently moved leadership to this one. */
  get isLeaderPinned(): boolean {
    return this.#member.ports.clock.nowMs() < this.#pinnedUntilMs;
  }

  /**
   * Requests the other members' health reports, and waits for those of members that are new or responded last time.
   * Resolves with false if one of the awaited reports timed out, because the others are then too old to act on.
   */
  async collect(): Promise<boolean> {
    const { membership, memberId, ports } = this.#member;
    this.#commits.push(this.#member.raftStatus().commit);
    if (this.#commits.length > lagRoundsMax + 1) this.#commits.shift();
    const awaited = new Map<Tracked, Promise<void>>();
    for (const { id } of membership.members) {
      const tracked = this.#trackedOf(id);
      if (id === memberId || tracked.isAsked || !this.#canReport(id)) continue;
      const asking = this.#ask(id, tracked);
      if (tracked.report !== undefined || tracked.health === undefined) awaited.set(tracked, asking);
    }
    const isInTime = await new Promise<boolean>((resolve) => {
      this.#deadline = ports.clock.setTimer(this.#timeoutMs, () => resolve(false));
      void Promise.all(awaited.values()).then(() => resolve(true));
    });
    this.stop();
    for (const tracked of awaited.keys()) if (tracked.isAsked) tracked.report = undefined;
    return isInTime;
  }

  /** Ends a round of the survey, and returns the health of every current member. `own` is this member's report. */
  observe(own: HealthReport): ObservedHealth[] {
    const { membership, memberId, ports } = this.#member;
    const elapsedMs = Math.min(ports.clock.nowMs() - this.#observedMs, roundMsMax);
    this.#observedMs = ports.clock.nowMs();
    this.#accept(this.#trackedOf(memberId), own);
    for (const id of this.#tracked.keys()) if (membership.member(id) === undefined) this.#tracked.delete(id);
    const matches = this.#cluster.heldIndexes();
    return membership.members.map((one) => {
      const health = this.#healthOf(one, { elapsedMs, match: matches.get(one.id) ?? 0, leaderFsyncMs: own.fsyncMs });
      this.#trackedOf(one.id).health = health;
      return health;
    });
  }

  /**
   * Resets the time for which a member counts as having been healthy. Called after each attempt to transfer leadership
   * to it.
   */
  distrust(id: bigint): void {
    const tracked = this.#trackedOf(id);
    tracked.health &&= { ...tracked.health, healthyMs: undefined };
  }

  /** Cancels the timer of the round in progress. */
  stop(): void {
    this.#deadline?.cancel();
  }

  #healthOf(
    { id, isLearner }: ReadonlyMember,
    round: { readonly elapsedMs: number; readonly match: number; readonly leaderFsyncMs: number | undefined },
  ): ObservedHealth {
    const { memberId, ports } = this.#member;
    const { report, health: before } = this.#trackedOf(id);
    const sinceMs = id === memberId ? Number.NEGATIVE_INFINITY : this.#cluster.network.activeSinceMs(id);
    const runningMs = report === undefined ? Number.POSITIVE_INFINITY : (report.servingMs ?? 0);
    // `connectedMs` is the upper bound of `healthyMs`, so that a restart between two rounds is not missed.
    const connectedMs = sinceMs === undefined ? 0 : Math.min(ports.clock.nowMs() - sinceMs, runningMs);
    const isHealthy = id === memberId || (sinceMs !== undefined && this.#isCaughtUp(id, round.match));
    const longer = (durationMs: number | undefined) => (durationMs === undefined ? 0 : durationMs + round.elapsedMs);
    return {
      id,
      isLearner,
      healthyMs: isHealthy ? Math.min(longer(before?.healthyMs), connectedMs) : undefined,
      connectedMs,
      unreachableMs: sinceMs === undefined && report === undefined ? longer(before?.unreachableMs) : 0,
      priority: report?.priority ?? before?.priority ?? defaultPriority,
      wantsPromotion: report?.wantsPromotion === true,
      flags: report?.flags,
      fsyncMs: report?.fsyncMs,
      fasterDiskMs: isMuchSlower([round.leaderFsyncMs, report?.fsyncMs]) ? longer(before?.fasterDiskMs) : 0,
    };
  }

  #isCaughtUp(id: bigint, match: number): boolean {
    const { memberId, alarms } = this.#member;
    const commit = this.#commits[0]!;
    if (match < Math.max(commit, 1) || alarms.get(AlarmType.CORRUPT).some((alarm) => alarm.memberId === id))
      return false;
    if (!this.#canReport(id)) return true;
    const { report } = this.#trackedOf(id);
    return report?.servingMs !== undefined && report.leader === formatId(memberId) && report.appliedIndex >= commit;
  }

  async #ask(id: bigint, tracked: Tracked): Promise<void> {
    const { clock } = this.#member.ports;
    const askedMs = clock.nowMs();
    tracked.isAsked = true;
    this.#accept(tracked, await requestHealthReport(this.#member, id));
    // Discard a late report. Otherwise the next round would wait for this member again, and no round would end in time.
    if (clock.nowMs() - askedMs >= this.#timeoutMs) tracked.report = undefined;
    tracked.isAsked = false;
  }

  #accept(tracked: Tracked, report: HealthReport | undefined): void {
    const { memberId, ports } = this.#member;
    tracked.report = report;
    if (report?.movedAgoMs === undefined || report.movedTo !== formatId(memberId)) return;
    this.#pinnedUntilMs = Math.max(this.#pinnedUntilMs, ports.clock.nowMs() - report.movedAgoMs + periods.moveLeaderMs);
  }

  #canReport(id: bigint): boolean {
    return this.#cluster.network.releaseOf(id)?.extensions?.includes(autopilotKind) === true;
  }

  #trackedOf(id: bigint): Tracked {
    const tracked = this.#tracked.get(id) ?? { report: undefined, isAsked: false, health: undefined };
    this.#tracked.set(id, tracked);
    return tracked;
  }
}
