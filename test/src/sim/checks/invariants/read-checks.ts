/**
 * Checks linearizable reads (Raft thesis, section 6.4): a read index covers everything that was committed before the
 * read began, a quorum has confirmed the leader since then, and the read waits until its index is applied.
 */
import { type Message, MessageType, type ReadState } from "@etcd-ts/raft";
import type { Complain } from "../bugs.ts";
import type { Leadership } from "./leadership.ts";
import type { ObservedMember } from "./observed-member.ts";
import type { RaftHistory } from "./raft-history.ts";

/** A request for a read index. */
interface Read {
  /** The process that made the request. */
  readonly reader: ObservedMember;
  /** The sequence number of its first attempt. */
  readonly beganAt: number;
  /** The cluster's commit index at that moment. */
  readonly commit: number;
  /** Whether a leader has responded with a message, so that the reading member did not confirm the read itself. */
  hasResponse: boolean;
}

/** The checks of reads. They follow each request for a read index by its context. */
export class ReadChecks {
  readonly #history: RaftHistory;
  readonly #complain: Complain;
  readonly #reads = new Map<string, Read>();
  #sequence = 0;

  constructor(history: RaftHistory, complain: Complain) {
    this.#history = history;
    this.#complain = complain;
  }

  /** Starts observing the reads of a member. `observe` brings the history up to date with that member. */
  follow(reader: ObservedMember, observe: () => void): void {
    const { log, requests } = reader.member;

    const requestReadIndex = log.replicatedLog.requestReadIndex.bind(log.replicatedLog);
    log.replicatedLog.requestReadIndex = (context) => {
      const read = { reader, beganAt: ++this.#sequence, commit: this.#history.commit, hasResponse: false };
      if (!this.#reads.has(keyOf(context))) this.#reads.set(keyOf(context), read);
      requestReadIndex(context);
    };

    // The sequence number of the latest request of this process that has been confirmed.
    let confirmedAt = 0;
    const confirm = requests.reads.confirm.bind(requests.reads);
    requests.reads.confirm = (states) => {
      observe();
      for (const state of states) {
        const read = this.#reads.get(keyOf(state.context));
        if (read?.reader !== reader) continue;

        confirmedAt = Math.max(confirmedAt, read.beganAt);
        this.#confirmed(read, state);
      }
      confirm(states);
    };

    const linearizableRead = requests.linearizableRead.bind(requests);
    requests.linearizableRead = (done) => {
      const { commit } = this.#history;
      const beganAt = ++this.#sequence;
      linearizableRead((error) => {
        if (error === undefined && confirmedAt < beganAt)
          this.#complain(`${reader.name} serves a read with a read index that was requested before the read began`);
        if (error === undefined && requests.appliedIndex < commit)
          this.#history.contradict(
            `${reader.name} serves a read at index ${requests.appliedIndex}, but ${commit} was committed`,
          );
        done(error);
      });
    };
  }

  /** Records or checks a message that a member is sending. */
  check(sender: ObservedMember, message: Message): void {
    const { type, from, term, logTerm, entries } = message;
    const { leaderships } = this.#history;

    if (type === MessageType.heartbeatResp) leaderships.get(term)?.followedAt.set(from, ++this.#sequence);
    // A follower's request for a read index carries its term in `logTerm` (ADR 0012).
    if (type === MessageType.readIndex) leaderships.get(logTerm)?.followedAt.set(from, ++this.#sequence);

    const read = type === MessageType.readIndexResp ? this.#reads.get(keyOf(entries[0]!.data)) : undefined;
    if (read === undefined) return;
    read.hasResponse = true;
    this.#requireQuorum(this.#history.leadershipOf(sender, term), read);
  }

  #confirmed(read: Read, { index }: ReadState): void {
    const { reader } = read;
    if (index < read.commit)
      this.#history.contradict(
        `${reader.name} gets the read index ${index}, but ${read.commit} was committed before the read`,
      );
    if (read.hasResponse) return;

    const leadership = [...this.#history.leaderships.values()].findLast(({ leader }) => leader === reader);
    if (leadership === undefined) this.#history.contradict(`${reader.name} confirms its own read, but has never led`);
    else this.#requireQuorum(leadership, read);
  }

  #requireQuorum(leadership: Leadership, { beganAt }: Read): void {
    const hasFollowed = (id: bigint) => id === leadership.id || (leadership.followedAt.get(id) ?? 0) > beganAt;
    if (!leadership.isQuorum(hasFollowed)) this.#history.contradict(`${leadership} confirms a read without a quorum`);
  }
}

function keyOf(context: Uint8Array): string {
  return String.fromCharCode(...context);
}
