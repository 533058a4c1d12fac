/**
 * Runs `decide` on the leader and carries out its actions through the ordinary membership and leadership operations. On
 * every member, it serves the health report.
 *
 * Invariants: only one action runs at a time. Each is decided from a health survey that began in the current term,
 * after the previous action ended.
 */

import { assert } from "../../lib/assert.ts";
import {
  type AutopilotSettings,
  type Member,
  type MemberCluster,
  recordAction,
  type Service,
} from "../../member/index.ts";
import type { PeerRequest, PeerResponse, Timer } from "../../ports/index.ts";
import { encodeExtension, type Setting } from "../../state/apply/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { PeerAuth } from "../joining/index.ts";
import { type Action, type ClusterHealth, decide, isStable, pendingSettings } from "./decide.ts";
import { type HealthReport, healthSection } from "./health-report.ts";
import { HealthSurvey } from "./health-survey.ts";
import { answerLeave, leavePath } from "./leave.ts";
import { defaultPriority, defaultSettings, isSameSettings } from "./settings.ts";
import { autopilotExtension } from "./stored-settings.ts";

/**
 * The delay before the next round: `active` while an action may become due, `idle` when `isIdle` is true, and `failed`
 * after a failed action.
 */
const pausesMs = { active: 1_000, idle: 5_000, failed: 3_000 };
/**
 * Time after which a request to leave expires unless it is repeated, so that a member never leaves after the requester
 * gave up.
 */
const leaveRequestMs = 5_000;
/**
 * Minimum time for which the target of a leadership transfer must stay leader. Otherwise the transfer counts as failed.
 */
const shortLeadershipMs = 60_000;

/** The service that promotes joined learners, removes leaving and dead members, and moves leadership. */
export class Autopilot implements Service {
  readonly #member: Member;
  readonly #cluster: MemberCluster;
  readonly #auth: PeerAuth | undefined;
  readonly #stored: Setting<AutopilotSettings>;
  /** The time of the last request to leave, by member ID. */
  readonly #leavingMs = new Map<bigint, number>();
  readonly #failedTransfers = new Map<bigint, number>();
  /**
   * The target and time of the last automatic leadership transfer. It is cleared when a different member becomes
   * leader.
   */
  #given: { readonly id: bigint; readonly atMs: number } | undefined;
  /** The health survey of the current term; undefined unless this member is the leader. */
  #survey: HealthSurvey | undefined;
  #surveyTerm = 0;
  #lastHealth: ClusterHealth | undefined;
  /** The timer of the next round; undefined while a round runs. */
  #pause: Timer | undefined;
  #servingSinceMs: number | undefined;
  #lastRefusal: string | undefined;

  /** `auth` authenticates `etcd leave` requests on the peer port. If it is undefined, those requests are not served. */
  constructor(member: Member, cluster: MemberCluster, auth: PeerAuth | undefined) {
    this.#auth = auth;
    this.#member = member;
    this.#cluster = cluster;
    this.#stored = member.state.extensions.stateOf(autopilotExtension);
    member.report.provide(healthSection, () => this.#report());
    member.events.leaderChanged.subscribe(() => this.#leaderChanged());
    member.events.membersChanged.subscribe(() => this.#wake());
  }

  /** The replicated settings, as this member has applied them. */
  get settings(): AutopilotSettings {
    return this.#stored.value ?? defaultSettings;
  }

  async ready(): Promise<void> {
    this.#servingSinceMs ??= this.#member.ports.clock.nowMs();
  }

  stop(): void {
    this.#survey?.stop();
    this.#pause?.cancel();
    this.#survey = this.#pause = this.#lastHealth = undefined;
    this.#leavingMs.clear();
  }

  servePeer({ method, path, body }: PeerRequest): Promise<PeerResponse> | undefined {
    if (method === "POST" && path === leavePath && this.#auth !== undefined)
      return answerLeave({ member: this.#member, auth: this.#auth, askToLeave: (ids) => this.askToLeave(ids) }, body);
    return undefined;
  }

  /**
   * Asks this leader to remove members once that is safe. The caller must authorize the request, and repeat it until
   * they are gone.
   */
  askToLeave(ids: readonly bigint[]): void {
    const isNew = ids.some((id) => !this.#leavingMs.has(id));
    for (const id of ids) this.#leavingMs.set(id, this.#member.ports.clock.nowMs());
    if (isNew) this.#wake();
  }

  #report(): HealthReport {
    const { memberId, leaderId, serving, appliedIndex, options, ports } = this.#member;
    const moved = this.#cluster.leadership.lastRequested;
    const ageOf = (atMs: number | undefined) => (atMs === undefined ? undefined : ports.clock.nowMs() - atMs);
    return {
      id: formatId(memberId),
      leader: formatId(serving ? leaderId : 0n),
      appliedIndex,
      servingMs: ageOf(this.#servingSinceMs),
      priority: options.leaderPriority ?? defaultPriority,
      wantsPromotion: options.wantsPromotion === true,
      flags: options.autopilot ?? defaultSettings,
      fsyncMs: this.#cluster.fsyncMs(),
      movedTo: moved && formatId(moved.target),
      movedAgoMs: ageOf(moved?.atMs),
    };
  }

  #leaderChanged(): void {
    const { leaderId, isLeader, term, lifetime, ports } = this.#member;
    const given = this.#given;
    if (given !== undefined && leaderId !== 0n && leaderId !== given.id) {
      this.#given = undefined;
      if (ports.clock.nowMs() - given.atMs < shortLeadershipMs) this.#countFailedTransfer(given.id);
      else this.#failedTransfers.delete(given.id);
    }
    if (isLeader && this.#survey !== undefined && term === this.#surveyTerm) return;
    this.stop();
    if (!isLeader || lifetime.isOver) return;
    this.#survey = new HealthSurvey(this.#member, this.#cluster);
    this.#surveyTerm = term;
    // Survey at once: only the previous leader knows whether an operator chose this leader, and it may be about to
    // stop.
    this.#runAfter(0);
  }

  #wake(): void {
    if (this.#pause !== undefined) this.#runAfter(0);
  }

  #runAfter(pauseMs: number): void {
    const survey = this.#survey;
    assert(survey !== undefined, "rounds run only on the leader");
    this.#pause?.cancel();
    this.#pause = this.#member.ports.clock.setTimer(pauseMs, () => {
      this.#pause = undefined;
      this.#round(survey).then(
        (nextMs) => this.#survey === survey && this.#runAfter(nextMs),
        this.#member.events.failed.emit,
      );
    });
  }

  /**
   * Runs one round: collects the members' health and takes at most one action. Resolves with the delay in ms before the
   * next round.
   */
  async #round(survey: HealthSurvey): Promise<number> {
    const { membership, memberId, lifetime, ports } = this.#member;
    const isCurrent = await survey.collect();
    if (this.#survey !== survey || lifetime.isOver || membership.member(memberId) === undefined) return pausesMs.idle;
    const health = this.#healthOf(survey);
    this.#lastHealth = health;

    // Take no action during a leadership transfer that an operator or a shutdown has started. During a pause of writes,
    // a voter that seems dead may only be waiting for the operator's decision.
    const mayAct = isCurrent && this.#member.raftStatus().transferee === 0n && this.#member.writePause === undefined;
    const action = mayAct ? decide(health) : undefined;
    if (action === undefined) return isIdle(health) ? pausesMs.idle : pausesMs.active;
    assert(this.#pause === undefined, "no other round is scheduled during an action");
    const { type, reason } = action;
    // Log the start too, because this member may exit before the outcome is recorded below.
    ports.log.info("starting an automatic action", { action: type, reason });
    const error = await this.#carryOut(action, survey);
    recordAction(this.#member, { action: type, memberId: "id" in action ? action.id : undefined, reason, error });
    return error === undefined ? 0 : pausesMs.failed;
  }

  #healthOf(survey: HealthSurvey): ClusterHealth {
    const { memberId, membership, ports } = this.#member;
    for (const [id, atMs] of this.#leavingMs)
      if (ports.clock.nowMs() - atMs > leaveRequestMs) this.#leavingMs.delete(id);
    for (const id of this.#failedTransfers.keys()) if (membership.isRemoved(id)) this.#failedTransfers.delete(id);
    const members = survey.observe(this.#report()).map((observed) => ({
      ...observed,
      isGo: this.#cluster.network.releaseOf(observed.id)?.isOurs === false,
      isLeaving: this.#leavingMs.has(observed.id),
      failedTransfers: this.#failedTransfers.get(observed.id) ?? 0,
    }));
    const refusal = this.#member.refusalOfExtension(this.#stored.kind)?.message;
    const { settings } = this;
    const { isLeaderPinned } = survey;
    const health = {
      leaderId: memberId,
      members,
      settings,
      expectedVoters: this.#member.options.expectedVoters,
      canStoreSettings: refusal === undefined,
      isLeaderPinned,
    };
    const obstacle = pendingSettings(health) === undefined ? undefined : refusal;
    if (obstacle !== undefined && obstacle !== this.#lastRefusal)
      ports.log.warn(
        "--target-voters, --dead-member-timeout and --slow-disk-timeout are off until all members support them",
        {
          error: obstacle,
        },
      );
    this.#lastRefusal = obstacle;
    return health;
  }

  async #carryOut(action: Action, survey: HealthSurvey): Promise<Error | undefined> {
    const { changes, leadership } = this.#cluster;
    if (action.type === "store-settings") {
      const request = encodeExtension(this.#stored.kind, this.#stored.codec.encode(action.settings));
      return new Promise((resolve) => this.#member.proposeWhileLeading("extension", request, resolve));
    }
    if (action.type !== "transfer-leadership") {
      const cause = action.type === "remove" ? action.cause : undefined;
      const outcome = await changes[action.type](action.id, { isAutomatic: true, cause });
      return outcome instanceof Error ? outcome : undefined;
    }
    const error = await leadership.moveTo(action.id, { isAutomatic: true });
    if (error === undefined) this.#given = { id: action.id, atMs: this.#member.ports.clock.nowMs() };
    else this.#countFailedTransfer(action.id);
    survey.distrust(action.id);
    return error;
  }

  #countFailedTransfer(id: bigint): void {
    this.#failedTransfers.set(id, (this.#failedTransfers.get(id) ?? 0) + 1);
  }

  /**
   * Returns a member's priority as the next leader. Until the member is stable it is at most the default, in case it
   * keeps crashing.
   */
  rankSuccessor(id: bigint): number {
    const member = this.#lastHealth?.members.find((one) => one.id === id);
    if (member === undefined) return defaultPriority;
    return isStable(member) ? member.priority : Math.min(member.priority, defaultPriority);
  }
}

/** Returns true if the stored settings and all priorities are the defaults, and no member is a learner or leaving. */
function isIdle({ members, settings }: ClusterHealth): boolean {
  return (
    isSameSettings(settings, defaultSettings) &&
    members.every(({ isLearner, isLeaving, priority }) => !isLearner && !isLeaving && priority === defaultPriority)
  );
}
