/**
 * The leader's side of numbered forwards (ADR 0035). `proposal-tracker.ts` is the sender.
 *
 * Invariant: a forward is appended at most once, only in the term that it names, and is never passed on to another member. The sender
 * recovers any forward that is dropped here.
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

/** Appends the forwards of followers, and responds to their queries. */
export class ForwardReceiver {
  readonly #parts: ForwardReceiverParts;
  #ledger = new ForwardLedger(0);
  #queue: Message[] = [];

  constructor(parts: ForwardReceiverParts) {
    this.#parts = parts;
  }

  /** Queues a forward or a query for the next batch. They share the queue so that a waiting forward is not reported as missing. */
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
