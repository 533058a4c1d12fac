/**
 * The leader's side of forwarding proposals with sequence numbers (ADR 0035). The sender is in `proposal-tracker.ts`.
 *
 * Invariant: a forwarded batch is appended at most once, only in the term that it names, and is never passed on to another member.
 * The sender recovers any batch that is dropped here.
 */
import { type Message, newMessage, noNode, payloadsSize, type RawNode, Role } from "@etcd-ts/raft";
import { forwardTypes } from "../../ports/index.ts";
import { ForwardLedger } from "./forward-ledger.ts";
import { joinedBytesMax, type ProposalBatcher } from "./proposal-batcher.ts";

/** Dependencies of `ForwardReceiver`: the Raft core, its batching, and a way to send messages to peers. */
export interface ForwardReceiverParts {
  readonly node: Pick<RawNode, "basicStatus" | "proposeBatch">;
  readonly batches: Pick<ProposalBatcher, "add" | "countForwarded">;
  send(message: Message): void;
}

/** Appends the proposals that followers forward to the leader, and responds to the followers' queries about them. */
export class ForwardReceiver {
  readonly #parts: ForwardReceiverParts;
  #ledger = new ForwardLedger(0);
  #queue: Message[] = [];

  constructor(parts: ForwardReceiverParts) {
    this.#parts = parts;
  }

  /**
   * Queues forwarded proposals, or a query about them, for the next batch. Both share one queue, so that a query does not report
   * queued proposals as missing.
   */
  receive(message: Message): void {
    const { batches } = this.#parts;
    if (message.type === forwardTypes.forward) batches.countForwarded(message.entries.length);
    if (this.#queue.push(message) === 1) batches.add(() => this.#processQueue());
  }

  #processQueue(): void {
    const queue = this.#queue;
    this.#queue = [];

    // The Raft core drops proposals during a leadership transfer. Keep them out of the ledger, so they can be resent if it fails.
    const { role, term, transferee } = this.#parts.node.basicStatus();
    if (role !== Role.leader || transferee !== noNode) return;
    if (this.#ledger.term !== term) this.#ledger = new ForwardLedger(term);

    const accepted: Message[] = [];
    for (const message of queue) {
      if (message.logTerm !== term) continue;
      if (message.type === forwardTypes.query) this.#reportMissing(message);
      else if (this.#ledger.accept(message)) accepted.push(message);
    }
    this.#append(accepted);
  }

  /** Proposes the forwards' entries. Small forwards are merged, because the Raft core sends every follower an append for each batch. */
  #append(forwards: readonly Message[]): void {
    const { node } = this.#parts;
    let batch: Uint8Array[] = [];
    let batchBytes = 0;

    for (const { entries } of forwards) {
      const sizeBytes = payloadsSize(entries);
      if (batchBytes + sizeBytes > joinedBytesMax) {
        node.proposeBatch(batch);
        batch = [];
        batchBytes = 0;
      }
      for (const { data } of entries) batch.push(data);
      batchBytes += sizeBytes;
    }
    node.proposeBatch(batch);
  }

  #reportMissing({ from, to, logTerm, vote, entries: queried }: Message): void {
    const entries = queried.filter(({ index }) => this.#ledger.isMissing(vote, index));
    if (entries.length === 0) return;

    this.#parts.send({ ...newMessage(forwardTypes.missing, from), from: to, logTerm, vote, entries });
  }
}
