/**
 * Submits this member's proposals to Raft, and recovers those that are lost (ADR 0035). Each attempt is bound to one
 * term:
 *
 * - Within that term, a forwarded batch that the leader reports as missing is sent again under the same sequence
 *   number.
 * - Terms in a log never decrease. Once an entry of a later term is applied, a pending attempt can never commit, and is
 *   repeated.
 *
 * A leader that does not support forwarding with sequence numbers gets etcd's `MsgProp`, which is bound to no term and
 * so is never repeated. A batch with a client's request ID is never sent that way, because the leader must check the ID
 * (ADR 0037).
 *
 * Bound: an attempt is forgotten no later than one tick after its last proposal has completed or timed out.
 */
import {
  type Entry,
  EntryType,
  type Message,
  newMessage,
  noBytes,
  noNode,
  type ProposeResult,
  type RawNode,
} from "@etcd-ts/raft";
import { forwardTypes, ignoresRequestIds, type PeerNetwork } from "../../ports/index.ts";
import type { Submission } from "../replicated-log.ts";
import type { DeduplicatingAppender } from "./deduplicating-appender.ts";

/**
 * Number of ticks until a forwarded batch is overdue. Two ticks span a full heartbeat interval, which should exceed the
 * round-trip time.
 */
const overdueTicks = 2;
const queriedMax = 4_096;

/** Dependencies of `ProposalTracker`: the Raft core, and a way to send messages to the leader. */
export interface ProposalTrackerParts {
  readonly memberId: bigint;
  /** A random ID of this process, which scopes its sequence numbers. */
  readonly session: bigint;
  readonly node: Pick<RawNode, "basicStatus" | "proposeBatch">;
  readonly network: Pick<PeerNetwork, "releaseOf">;
  readonly appender: Pick<DeduplicatingAppender, "proposeBatch">;
  send(message: Message): void;
}

/** One attempt to propose a batch. It can commit only as entries of `term`. */
interface Attempt {
  readonly submission: Submission;
  readonly term: number;
  readonly leader: bigint;
  readonly sequence: number;
  /** This member's commit index when the attempt began. */
  readonly commit: number;
  /** The number of ticks since the batch was last sent. */
  ticks: number;
  /**
   * Whether this member has applied every entry itself since the attempt began, so that it would have seen the batch
   * commit.
   */
  isObserved: boolean;
}

/** Tracks each batch that this member proposes, until it is applied or provably lost. */
export class ProposalTracker {
  readonly #parts: ProposalTrackerParts;
  /** The pending attempts, ordered by sequence number and therefore also by term. */
  #attempts: Attempt[] = [];
  #nextSequence = 0;

  constructor(parts: ProposalTrackerParts) {
    this.#parts = parts;
  }

  /** False while the leader is known not to check request IDs. */
  get checksRequestIds(): boolean {
    const { node, network, memberId } = this.#parts;
    const { leader } = node.basicStatus();
    return leader === noNode || leader === memberId || !ignoresRequestIds(network.releaseOf(leader));
  }

  /** Appends a batch if this member is the leader, and otherwise forwards it. */
  propose(batch: readonly Uint8Array[], submission: Submission): ProposeResult {
    const { node, network, memberId, appender } = this.#parts;
    // `LeaderView` cannot be used here: it lags behind the messages of this event-loop turn.
    const { leader, term, commit } = node.basicStatus();
    if (leader === noNode) return "dropped";

    const isLeader = leader === memberId;
    const hasRequestId = submission.hasRequestId === true;
    if (!isLeader && !hasRequestId && network.releaseOf(leader)?.acceptsForwards !== true)
      return node.proposeBatch(batch);
    if (isLeader && (hasRequestId ? appender : node).proposeBatch(batch) === "dropped") return "dropped";

    const attempt = { submission, term, leader, sequence: this.#nextSequence++, commit, ticks: 0, isObserved: true };
    this.#attempts.push(attempt);
    if (!isLeader) this.#forward(attempt, batch);
    return "accepted";
  }

  /**
   * Proposes again the batches that were attempted in earlier terms. Call it when an entry of `term` is applied, and
   * all proposals up to that entry have completed.
   */
  applied(term: number): void {
    const attempts = this.#attempts;
    const firstOpen = attempts.findIndex((attempt) => attempt.term >= term && attempt.submission.isPending());
    const ended = attempts.splice(0, firstOpen < 0 ? attempts.length : firstOpen);

    // Repeat the newest batch first, because each one goes to the front of the proposer's queue.
    for (const attempt of ended.reverse()) if (attempt.term < term && attempt.isObserved) attempt.submission.repeat();
  }

  /**
   * Prevents the pending proposals from being repeated in a later term, because the installed snapshot may already
   * contain their effects.
   */
  snapshotInstalled(): void {
    for (const attempt of this.#attempts) attempt.isObserved = false;
  }

  /**
   * Asks the leader which overdue forwarded batches it is missing. Resending them blindly would add load to a leader or
   * link that is merely slow.
   */
  tick(): void {
    const { node, memberId, send } = this.#parts;
    this.#attempts = this.#attempts.filter(({ submission }) => submission.isPending());
    for (const attempt of this.#attempts) attempt.ticks++;

    const { leader, term } = node.basicStatus();
    if (leader === noNode || leader === memberId) return;
    const overdue = this.#overdueIn(term);
    if (overdue.length === 0) return;

    const query = this.#message(forwardTypes.query, { leader, term });
    query.entries = overdue.slice(0, queriedMax).map(({ sequence }) => entryOf(noBytes, sequence));
    send(query);
  }

  /**
   * Resends the forwarded batches that the leader's `missing` message lists, without the proposals whose clients have
   * stopped waiting.
   */
  resend({ vote: session, logTerm: term, entries }: Message): void {
    if (session !== this.#parts.session) return;

    const missing = new Set(entries.map(({ index }) => index));
    for (const attempt of this.#overdueIn(term)) {
      if (missing.has(attempt.sequence)) this.#forward(attempt, attempt.submission.takeForResend());
    }
  }

  #overdueIn(term: number): Attempt[] {
    return this.#attempts.filter((attempt) => attempt.term === term && attempt.ticks >= overdueTicks);
  }

  #forward(attempt: Attempt, batch: readonly Uint8Array[]): void {
    const type = attempt.submission.hasRequestId === true ? forwardTypes.forwardWithIds : forwardTypes.forward;
    const message = this.#message(type, attempt);
    message.index = attempt.sequence;
    message.rejectHint = (this.#attempts[0] ?? attempt).sequence;
    message.commit = attempt.commit;
    message.entries = batch.map((data) => entryOf(data, 0));

    attempt.ticks = 0;
    this.#parts.send(message);
  }

  #message(type: Message["type"], { leader, term }: Pick<Attempt, "leader" | "term">): Message {
    const message = newMessage(type, leader);
    message.from = this.#parts.memberId;
    message.logTerm = term;
    message.vote = this.#parts.session;
    return message;
  }
}

function entryOf(data: Uint8Array, index: number): Entry {
  return { type: EntryType.normal, term: 0, index, data };
}
