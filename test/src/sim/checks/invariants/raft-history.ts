/**
 * The facts of a cluster that no single member has: who led each term, and which entries are committed. Recording a
 * fact checks it against the disks and against the facts before it (Raft thesis, figure 3.2 and section 3.6).
 */
import type { Entry } from "@etcd-ts/raft";
import type { DurableLog } from "@etcd-ts/server/testing";
import type { Complain } from "../bugs.ts";
import { Leadership, type WitnessSupport } from "./leadership.ts";
import type { ObservedMember } from "./observed-member.ts";

/** The leaders and the committed log of one cluster. */
export class RaftHistory {
  readonly #complain: Complain;
  readonly #witness: WitnessSupport;
  /** The latest run of each member, by member ID. */
  readonly members = new Map<bigint, ObservedMember>();
  /** The leadership of each term that had a leader. */
  readonly leaderships = new Map<number, Leadership>();
  /** The highest index that any leader has committed. */
  commit = 0;
  /**
   * Whether a fault has duplicated or reverted a voter on purpose, so that Raft promises no agreement. Each member is
   * then checked only against its own disk and messages, and the model judges the loss of writes.
   */
  isForked = false;
  /** The term of each committed entry, by index. An entry that was seen only as part of a snapshot has none. */
  readonly #terms: (number | undefined)[] = [];
  /** The highest index that was committed in each term. */
  readonly #commitOfTerm = new Map<number, number>();
  /** The content of each entry that was sent or applied, by term and index. */
  readonly #contents = new Map<number, Map<number, Entry>>();

  constructor(witness: WitnessSupport, complain: Complain) {
    this.#witness = witness;
    this.#complain = complain;
  }

  /** Reports a violation that rests on the facts of more than one member, unless the history is forked. */
  contradict(text: string): void {
    if (!this.isForked) this.#complain(text);
  }

  /** Returns the term of a committed entry, if it is known. */
  termAt(index: number): number | undefined {
    return this.#terms[index];
  }

  /** Returns whether a member's disk has an entry. */
  isOnDisk(id: bigint, index: number, term: number | undefined): boolean {
    return this.members.get(id)?.disk.holds(index, term) === true;
  }

  /** Returns the leadership of a member that acts as a term's leader. The first call checks its election. */
  leadershipOf(member: ObservedMember, term: number): Leadership {
    const known = this.leaderships.get(term);
    if (known?.leader === member) return known;

    const leadership = new Leadership(member, term, this.#witness);
    this.leaderships.set(term, leadership);
    if (known !== undefined) this.contradict(`term ${term} was won twice, by ${known.leader.name} and ${member.name}`);

    const hasVoted = (id: bigint) => isVoteDurable(this.members.get(id)?.disk, { term, candidate: member.id });
    if (!isVoteDurable(member.disk, { term, candidate: member.id }))
      this.#complain(`${leadership} leads before its term is durable`);
    else if (!leadership.isQuorum(hasVoted))
      this.contradict(`${leadership} leads without the durable votes of a quorum`);

    for (const [earlier, index] of this.#commitOfTerm) if (earlier < term) this.#requireInherited(leadership, index);
    return leadership;
  }

  /** Records that a leader has raised its commit index, and checks that it was entitled to. */
  commitBy(leadership: Leadership, index: number): void {
    if (index <= leadership.commit) return;
    leadership.commit = index;

    const term = leadership.termAt(index);
    if (term !== leadership.term)
      this.contradict(`${leadership} commits entry ${index} of term ${term} by counting its replicas`);
    if (!leadership.isQuorum((id) => this.isOnDisk(id, index, term)))
      this.contradict(`${leadership} commits entry ${index}, which is not on the disks of a quorum`);

    this.accept(index, { term: leadership.term, log: leadership });
  }

  /**
   * Records that `log` was committed up to `index` in a term, and checks it against other commits and later leaders.
   */
  accept(index: number, { term, log }: { term: number; log: Pick<DurableLog, "termAt"> }): void {
    const shared = Math.min(index, this.commit);
    const known = this.#terms[shared];
    const own = log.termAt(shared);
    if (known !== undefined && own !== undefined && known !== own)
      this.contradict(`entry ${shared} was committed twice, with the terms ${known} and ${own}`);
    if (index <= this.commit) return;

    for (let next = this.commit + 1; next <= index; next++) this.#terms[next] = log.termAt(next);
    this.commit = index;
    this.#commitOfTerm.set(term, index);

    // A deposed leader can commit after its successor was elected.
    for (const later of this.leaderships.values()) if (later.term > term) this.#requireInherited(later, index);
  }

  /** Checks that an index and a term identify one entry, wherever it appears. */
  checkContent(entry: Entry): void {
    const { index, term } = entry;
    const ofTerm = this.#contents.get(term) ?? new Map<number, Entry>();
    this.#contents.set(term, ofTerm);

    const known = ofTerm.get(index);
    if (known === undefined) ofTerm.set(index, entry);
    else if (known.type !== entry.type || !isSameData(known.data, entry.data))
      this.contradict(`two different entries have index ${index} and term ${term}`);
  }

  #requireInherited(leadership: Leadership, index: number): void {
    if (!leadership.inherited.holds(index, this.#terms[index]))
      this.contradict(`${leadership} lacks the committed entry ${index}`);
  }
}

/** Returns whether a disk keeps its member from voting for another candidate in this term. */
export function isVoteDurable(disk: DurableLog | undefined, vote: { term: number; candidate: bigint }): boolean {
  if (disk === undefined) return false;
  const { hardState } = disk;
  return hardState.term > vote.term || (hardState.term === vote.term && hardState.vote === vote.candidate);
}

function isSameData(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || Buffer.compare(a, b) === 0;
}
