/**
 * Handles membership change requests: validates them against local state, proposes them, and returns the resulting
 * member list. The checks protect the quorum (`--strict-reconfig-check`) and can only reject a request. Every member
 * validates the change again, deterministically, when it applies it.
 */
import { decodeText, type EtcdError, type EtcdErrorCode, errorCodeOfText, etcdError } from "@etcd-ts/proto";
import { type ConfChange, ConfChangeType, noBytes, type Status } from "@etcd-ts/raft";
import { waitMs } from "../../lib/wait.ts";
import type { Clock, Logger, PeerNetwork, PeerResponse } from "../../ports/index.ts";
import {
  canAddVoter,
  canConnectTo,
  canPromote,
  canRemoveVoter,
  computeMemberId,
  decodeMembers,
  encodeConfigChangeContext,
  encodeLearnerAddition,
  encodeMember,
  encodeRemovalCause,
  formatId,
  type Membership,
  parseUrls,
  type ReadonlyMember,
  type RemovalCause,
} from "../../state/membership/index.ts";
import type { MemberCounters } from "../member-metrics.ts";

/** Minimum time for which a peer must have been connected to count as healthy. */
const healthIntervalMs = 5_000;
/** A learner is in sync when its match index reaches this fraction of the leader's. */
const readyShare = 0.9;
const promoteRetryMs = 100;

/** The member list after a change, or the error that prevented it. */
export type ChangeOutcome = readonly ReadonlyMember[] | Error;

/** A membership change to propose. It is neither proposed nor retried once `check` returns an error. */
export type ProposedChange = Omit<ConfChange, "id"> & { readonly check?: (() => Error | undefined) | undefined };

/** Options of a removal or a promotion. */
export interface ChangeOptions {
  /**
   * Whether the leader itself decided on the change. Such a change fails instead of being retried under another leader
   * or membership.
   */
  readonly isAutomatic?: boolean;
  /** The cause to record for a removal. Default: `automatic` if `isAutomatic` is set, and otherwise `operator`. */
  readonly cause?: RemovalCause | undefined;
}

/** Dependencies of `MembershipChanges`: the membership, peer connection state, and a way to propose a change. */
export interface MembershipChangesParts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "member" | "members" | "voters">;
  readonly network: Pick<PeerNetwork, "activeSinceMs" | "request">;
  readonly clock: Clock;
  readonly log: Logger;
  readonly counters: Pick<MemberCounters, "learnerPromoteSuccesses" | "learnerPromoteFailures">;
  readonly strict: boolean;
  readonly maxLearners: number;
  readonly keepsLastVoter: boolean;
  readonly timeoutMs: number;
  status(): Status;
  leaderId(): bigint;
  /** Moves leadership away from a member that is about to be removed. Resolves even if the transfer fails. */
  releaseLeadership(id: bigint): Promise<void>;
  /** Proposes the change and waits until it is applied or fails. */
  configure(change: ProposedChange): Promise<ChangeOutcome>;
}

/** Adds, removes, updates and promotes members, after checks that protect the quorum. */
export class MembershipChanges {
  readonly #parts: MembershipChangesParts;

  constructor(parts: MembershipChangesParts) {
    this.#parts = parts;
  }

  /** Adds a member that has not been started yet. */
  async add(request: {
    readonly peerUrls: readonly string[];
    readonly isLearner: boolean;
  }): Promise<{ readonly member: ReadonlyMember; readonly members: readonly ReadonlyMember[] } | Error> {
    const urls = parseUrls(request.peerUrls);
    if (!urls.ok || !urls.value.every(canConnectTo)) return etcdError("memberBadUrls");

    const peerUrls = urls.value.map((url) => url.text);
    const { clock } = this.#parts;
    const id = computeMemberId(peerUrls, { token: "", unixSeconds: clock.wallMs() / 1000 });
    const member = { id, name: "", peerUrls, clientUrls: [], isLearner: request.isLearner };
    const refusal = this.#mayAdd(member);
    if (refusal !== undefined) return this.#refuse("rejecting member add request", refusal);

    const members = await this.#parts.configure(this.#addition(member));
    return members instanceof Error ? members : { member, members };
  }

  /**
   * Adds a learner under the member ID that the learner chose itself, as an automatic change of this leader. A learner
   * does not affect the quorum.
   */
  addLearner(member: ReadonlyMember): Promise<ChangeOutcome> {
    return this.#parts.configure({ ...this.#addition(member), check: this.#guard({ isAutomatic: true }) });
  }

  #addition(member: ReadonlyMember): ProposedChange {
    if (!member.isLearner) return { type: ConfChangeType.addNode, nodeId: member.id, context: encodeMember(member) };

    const context = encodeLearnerAddition(member, this.#parts.maxLearners);
    return { type: ConfChangeType.addLearnerNode, nodeId: member.id, context };
  }

  /** Removes a member from the cluster permanently. */
  async remove(id: bigint, options: ChangeOptions = {}): Promise<ChangeOutcome> {
    // The leader drops the removal of the last voter. This member notices why when it proposes the change again.
    const { membership, keepsLastVoter } = this.#parts;
    const isLast = () => membership.voters.every((voter) => voter.id === id);
    const checkVoters = () => (keepsLastVoter && isLast() ? etcdError("lastVoter") : undefined);
    const check = this.#guard(options) ?? checkVoters;
    const refusal = this.#mayRemove(id) ?? checkVoters();
    if (refusal !== undefined) return this.#refuse("rejecting member remove request", refusal);

    await this.#parts.releaseLeadership(id);
    const context = encodeRemovalCause(options.cause ?? (options.isAutomatic ? "automatic" : "operator"));
    return this.#parts.configure({ type: ConfChangeType.removeNode, nodeId: id, context, check });
  }

  /** Updates the peer URLs of a member. */
  async update(id: bigint, peerUrls: readonly string[]): Promise<ChangeOutcome> {
    const urls = parseUrls(peerUrls);
    if (!urls.ok || !urls.value.every(canConnectTo)) return etcdError("memberBadUrls");
    // Store the URLs as they were validated, without surrounding whitespace.
    const member = { id, name: "", peerUrls: peerUrls.map((url) => url.trim()), clientUrls: [], isLearner: false };
    return this.#parts.configure({ type: ConfChangeType.updateNode, nodeId: id, context: encodeMember(member) });
  }

  /**
   * Promotes a learner to a voter. Only the leader knows whether the learner is in sync, so other members forward the
   * request.
   */
  async promote(id: bigint, options: ChangeOptions = {}): Promise<ChangeOutcome> {
    if (options.isAutomatic === true) return this.promoteHere(id, options);

    const { clock, timeoutMs } = this.#parts;
    const deadlineMs = clock.nowMs() + timeoutMs;
    while (clock.nowMs() < deadlineMs) {
      const outcome = await this.promoteHere(id);
      if (!isNotLeader(outcome)) return outcome;
      const forwarded = await this.#forwardPromotion(id);
      if (forwarded !== undefined) return forwarded;
      await waitMs(clock, promoteRetryMs);
    }

    return etcdError(this.#parts.leaderId() === 0n ? "noLeader" : "timeout");
  }

  /** Promotes a learner if this member is the leader; otherwise fails with `notLeader`. */
  async promoteHere(id: bigint, options: ChangeOptions = {}): Promise<ChangeOutcome> {
    const outcome = await this.#promoteHere(id, options);
    const { learnerPromoteSuccesses, learnerPromoteFailures } = this.#parts.counters;
    if (!(outcome instanceof Error)) learnerPromoteSuccesses.inc();
    else if (!isNotLeader(outcome)) learnerPromoteFailures(outcome.message).inc();
    return outcome;
  }

  async #promoteHere(id: bigint, options: ChangeOptions): Promise<ChangeOutcome> {
    const refusal = this.#mayPromote(id);
    if (refusal !== undefined)
      return refusal.code === "notLeader" ? refusal : this.#refuse("rejecting promote learner", refusal);

    const member = { id, name: "", peerUrls: [], clientUrls: [], isLearner: false };
    const context = encodeConfigChangeContext({ member, isPromote: true });
    return this.#parts.configure({ type: ConfChangeType.addNode, nodeId: id, context, check: this.#guard(options) });
  }

  /**
   * For an automatic change, returns a check that this member is still the leader, with the same term and membership as
   * now.
   */
  #guard({ isAutomatic }: ChangeOptions): ProposedChange["check"] {
    if (isAutomatic !== true) return undefined;
    const { membership, memberId, status, leaderId } = this.#parts;
    const { members } = membership;
    const { term } = status();
    return () => {
      if (leaderId() === memberId && status().term === term && membership.members === members) return undefined;
      return new Error("the leader or the membership changed before the change was committed");
    };
  }

  async #forwardPromotion(id: bigint): Promise<ChangeOutcome | undefined> {
    const { network, leaderId } = this.#parts;
    try {
      const request = { method: "POST", path: `/members/promote/${id}`, body: noBytes } as const;
      return promotionOutcome(await network.request(leaderId(), request));
    } catch {
      // There is no leader, or it is unreachable. The caller retries.
      return undefined;
    }
  }

  #mayAdd(member: ReadonlyMember): EtcdError | undefined {
    const { strict, membership } = this.#parts;
    if (!strict) return undefined;
    if (!member.isLearner && !canAddVoter(membership.members)) return etcdError("memberNotEnoughStarted");

    const voters = membership.voters.length;
    // A single-voter cluster may always grow; it has no peers whose health could be checked.
    if (voters === 1 || this.#connectedCount() >= quorum(voters + 1)) return undefined;
    return etcdError("unhealthy");
  }

  #mayRemove(id: bigint): EtcdError | undefined {
    const { strict, membership, network, memberId } = this.#parts;
    if (!strict || membership.member(id)?.isLearner === true) return undefined;
    if (!canRemoveVoter(membership.members, id)) return etcdError("memberNotEnoughStarted");

    // A member that is down is not part of the active quorum, so removing it is safe.
    if (id !== memberId && network.activeSinceMs(id) === undefined) return undefined;
    return this.#connectedCount() - 1 < quorum(membership.voters.length - 1) ? etcdError("unhealthy") : undefined;
  }

  #mayPromote(id: bigint): EtcdError | undefined {
    const { strict, membership, memberId, status } = this.#parts;
    const { progress } = status();
    const leader = progress.get(memberId);
    if (leader === undefined) return etcdError("notLeader");

    const learner = progress.get(id);
    if (learner === undefined) return etcdError("memberNotFound");
    if (learner.match < leader.match * readyShare) return etcdError("learnerNotReady");
    return strict && !canPromote(membership.members) ? etcdError("memberNotEnoughStarted") : undefined;
  }

  /** Returns the number of voters, including this member, that have been connected for at least `healthIntervalMs`. */
  #connectedCount(): number {
    return this.#parts.membership.voters.length - this.#unconnected().length;
  }

  /**
   * Returns the IDs of the other voters that are not connected, or have been connected for at most `healthIntervalMs`.
   */
  #unconnected(): bigint[] {
    const { membership, memberId, network, clock } = this.#parts;
    const sinceMs = clock.nowMs() - healthIntervalMs;
    const isConnected = (id: bigint) => id === memberId || (network.activeSinceMs(id) ?? Infinity) < sinceMs;
    return membership.voters.map(({ id }) => id).filter((id) => !isConnected(id));
  }

  /** Logs a rejected request with the unhealthy voters and their connection ages, and returns the error. */
  #refuse(what: string, error: EtcdError): EtcdError {
    const { log, memberId, network, clock } = this.#parts;
    const connectedMs = (id: bigint) => {
      const sinceMs = network.activeSinceMs(id);
      return sinceMs === undefined ? "not connected" : `connected for ${Math.round(clock.nowMs() - sinceMs)} ms`;
    };

    const inTheWay = this.#unconnected().map((id) => `${formatId(id)}: ${connectedMs(id)}`);
    log.warn(what, { "local-member-id": formatId(memberId), error: error.text, "members-not-healthy": inTheWay });
    return error;
  }
}

function quorum(count: number): number {
  return Math.floor(count / 2) + 1;
}

function isNotLeader(outcome: ChangeOutcome): boolean {
  return outcome instanceof Error && "code" in outcome && outcome.code === "notLeader";
}

const promotionErrors: Readonly<Record<string, EtcdErrorCode>> = {
  "membership: ID not found": "memberNotFound",
  "membership: can only promote a learner member": "memberNotLearner",
};

/** Decodes the leader's response to a forwarded promotion. Returns undefined if the request should be retried. */
function promotionOutcome({ status, body }: PeerResponse): ChangeOutcome | undefined {
  const text = decodeText(body).trim();
  if (status === 200) {
    const members = decodeMembers(text);
    return members.ok ? members.value : undefined;
  }

  const code = promotionErrors[text] ?? errorCodeOfText(text);
  return code === undefined || code === "notLeader" ? undefined : etcdError(code);
}
