/**
 * Keeps the members that a quorum recovery has left behind from serving beside the recovered cluster (ADR 0033), even if they cannot
 * reach that cluster. The fence in the witness record is their evidence.
 *
 * Invariant: a voter that has read a fence takes no part in elections, and stops if its cluster still uses that witness and could
 * serve, until an operator overrules the fence.
 */
import { decodeWitnessRecord, type Message, MessageType } from "@etcd-ts/raft";
import { catchUp, type Member, recordAction } from "../../member/index.ts";
import type { WitnessSetting } from "../../state/membership/index.ts";
import { fenceText } from "./fence-files.ts";
import { survivorName } from "./witness-fence.ts";
import type { WitnessMonitor } from "./witness-monitor.ts";
import { connectedVoters } from "./witness-peers.ts";
import { WitnessError } from "./witness-place.ts";

/** How long after its last quorum a member still counts as part of it. The members read the fence up to one check (10 s) apart. */
const quorumMemoryMs = 15_000;
const replaceRetryMs = 10_000;

const electionTypes: readonly MessageType[] = [
  MessageType.preVote,
  MessageType.preVoteResp,
  MessageType.vote,
  MessageType.voteResp,
];

/** The guard's access to the member's witness. */
export interface FenceGuardParts {
  /** Returns the monitor of the current witness, if there is one. */
  monitor(): WitnessMonitor | undefined;
  /** Sets the witness `next`, unless the witness `fencedId` has been changed meanwhile. */
  replace(fencedId: bigint, next: WitnessSetting): Promise<void>;
}

/**
 * Acts on the fence for one member. A member that could serve stops and waits for an operator. A minority keeps running, so that it
 * can follow the recovered cluster by itself when it meets it. A leader that has overruled the fence replaces the witness.
 */
export class FenceGuard {
  readonly #member: Member;
  readonly #parts: FenceGuardParts;
  /** The last time at which this member had a leader, or was connected to a majority. */
  #quorumMs = Number.NEGATIVE_INFINITY;
  /** When this member stops, unless it has a leader by then. */
  #stopsAtMs = Number.POSITIVE_INFINITY;
  #isCatchingUp = false;
  #overrulesAtMs = Number.NEGATIVE_INFINITY;
  /** The ID of the witness that replaces the fenced one. Every attempt uses it, so failures leave at most one folder behind. */
  #nextId: bigint | undefined;

  constructor(member: Member, parts: FenceGuardParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** Returns whether a peer's message may be passed to the Raft core. */
  admits({ type }: Message): boolean {
    return !electionTypes.includes(type) || this.#fence() === undefined;
  }

  /** Stops the member if the witness is fenced, and the member is part of a quorum or was a moment ago. */
  tick(): void {
    const member = this.#member;
    const monitor = this.#parts.monitor();
    if (monitor === undefined) return;

    const nowMs = member.ports.clock.nowMs();
    const hasLeader = member.leaderId !== 0n;
    if (hasLeader || 2 * (connectedVoters(member).length + 1) > member.membership.voters.length) this.#quorumMs = nowMs;

    const { fence } = monitor;
    if (fence?.isVoid === true && hasLeader && nowMs >= this.#overrulesAtMs) void this.#overrule(monitor);

    if (this.#fence() === undefined) this.#stopsAtMs = Number.POSITIVE_INFINITY;
    else if (member.isLeader) this.#stop();
    else if (hasLeader) void this.#stopOnceCaughtUp();
    else this.#stopWithMajority(nowMs);
  }

  /**
   * Prepares an operator's change of the witness. The cluster keeps watching the current one if it may be fenced already, or if a voter
   * may miss the change and fence it later. Rejects if that cannot be recorded.
   */
  async beforeChange(): Promise<void> {
    const member = this.#member;
    const monitor = this.#parts.monitor();
    if (monitor === undefined) return;

    const others = member.membership.voters.filter(({ id }) => id !== member.memberId);
    const isInDoubt =
      !monitor.isAccessible || monitor.fence !== undefined || connectedVoters(member).length < others.length;
    if (isInDoubt) await this.#recordAsOld(monitor);
  }

  /** Catches up before it stops a follower, because the leader may have overruled the fence and replaced the witness. */
  async #stopOnceCaughtUp(): Promise<void> {
    if (this.#isCatchingUp) return;

    this.#isCatchingUp = true;
    const failure = await catchUp(this.#member);
    this.#isCatchingUp = false;
    if (failure === undefined) this.#stop();
  }

  /** Without a leader nothing commits, so stays connected until the others have noticed the majority too. Then all of them wait. */
  #stopWithMajority(nowMs: number): void {
    if (nowMs < this.#quorumMs + quorumMemoryMs)
      this.#stopsAtMs = Math.min(this.#stopsAtMs, nowMs + this.#member.options.electionMs);
    if (nowMs >= this.#stopsAtMs) this.#stop();
  }

  #stop(): void {
    const member = this.#member;
    const fence = member.lifetime.isOver ? undefined : this.#fence();
    if (fence === undefined) return;

    const survivor = survivorName(member, decodeWitnessRecord(fence)!);
    member.events.superseded.emit({
      code: "fenced",
      reason:
        `a quorum recovery on ${survivor} has fenced the witness, so the recovered cluster may be serving; ` +
        "save this member's keys with etcdutl export, then join that cluster with etcdutl rejoin; or to keep this history, make " +
        "sure that no recovered member runs again, then run etcdutl rejoin --keep-data if the remaining members are a majority, " +
        "or else etcdutl recover-quorum --accept-data-loss here (docs/disaster-recovery.md)",
      loses: "the writes that the recovered member lacks, which are set aside in this data directory",
      mayKeepData: true,
      fence: fenceText(fence),
    });
  }

  /**
   * Records the fenced witness as an old one. Followers do that too, because the leader may be unable to read the fence. A leader then
   * sets a new witness in the same store: the fenced one grants no vote, and would stop every member that joins.
   */
  async #overrule(monitor: WitnessMonitor): Promise<void> {
    const member = this.#member;
    const { setting } = monitor;
    const { isLeader } = member;
    this.#overrulesAtMs = Number.POSITIVE_INFINITY;
    if (this.#nextId === undefined || this.#nextId === setting.id) this.#nextId = member.ports.random.uint64() | 1n;

    let error: Error | undefined;
    try {
      await this.#recordAsOld(monitor);
      if (isLeader) await this.#parts.replace(setting.id, { id: this.#nextId, url: setting.url });
    } catch (failure) {
      error = failure as Error;
    }

    // Never retry an unsafe store, because a store with a race condition would eventually pass the probe.
    if (!(error instanceof WitnessError && error.failure === "unsafe"))
      this.#overrulesAtMs = member.ports.clock.nowMs() + (isLeader ? replaceRetryMs : member.options.electionMs);
    if (isLeader && !member.lifetime.isOver)
      recordAction(member, { action: "replace-witness", reason: "its fence was overruled or canceled", error });
  }

  /** Makes all members watch the current witness as an old one, and announce there that a void fence is overruled. This needs no store. */
  async #recordAsOld({ setting: { id, url }, fence }: WitnessMonitor): Promise<void> {
    const member = this.#member;
    const { membership, cluster } = member;
    const isSettled = () =>
      membership.witness?.id !== id || membership.oldWitnesses.some((old) => old.id === id && old.owner === undefined);

    const behind = isSettled() ? undefined : await catchUp(member);
    if (behind !== undefined) throw behind;
    if (isSettled()) return;

    const voidFences = fence?.isVoid === true ? [fenceText(fence.payload)] : undefined;
    const pending = voidFences && { mayBeDrill: false, acceptsLoss: false, voidFences };
    const failure = await cluster.witness?.changeOld({
      type: "add",
      witnesses: [{ id, url, owner: undefined, pending }],
    });
    if (failure !== undefined) throw failure;
  }

  /** Returns the fence that applies to this member, if any. */
  #fence(): Uint8Array | undefined {
    const { membership, memberId } = this.#member;
    const fence = this.#parts.monitor()?.fence;
    if (fence === undefined || fence.isVoid) return undefined;

    // A member that joins the recovered cluster could find the fence while it replays the old log, in which it is not a voter.
    return membership.voters.some(({ id }) => id === memberId) ? fence.payload : undefined;
  }
}
