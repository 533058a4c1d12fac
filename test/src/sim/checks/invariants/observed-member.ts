/**
 * One run of a member as the invariant checks see it: its public status, and what its disk would keep in a power cut.
 */
import type { BasicStatus } from "@etcd-ts/raft";
import type { Member } from "@etcd-ts/server";
import { type DurableLog, DurableWal, type FakeDisk, formatId, memberPaths } from "@etcd-ts/server/testing";

/** A running member and its disk. The disk stays readable after the process has ended. */
export class ObservedMember {
  readonly member: Member;
  readonly id: bigint;
  readonly name: string;
  /** The terms in which the witness has returned a record that names this member as its holder. */
  readonly heldWitnessTerms = new Set<number>();
  readonly #wal: DurableWal;
  #lastDisk: DurableLog | undefined;
  /** The Raft status at the last observation. */
  status: BasicStatus;
  /** The highest commit index that this run began with, has decided as a leader, or can derive from a message. */
  justifiedCommit: number;
  /**
   * Every set of voters that the member has had during the current event. A member decides and applies a membership
   * change within one event, so the quorum of a decision may be that of any of them.
   */
  #voterSets: (readonly bigint[])[];

  constructor(member: Member, disk: FakeDisk) {
    this.member = member;
    this.id = member.memberId;
    this.name = `${member.options.name} (${formatId(member.memberId)})`;
    this.#wal = new DurableWal(disk, memberPaths(member.options).wal);
    this.status = member.raftStatus();
    this.justifiedCommit = this.status.commit;
    this.#voterSets = [this.#voters];
  }

  /** The state that the member would restart with if the power failed now. */
  get disk(): DurableLog {
    return this.#lastDisk ?? this.#wal.read();
  }

  /** The position in the WAL at which the durable records end. */
  get durableEnd(): DurableWal["end"] {
    if (!this.hasEnded) this.#wal.read();
    return this.#wal.end;
  }

  /** Whether the process has ended. Its pending promises may still run, but have no effect. */
  get hasEnded(): boolean {
    return this.#lastDisk !== undefined;
  }

  /** Fixes `disk` at its present state, because the process ends. */
  endProcess(): void {
    this.#lastDisk = this.#wal.read();
  }

  /** The sets of voters on which a decision of the current event may rest. */
  get voterSets(): readonly (readonly bigint[])[] {
    this.noteVoters();
    return this.#voterSets;
  }

  /** Adds the current voters to `voterSets`. */
  noteVoters(): void {
    if (this.#voterSets.at(-1) !== this.#voters) this.#voterSets.push(this.#voters);
  }

  /** Forgets the voters that the member had earlier in the event that has just ended. */
  endEvent(): void {
    if (this.#voterSets.length > 1 || this.#voterSets[0] !== this.#voters) this.#voterSets = [this.#voters];
  }

  get #voters(): readonly bigint[] {
    return this.member.requests.applier.confState.voters;
  }
}
