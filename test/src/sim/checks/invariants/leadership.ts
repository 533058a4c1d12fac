/** Records one term's leader and its log, and defines a quorum for its decisions. */
import { EntryType } from "@etcd-ts/raft";
import type { DurableLog } from "@etcd-ts/server/testing";
import type { ObservedMember } from "./observed-member.ts";

/** Returns whether the witness counts for this leader. */
export type WitnessSupport = (leadership: Pick<Leadership, "leader" | "id" | "term">) => boolean;

/** One member's leadership of one term. */
export class Leadership {
  readonly leader: ObservedMember;
  readonly id: bigint;
  readonly term: number;
  /** The leader's durable log at its election. Every later entry is of its own term. */
  readonly inherited: DurableLog;
  /** The leader's commit index at the last observation. */
  commit: number;
  /** The index of the last membership change in the leader's log; 0 if a snapshot covers them all. */
  changeIndex: number;
  /** For each member, the sequence number of its last message that showed it to be in this term. */
  readonly followedAt = new Map<bigint, number>();
  readonly #witness: WitnessSupport;

  constructor(leader: ObservedMember, term: number, witness: WitnessSupport) {
    this.leader = leader;
    this.id = leader.id;
    this.term = term;
    this.inherited = leader.disk.copy();
    this.commit = leader.status.commit;
    this.changeIndex = this.inherited.entries.findLast(({ type }) => type !== EntryType.normal)?.index ?? 0;
    this.#witness = witness;
  }

  /** Returns the term of the leader's entry at an index; undefined if only its snapshot covers the index. */
  termAt(index: number): number | undefined {
    return index > this.inherited.last.index ? this.term : this.inherited.termAt(index);
  }

  /** Returns whether the voters that `agree` are a majority, or a half that includes the leader and has the witness. */
  isQuorum(agrees: (id: bigint) => boolean): boolean {
    return this.leader.voterSets.some((voters) => {
      const agreeing = voters.filter(agrees);
      if (2 * agreeing.length > voters.length) return true;
      return 2 * agreeing.length === voters.length && agreeing.includes(this.id) && this.#witness(this);
    });
  }

  toString(): string {
    return `${this.leader.name}, the leader of term ${this.term},`;
  }
}
