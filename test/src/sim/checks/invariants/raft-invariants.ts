/**
 * Checks Raft's invariants from outside the members, at every message, every applied batch and the end of every event.
 * It relies on what members send, on their public status, and on what their disks would keep in a power cut. So a bug
 * is reported where it happens, even if no crash follows that would show it to a client.
 */
import { decodeWitnessRecord, type Entry, EntryType, type Message, MessageType, Role } from "@etcd-ts/raft";
import type { FakeDisk } from "@etcd-ts/server/testing";
import type { Complain } from "../bugs.ts";
import type { WitnessSupport } from "./leadership.ts";
import { MessageChecks } from "./message-checks.ts";
import type { ObservedMember } from "./observed-member.ts";
import { RaftHistory } from "./raft-history.ts";
import { ReadChecks } from "./read-checks.ts";
import { checkWalReads } from "./wal-reads.ts";

const bootstrapTerm = 1;

/** The invariant checks of one history. `--force-new-cluster` begins another history, which needs a new instance. */
export class RaftInvariants {
  readonly #complain: Complain;
  readonly #history: RaftHistory;
  readonly #messages: MessageChecks;
  readonly #reads: ReadChecks;
  /** The voters and learners after each index at which some member ended a batch. */
  readonly #memberships = new Map<number, string>();

  constructor(witness: WitnessSupport, complain: Complain) {
    this.#complain = complain;
    this.#history = new RaftHistory(witness, complain);
    this.#messages = new MessageChecks(this.#history, complain);
    this.#reads = new ReadChecks(this.#history, complain);
  }

  /** Marks the history as forked: see `RaftHistory.isForked`. */
  fork(): void {
    this.#history.isForked = true;
  }

  /** Returns whether some member of this history has this ID in its membership. */
  lists(id: bigint): boolean {
    return [...this.#history.members.values()].some(({ member }) => member.membership.member(id) !== undefined);
  }

  /** Starts observing a member that has just started. */
  started(observed: ObservedMember): void {
    const previous = this.#history.members.get(observed.id);
    if (previous !== undefined) this.#checkRestart(previous, observed);
    this.#history.members.set(observed.id, observed);

    // A start can commit entries: those of a bootstrap or a forced start, and the log of an only voter.
    const { commit, term } = observed.status;
    this.#history.accept(commit, { term, log: observed.disk });

    followCommits(observed);
    followWitness(observed);
    this.#reads.follow(observed, () => this.#observe(observed));
    observed.member.events.entriesApplied.subscribe((entries) => this.#applied(observed, entries));
  }

  /** Checks a message that a member is sending. */
  sent(sender: ObservedMember, message: Message): void {
    this.#observe(sender);
    this.#messages.check(sender, message);
    this.#reads.check(sender, message);
  }

  /** Observes a member once an event is over. */
  afterEvent(observed: ObservedMember): void {
    this.#observe(observed);
    observed.endEvent();
  }

  /** Checks, within the current event, the entries that a member's WAL would hand on. */
  checkWal(observed: ObservedMember, disk: FakeDisk): void {
    this.#observe(observed);
    if (this.#history.isForked) return;

    // The follower of two voters commits stored entries before its leader does, and may stop before it applies them.
    const index = observed.disk.hardState.commit;
    const term = observed.disk.termAt(index);
    if (index > this.#history.commit && term !== undefined) this.#acceptUnannounced(observed, { index, term });

    checkWalReads(observed, disk, this.#history).catch((error: unknown) =>
      this.#complain(`${observed.name}: ${error}`),
    );
  }

  /** Records the elections and commits that a member's status shows. */
  #observe(observed: ObservedMember): void {
    if (observed.hasEnded) return;

    const history = this.#history;
    const before = observed.status;
    const status = observed.member.raftStatus();

    if (status.role === Role.leader) history.commitBy(history.leadershipOf(observed, status.term), status.commit);
    // A leader can commit and be deposed within one turn.
    else if (before.role === Role.leader && status.commit > history.commit)
      history.commitBy(history.leadershipOf(observed, before.term), status.commit);

    if (status.role === Role.leader || before.role === Role.leader)
      observed.justifiedCommit = Math.max(observed.justifiedCommit, status.commit);
    else if (status.commit > observed.justifiedCommit)
      this.#complain(`${observed.name} commits entry ${status.commit}, beyond what a leader's message has matched`);

    if (status.term < before.term || status.commit < before.commit)
      this.#complain(`the term or the commit index of ${observed.name} has decreased`);
    observed.status = status;
    observed.noteVoters();
  }

  /** Checks that a restart has kept the term, the vote and the committed entries that were on the member's disk. */
  #checkRestart(previous: ObservedMember, { disk, status, name }: ObservedMember): void {
    const { term, vote } = previous.disk.hardState;
    const isVoteKept = vote === 0n || status.term > term || status.vote === vote;
    if (status.term < term || !isVoteKept)
      this.#history.contradict(`${name} has forgotten its term or vote in a restart`);

    const index = Math.min(previous.disk.last.index, this.#history.commit);
    const committedTerm = this.#history.termAt(index);
    if (previous.disk.holds(index, committedTerm) && !disk.holds(index, committedTerm))
      this.#history.contradict(`${name} has lost the committed entry ${index} in a restart`);
  }

  /** Checks a batch of applied entries. Their responses and watch events have left in this same turn. */
  #applied(observed: ObservedMember, entries: readonly Entry[]): void {
    if (observed.hasEnded) return;

    this.#observe(observed);
    const last = entries.at(-1);
    if (last === undefined) return;

    const { disk, name } = observed;
    const isCommitted = this.#history.isForked || last.index <= this.#history.commit;
    const mayRunAhead = disk.last.term === last.term && disk.hardState.term >= last.term && isCommitted;
    if (!disk.holds(last.index, last.term) && !mayRunAhead)
      this.#complain(`${name} applies entry ${last.index} before it is durable`);
    if (last.index > this.#history.commit) this.#acceptUnannounced(observed, last);

    for (const entry of entries) {
      const { index, term, type } = entry;
      this.#history.checkContent(entry);
      if (term !== (this.#history.termAt(index) ?? term))
        this.#history.contradict(
          `${name} applies entry ${index} of term ${term}, but another entry was committed there`,
        );
      if (type !== EntryType.normal && disk.hardState.commit < index)
        this.#complain(`${name} applies the change ${index} before its commit is durable`);
    }

    // The initial members put all of the bootstrap's changes into effect at once.
    if (last.term > bootstrapTerm) this.#checkMembership(observed, last.index);
  }

  /** Checks an entry that is applied before its leader has committed it. That is safe only if no voter can lack it. */
  #acceptUnannounced(observed: ObservedMember, { index, term }: Pick<Entry, "index" | "term">): void {
    const isEverywhere = (voters: readonly bigint[]) =>
      voters.length > 0 && voters.every((id) => this.#history.isOnDisk(id, index, term));
    if (!observed.voterSets.some(isEverywhere))
      this.#history.contradict(`${observed.name} applies entry ${index}, which is not committed`);

    this.#history.accept(index, { term: observed.status.term, log: observed.disk });
  }

  #checkMembership({ member, name }: ObservedMember, index: number): void {
    const { voters, learners } = member.requests.applier.confState;
    const membership = `voters ${voters.join()} and learners ${learners.join()}`;
    const known = this.#memberships.get(index) ?? membership;
    if (known !== membership)
      this.#history.contradict(`after entry ${index}, ${name} has ${membership}, and another ${known}`);
    this.#memberships.set(index, known);
  }
}

/** Raises a member's `justifiedCommit` with each message that its Raft core receives. */
function followCommits(observed: ObservedMember): void {
  const raft = observed.member.log.replicatedLog as unknown as { step(messages: readonly Message[]): void };
  const step = raft.step.bind(raft);

  raft.step = (messages) => {
    observed.justifiedCommit = Math.max(observed.justifiedCommit, ...messages.map(commitProvenBy));
    step(messages);
  };
}

/** Fills a member's `heldWitnessTerms` from the witness records that its Raft core receives. */
function followWitness({ member, id, heldWitnessTerms }: ObservedMember): void {
  const raft = member.log.replicatedLog as unknown as { reportWitness(request: unknown, payload?: Uint8Array): void };
  const report = raft.reportWitness.bind(raft);

  raft.reportWitness = (request, payload) => {
    const record = payload && decodeWitnessRecord(payload);
    if (record?.writer === id && record.isHeld) heldWitnessTerms.add(record.term);
    report(request, payload);
  };
}

/** Returns the highest index that a message lets a follower commit. Beyond an append, the two logs may differ. */
function commitProvenBy({ type, commit, index, entries, snapshot }: Message): number {
  if (type === MessageType.app) return Math.min(commit, index + entries.length);
  return type === MessageType.heartbeat ? commit : (snapshot?.metadata.index ?? 0);
}
