/**
 * Keeps the members that a quorum recovery has left behind from serving beside the recovered cluster (ADR 0033), even if they cannot
 * reach that cluster. The fence in the witness record is their evidence.
 *
 * Invariant: a voter that has read a fence takes no part in elections, and stops if it has a leader, until an operator overrules the
 * fence.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import type { Member } from "../../member/index.ts";
import { survivorName } from "./witness-fence.ts";
import type { WitnessMonitor } from "./witness-monitor.ts";
import { connectedVoters } from "./witness-peers.ts";

/** How long after its last quorum a member still counts as part of it. The members read the fence up to one check (10 s) apart. */
const quorumMemoryMs = 15_000;

const electionTypes: readonly MessageType[] = [
  MessageType.preVote,
  MessageType.preVoteResp,
  MessageType.vote,
  MessageType.voteResp,
];

/**
 * Acts on the fence for one member. A member that could serve stops and waits for an operator. A minority keeps running, so that it
 * can follow the recovered cluster by itself when it meets it.
 */
export class FenceGuard {
  readonly #member: Member;
  readonly #monitor: () => WitnessMonitor | undefined;
  /** The last time at which this member had a leader, or was connected to a majority. */
  #quorumMs = Number.NEGATIVE_INFINITY;
  #stopsAtMs = Number.POSITIVE_INFINITY;

  constructor(member: Member, monitor: () => WitnessMonitor | undefined) {
    this.#member = member;
    this.#monitor = monitor;
  }

  /** Returns whether a peer's message may be passed to the Raft core. */
  admits({ type }: Message): boolean {
    return !electionTypes.includes(type) || this.#fence() === undefined;
  }

  /** Stops the member if the witness is fenced, and the member is part of a quorum or was a moment ago. */
  tick(): void {
    const member = this.#member;
    if (this.#monitor() === undefined) return;

    const nowMs = member.ports.clock.nowMs();
    const hasLeader = member.leaderId !== 0n;
    if (hasLeader || 2 * (connectedVoters(member).length + 1) > member.membership.voters.length) this.#quorumMs = nowMs;

    const fence = this.#fence();
    if (fence === undefined) return;

    // Without a leader nothing commits, so stay connected until the others have noticed the majority too. Then all of them wait.
    if (nowMs < this.#quorumMs + quorumMemoryMs)
      this.#stopsAtMs = Math.min(this.#stopsAtMs, hasLeader ? nowMs : nowMs + member.options.electionMs);
    if (nowMs < this.#stopsAtMs) return;

    member.events.superseded.emit({
      code: "fenced",
      reason:
        `a quorum recovery on ${survivorName(member, fence)} has fenced the witness, so the recovered cluster may be serving; ` +
        "save this member's keys with etcdutl export, then join that cluster with etcdutl rejoin; or to keep this history, make " +
        "sure that no recovered member runs again, then run etcdutl rejoin --keep-data if the remaining members are a majority, " +
        "or else etcdutl recover-quorum --accept-data-loss here (docs/disaster-recovery.md)",
      loses: "the writes that the recovered member lacks, which are set aside in this data directory",
      mayKeepData: true,
    });
  }

  #fence(): WitnessMonitor["fence"] {
    const { membership, memberId } = this.#member;
    const fence = this.#monitor()?.fence;

    // A member that joins the recovered cluster also finds the fence while it replays the old log, in which it is not a voter.
    return fence !== undefined && membership.voters.some(({ id }) => id === memberId) ? fence : undefined;
  }
}
