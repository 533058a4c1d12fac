/**
 * Keeps the members that a quorum recovery has left behind from serving beside the recovered cluster (ADR 0033), even
 * if they cannot reach that cluster. The fence in the witness record is their evidence.
 *
 * Invariant: a voter that has read a fence takes no part in elections, and stops if its cluster still uses that witness
 * and could serve, until an operator overrules the fence.
 */

import { decodeWitnessRecord, type Message } from "@etcd-ts/raft";
import { required } from "../../lib/assert.ts";
import { catchUp, type Member } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { fenceText } from "./fence-files.ts";
import { survivorName } from "./witness-fence.ts";
import type { WitnessMonitor } from "./witness-monitor.ts";
import { isElectionMessage, isMajorityConnected } from "./witness-peers.ts";
import { quorumMemoryMs } from "./witness-timing.ts";

/**
 * Acts on the fence for one member. A member that could serve stops and waits for an operator. A minority keeps
 * running, so that it can follow the recovered cluster by itself when it meets it.
 */
export class FenceGuard {
  readonly #member: Member;
  readonly #monitor: () => WitnessMonitor | undefined;
  /** The last time at which this member had a leader, or was connected to a majority. */
  #quorumMs = Number.NEGATIVE_INFINITY;
  /** When this member stops, unless it has a leader by then. */
  #stopsAtMs = Number.POSITIVE_INFINITY;
  #isCatchingUp = false;

  constructor(member: Member, monitor: () => WitnessMonitor | undefined) {
    this.#member = member;
    this.#monitor = monitor;
  }

  /** Returns whether a peer's message may be passed to the Raft core. */
  admits(message: Message): boolean {
    return !isElectionMessage(message) || this.#fence() === undefined;
  }

  /** Stops the member if the witness is fenced, and the member is part of a quorum or was a moment ago. */
  tick(): void {
    const member = this.#member;
    if (this.#monitor() === undefined) return;

    const nowMs = member.ports.clock.nowMs();
    const hasLeader = member.leaderId !== 0n;
    if (hasLeader || isMajorityConnected(member)) this.#quorumMs = nowMs;

    if (this.#fence() === undefined) this.#stopsAtMs = Number.POSITIVE_INFINITY;
    else if (member.isLeader) this.#stop();
    else if (hasLeader) void this.#stopOnceCaughtUp();
    else this.#stopWithMajority(nowMs);
  }

  /**
   * Catches up before it stops a follower, because the leader may have overruled the fence and replaced the witness.
   */
  async #stopOnceCaughtUp(): Promise<void> {
    if (this.#isCatchingUp) return;

    this.#isCatchingUp = true;
    const failure = await catchUp(this.#member);
    this.#isCatchingUp = false;
    if (failure === undefined) this.#stop();
  }

  /**
   * Without a leader nothing commits, so stays connected until the others have noticed the majority too. Then all of
   * them wait.
   */
  #stopWithMajority(nowMs: number): void {
    if (nowMs < this.#quorumMs + quorumMemoryMs)
      this.#stopsAtMs = Math.min(this.#stopsAtMs, nowMs + this.#member.options.electionMs);
    if (nowMs >= this.#stopsAtMs) this.#stop();
  }

  #stop(): void {
    const member = this.#member;
    const fence = member.lifetime.isOver ? undefined : this.#fence();
    if (fence === undefined) return;

    const survivor = survivorName(member, required(decodeWitnessRecord(fence), "only a decoded fence is remembered"));
    member.events.superseded.emit({
      code: "fenced",
      reason: `a quorum recovery on ${survivor} has fenced the witness, so the recovered cluster may be serving`,
      loses: "the writes that the recovered member lacks, which are set aside in this data directory",
      mayKeepData: true,
      fence: fenceText(fence),
      witnessId: formatId(required(this.#monitor(), "a fence is known only through a monitor").setting.id),
    });
  }

  /** Returns the fence that applies to this member, if any. */
  #fence(): Uint8Array | undefined {
    const { membership, memberId } = this.#member;
    const monitor = this.#monitor();
    const fence = monitor?.fence;
    if (fence === undefined || fence.isVoid) return undefined;

    // The cluster may have overruled the fence, and not have replaced the witness yet.
    const old = membership.oldWitnesses.find(({ id }) => id === monitor?.setting.id);
    const overruled = [old?.takeover?.fence, ...(old?.pending?.voidFences ?? [])];
    if (old?.owner === undefined && overruled.includes(fenceText(fence.payload))) return undefined;

    // A member that joins the recovered cluster could find the fence while it replays the old log, in which it is not a
    // voter.
    return membership.voters.some(({ id }) => id === memberId) ? fence.payload : undefined;
  }
}
