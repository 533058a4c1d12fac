/**
 * Checks each Raft message as it leaves a member: what it promises is on the sender's disk, and what it claims agrees
 * with the cluster's history (Raft thesis, sections 3.6, 3.8, 4.1 and 10.2.1).
 */
import { type Entry, EntryType, type Message, MessageType } from "@etcd-ts/raft";
import type { Complain } from "../bugs.ts";
import type { Leadership } from "./leadership.ts";
import type { ObservedMember } from "./observed-member.ts";
import { isVoteDurable, type RaftHistory } from "./raft-history.ts";

/** The checks of outgoing messages, except those of reads. */
export class MessageChecks {
  readonly #history: RaftHistory;
  readonly #complain: Complain;
  /** The vote requests so far, by term and candidate. */
  readonly #voteRequests = new Map<string, Message>();

  constructor(history: RaftHistory, complain: Complain) {
    this.#history = history;
    this.#complain = complain;
  }

  /** Checks a message that a member is sending. */
  check(sender: ObservedMember, message: Message): void {
    const { type, reject } = message;
    if (type === MessageType.vote) this.#voteRequest(sender, message);
    else if (type === MessageType.voteResp && !reject) this.#vote(sender, message);
    else if (type === MessageType.appResp && !reject) this.#acknowledgement(sender, message);
    else if (type === MessageType.app) this.#append(this.#history.leadershipOf(sender, message.term), message);
    else if (type === MessageType.heartbeat) this.#heartbeat(this.#history.leadershipOf(sender, message.term), message);
    else if (type === MessageType.snap) this.#snapshot(sender, message);
  }

  #voteRequest(candidate: ObservedMember, request: Message): void {
    this.#voteRequests.set(`${request.term}/${candidate.id}`, request);
    if (!candidate.voterSets.some((voters) => voters.includes(candidate.id)))
      this.#complain(`${candidate.name} campaigns in term ${request.term}, but is not a voter`);
  }

  #vote(voter: ObservedMember, { term, to }: Message): void {
    const { disk } = voter;
    if (!isVoteDurable(disk, { term, candidate: to }))
      return this.#complain(`${voter.name} grants a vote in term ${term} before it is durable`);

    // A vote can leave late. By then a leader of this or a later term may have extended the voter's log.
    const request = this.#voteRequests.get(`${term}/${to}`);
    if (request === undefined || disk.hardState.term > term || this.#history.leaderships.has(term)) return;

    const { last } = disk;
    if (request.logTerm < last.term || (request.logTerm === last.term && request.index < last.index))
      this.#history.contradict(
        `${voter.name} grants a vote in term ${term} to a candidate whose log is behind its own`,
      );
  }

  #acknowledgement(follower: ObservedMember, { term, index }: Message): void {
    const { disk } = follower;
    if (disk.hardState.term < term)
      return this.#complain(`${follower.name} acknowledges in term ${term} before that term is durable`);

    // An acknowledgement can leave late, when the leader of a later term has replaced the entries.
    if (disk.hardState.term > term || index === 0) return;

    const { isForked, leaderships } = this.#history;
    if (!disk.holds(index, isForked ? undefined : leaderships.get(term)?.termAt(index)))
      this.#complain(`${follower.name} acknowledges entry ${index} in term ${term} before it is durable`);
  }

  #append(leadership: Leadership, message: Message): void {
    this.#announcedCommit(leadership, message);

    this.#requireInLog(leadership, { index: message.index, term: message.logTerm });
    for (const entry of message.entries) {
      this.#requireInLog(leadership, entry);
      this.#history.checkContent(entry);
      if (entry.type !== EntryType.normal) this.#change(leadership, entry);
    }
  }

  /** Checks that a leader has only appended to the log that it was elected with. */
  #requireInLog(leadership: Leadership, { index, term }: Pick<Entry, "index" | "term">): void {
    const expected = leadership.termAt(index) ?? term;
    if (term !== expected)
      this.#history.contradict(`${leadership} sends entry ${index} with term ${term}, not ${expected}`);
  }

  /** Checks that a leader appends a membership change only when the one before it is committed. */
  #change(leadership: Leadership, { index }: Entry): void {
    if (index <= leadership.changeIndex) return;

    if (leadership.changeIndex > leadership.leader.status.commit)
      this.#history.contradict(
        `${leadership} appends the change ${index} before the change ${leadership.changeIndex} commits`,
      );
    leadership.changeIndex = index;
  }

  #heartbeat(leadership: Leadership, message: Message): void {
    this.#announcedCommit(leadership, message);

    const { to, commit } = message;
    if (commit > 0 && !this.#history.isOnDisk(to, commit, this.#history.termAt(commit)))
      this.#history.contradict(
        `${leadership} has a follower commit entry ${commit}, which is not on that follower's disk`,
      );
  }

  #announcedCommit(leadership: Leadership, { commit, to }: Message): void {
    const { leader, term } = leadership;
    if (commit <= leader.status.commit) return;

    // With two voters, the follower's own append commits an entry that is durable on the leader (`ChangeCommits`).
    // The message may leave after the leader has applied its own removal.
    const isOnlyOther = (voters: readonly bigint[]) =>
      voters.includes(to) && voters.every((id) => id === leader.id || id === to);
    if (!leader.voterSets.some(isOnlyOther) || !leader.disk.holds(commit, term))
      this.#complain(`${leadership} announces the commit index ${commit} before it has committed that entry`);
  }

  #snapshot(sender: ObservedMember, { snapshot }: Message): void {
    const { index, term } = snapshot!.metadata;
    if (index > this.#history.commit || term !== (this.#history.termAt(index) ?? term))
      this.#history.contradict(
        `${sender.name} sends a snapshot at entry ${index} of term ${term}, which is not committed`,
      );
  }
}
