/**
 * A leader's record of the numbered forwards (batches of proposals that a follower forwards with a sequence number)
 * that it has accepted in one term. The record is kept in memory only, because a member that restarts never leads the
 * same term again.
 *
 * Invariant: `accept` returns true at most once for a forward, however it is delayed, duplicated or reordered. Size
 * limits only make it reject more forwards.
 */
import type { Message } from "@etcd-ts/raft";

/** Default maximum number of follower sessions that the ledger remembers. Each restart of a follower adds a session. */
const defaultSessionsMax = 1_024;
const outOfOrderMax = 1_000_000;

/** The `Message` fields that identify a forwarded batch of proposals. `forwardTypes` explains their meaning. */
type Forward = Pick<Message, "vote" | "index" | "rejectHint" | "commit">;

/** Records which forwarded batches of proposals were accepted from one follower process. */
interface Session {
  /** The next expected sequence number. Every lower one was accepted, or is no longer wanted by the follower. */
  next: number;
  /** The accepted sequence numbers above `next`. */
  readonly outOfOrder: Set<number>;
  /** The highest commit index that any accepted forward message of this session has carried. */
  commit: number;
}

/** Detects duplicates among the proposals that followers forward to the leader within one term. */
export class ForwardLedger {
  readonly term: number;
  readonly #sessionsMax: number;
  readonly #sessions = new Map<bigint, Session>();
  /**
   * The highest `commit` of any evicted session. A forwarded proposal that carries this commit index or a lower one may
   * be a duplicate.
   */
  #evictedCommit = -1;

  constructor(term: number, { sessionsMax = defaultSessionsMax } = {}) {
    this.term = term;
    this.#sessionsMax = sessionsMax;
  }

  /** Returns whether the ledger has no record of the forwarded batch with this session ID and sequence number. */
  isMissing(sessionId: bigint, sequence: number): boolean {
    const session = this.#sessions.get(sessionId);
    return session === undefined || !covers(session, sequence);
  }

  /**
   * Records a forwarded batch and returns true. Returns false if the batch may have been accepted before, or if its
   * sender no longer wants it.
   */
  accept({ vote: sessionId, index: sequence, rejectHint: firstWanted, commit }: Forward): boolean {
    if (commit <= this.#evictedCommit) return false;

    const session = this.#sessions.get(sessionId) ?? this.#open(sessionId);
    if (firstWanted > session.next) skipTo(session, firstWanted);
    if (covers(session, sequence) || session.outOfOrder.size >= outOfOrderMax) return false;

    if (sequence === session.next) session.next++;
    else session.outOfOrder.add(sequence);
    while (session.outOfOrder.delete(session.next)) session.next++;
    session.commit = Math.max(session.commit, commit);
    return true;
  }

  #open(id: bigint): Session {
    if (this.#sessions.size >= this.#sessionsMax) this.#evictOldest();

    const session = { next: 0, outOfOrder: new Set<number>(), commit: -1 };
    this.#sessions.set(id, session);
    return session;
  }

  #evictOldest(): void {
    const [id, { commit }] = [...this.#sessions].reduce((a, b) => (b[1].commit < a[1].commit ? b : a));
    this.#sessions.delete(id);
    this.#evictedCommit = Math.max(this.#evictedCommit, commit);
  }
}

function covers({ next, outOfOrder }: Session, sequence: number): boolean {
  return sequence < next || outOfOrder.has(sequence);
}

function skipTo(session: Session, next: number): void {
  session.next = next;
  for (const sequence of session.outOfOrder) if (sequence < next) session.outOfOrder.delete(sequence);
}
