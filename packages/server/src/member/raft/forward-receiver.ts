/**
 * The leader's side of forwarding proposals with sequence numbers (ADR 0035). The sender is in `proposal-tracker.ts`.
 *
 * Invariant: a forwarded batch is appended at most once, only in the term that it names, and is never passed on to
 * another member. The sender recovers any batch that is dropped here.
 */
import { type Message, newMessage, noNode, payloadsSize, type RawNode, Role } from "@etcd-ts/raft";
import { forwardTypes, isForward } from "../../ports/index.ts";
import type { DeduplicatingAppender } from "./deduplicating-appender.ts";
import { ForwardLedger } from "./forward-ledger.ts";
import { joinedBytesMax, type ProposalBatcher } from "./proposal-batcher.ts";

/** The most messages and bytes that wait for a new leader to become ready for requests with an ID. */
const held = { countMax: 1_024, bytesMax: 32 * 1024 * 1024 } as const;

/** Dependencies of `ForwardReceiver`: the Raft core, its batching, and a way to send messages to peers. */
export interface ForwardReceiverParts {
  readonly node: Pick<RawNode, "basicStatus" | "proposeBatch">;
  readonly batches: Pick<ProposalBatcher, "add" | "countForwarded">;
  readonly appender: Pick<DeduplicatingAppender, "checkReady" | "proposeBatch">;
  send(message: Message): void;
}

/** Appends the proposals that followers forward to the leader, and responds to the followers' queries about them. */
export class ForwardReceiver {
  readonly #parts: ForwardReceiverParts;
  #ledger = new ForwardLedger(0);
  #queue: Message[] = [];
  /** The messages that wait until the leader can check request IDs, in order of arrival. */
  #held: Message[] = [];

  constructor(parts: ForwardReceiverParts) {
    this.#parts = parts;
  }

  /**
   * Queues forwarded proposals, or a query about them, for the next batch. Both share one queue, so that a query does
   * not report queued proposals as missing.
   */
  receive(message: Message): void {
    const { batches } = this.#parts;
    if (isForward(message.type)) batches.countForwarded(message.entries.length);
    if (this.#queue.push(message) === 1) batches.add(() => this.#processQueue());
  }

  /** Queues the held messages for the next batch. Call it when the leader has become ready for requests with an ID. */
  resume(): void {
    if (this.#held.length > 0) this.#parts.batches.add(() => this.#processQueue());
  }

  #processQueue(): void {
    const queue = this.#held.length === 0 ? this.#queue : this.#held.concat(this.#queue);
    this.#queue = [];
    if (this.#held.length > 0) this.#held = [];

    // The Raft core drops proposals during a leadership transfer. Keep them out of the ledger, so they can be resent if
    // it fails.
    const { role, term, transferee } = this.#parts.node.basicStatus();
    if (role !== Role.leader || transferee !== noNode) return;
    if (this.#ledger.term !== term) this.#ledger = new ForwardLedger(term);

    // Hold the other messages too, so that each member's proposals stay in order.
    const hasRequestId = queue.some(({ type }) => type === forwardTypes.forwardWithIds);
    if (hasRequestId && !this.#parts.appender.checkReady()) return this.#hold(queue);

    const accepted: Message[] = [];
    for (const message of queue) {
      if (message.logTerm !== term) continue;
      if (message.type === forwardTypes.query) this.#reportMissing(message);
      else if (this.#ledger.accept(message)) accepted.push(message);
    }
    this.#append(accepted, hasRequestId ? this.#parts.appender : this.#parts.node);
  }

  /** Keeps as many of the messages as the bounds allow. */
  #hold(queue: readonly Message[]): void {
    let bytes = 0;
    this.#held = queue.slice(0, held.countMax).filter(({ entries }) => {
      bytes += payloadsSize(entries);
      return bytes <= held.bytesMax;
    });
  }

  /**
   * Proposes the forwards' entries. Small forwards are merged, because the Raft core sends every follower an append for
   * each batch.
   */
  #append(forwards: readonly Message[], log: Pick<RawNode, "proposeBatch">): void {
    let batch: Uint8Array[] = [];
    let batchBytes = 0;

    for (const { entries } of forwards) {
      const sizeBytes = payloadsSize(entries);
      if (batchBytes + sizeBytes > joinedBytesMax) {
        log.proposeBatch(batch);
        batch = [];
        batchBytes = 0;
      }
      for (const { data } of entries) batch.push(data);
      batchBytes += sizeBytes;
    }
    log.proposeBatch(batch);
  }

  #reportMissing({ from, to, logTerm, vote, entries: queried }: Message): void {
    const entries = queried.filter(({ index }) => this.#ledger.isMissing(vote, index));
    if (entries.length === 0) return;

    this.#parts.send({ ...newMessage(forwardTypes.missing, from), from: to, logTerm, vote, entries });
  }
}
