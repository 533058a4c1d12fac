/**
 * Batches proposals on a busy leader: the next batch starts only when the previous one is committed. Each batch costs
 * every member an fsync, messages and wake-ups regardless of its size. Queued proposals share that cost, and their
 * append also carries the new commit index. The batch also waits for a small number of closed-loop writers
 * (`returning-writers.ts`).
 *
 * A leader with idle time does not delay proposals, because pipelined batches have lower latency. Neither does a
 * single-member cluster. Bound: the delay is at most `heldMsMax`, so distant or unreachable members cannot stall
 * proposals. Each member's proposals stay in order.
 *
 * The Raft core drops proposals during a leadership transfer or an election, and a peer that forwarded them with
 * `MsgProp` cannot know. They are parked here and submitted again once there is a leader. They were never in a log, so
 * none is applied twice.
 */
import { type Message, MessageType, newMessage, noNode, payloadsSize, type RawNode } from "@etcd-ts/raft";
import type { Clock, Timer } from "../../ports/index.ts";
import { ReturningWriters } from "./returning-writers.ts";

const heldMsMax = 5;
/** Size limit for merging forwarded proposals into one message. Above it, the per-message overhead is negligible. */
export const joinedBytesMax = 64 * 1024;
/**
 * Maximum age and total size of parked proposals. Proposals beyond either limit are dropped, and their requests time
 * out.
 */
const parkedMsMax = 2_000;
const parkedBytesMax = 32 * 1024 * 1024;

/** Dependencies of `ProposalBatcher`: a clock, the Raft core, and a callback to its driver. */
export interface ProposalBatcherParts {
  readonly clock: Pick<Clock, "nowMs" | "setTimer" | "isBusy">;
  readonly node: Pick<RawNode, "step" | "basicStatus">;
  /** Called when the queued proposals are due. The driver must then call `release`. */
  onDue(): void;
}

/** Queues local and forwarded proposals until their batch can start. */
export class ProposalBatcher {
  readonly #parts: ProposalBatcherParts;
  readonly #writers = new ReturningWriters();
  #waiting: (() => void)[] = [];
  /** The last queued message, into which further forwarded proposals are merged. */
  #joined: Message | undefined;
  #joinedBytes = 0;
  /** Index of the last entry of the in-flight batch; 0 if no commit is awaited. */
  #awaitedIndex = 0;
  #timer: Timer | undefined;
  #parked: Message[] = [];
  #parkedBytes = 0;
  #parkedSinceMs = 0;

  constructor(parts: ProposalBatcherParts) {
    this.#parts = parts;
  }

  /** Queues a callback that proposes entries when the next batch starts. */
  add(propose: () => void): void {
    this.#waiting.push(propose);
  }

  /** Counts one proposal of this member for the next batch. */
  countOwn(): void {
    const wereMissing = this.#writers.areMissing;
    this.#writers.arrived(1);
    if (wereMissing && !this.#writers.areMissing) this.#parts.onDue();
  }

  /** Adds `count` proposals that a follower forwarded with a sequence number to the count for the next batch. */
  countForwarded(count: number): void {
    this.#writers.arrived(count);
  }

  /**
   * Queues the proposals of a `MsgProp`. They are merged, because the Raft core sends every follower an append for each
   * message.
   */
  forwarded(message: Message): void {
    const { entries } = message;
    const sizeBytes = payloadsSize(entries);
    this.#writers.arrived(entries.length);
    if (this.#joined === undefined || this.#joinedBytes + sizeBytes > joinedBytesMax) {
      const joined = newMessage(MessageType.prop, message.to);
      joined.entries = [];
      this.#joined = joined;
      this.#joinedBytes = 0;
      this.add(() => this.#submit(joined));
    }
    this.#joinedBytes += sizeBytes;
    for (let i = 0; i < entries.length; i++) this.#joined.entries.push(entries[i]!);
  }

  /**
   * Records that entries up to this index were sent to a follower. Committed entries sent for catch-up do not count as
   * a batch.
   */
  sent(lastIndex: number): void {
    const { clock, node } = this.#parts;
    if (lastIndex <= this.#awaitedIndex || !clock.isBusy()) return;
    if (lastIndex > node.basicStatus().commit) this.#awaitedIndex = lastIndex;
  }

  /** Stops waiting for the in-flight batch and for expected writers. Call it when the leader changes. */
  forget(): void {
    this.#awaitedIndex = 0;
    this.#writers.giveUp(this.#parts.clock.nowMs());
  }

  /** Runs the queued proposals, unless the previous batch is uncommitted or expected writers are still missing. */
  release(): void {
    const { clock, node } = this.#parts;
    if (this.#parked.length > 0) this.#unpark();
    if (this.#awaitedIndex > 0 && node.basicStatus().commit >= this.#awaitedIndex) {
      this.#awaitedIndex = 0;
      this.#writers.batchCommitted(clock.nowMs());
    }
    if (this.#waiting.length === 0) return;
    if (this.#awaitedIndex > 0 || this.#writers.areMissing) {
      this.#timer ??= clock.setTimer(heldMsMax, () => {
        this.#timer = undefined;
        this.forget();
        this.#parts.onDue();
      });
      return;
    }
    const waiting = this.#waiting;
    this.clear();
    this.#writers.batchBegan();
    for (let i = 0; i < waiting.length; i++) waiting[i]!();
  }

  /** Drops all queued proposals and cancels the timer. */
  clear(): void {
    this.#waiting = [];
    this.#joined = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #submit(message: Message): void {
    const { clock, node } = this.#parts;
    if (node.step(message) !== "dropped" || this.#parkedBytes >= parkedBytesMax) return;
    if (this.#parked.length === 0) this.#parkedSinceMs = clock.nowMs();
    this.#parked.push(message);
    this.#parkedBytes += payloadsSize(message.entries);
  }

  /**
   * Submits the proposals that were parked during an election or transfer, if a leader accepts proposals now. They are
   * not parked again. Drops them if they have waited too long.
   */
  #unpark(): void {
    const { clock, node } = this.#parts;
    const { leader, transferee } = node.basicStatus();
    const isExpired = clock.nowMs() - this.#parkedSinceMs > parkedMsMax;
    if (!isExpired && (leader === noNode || transferee !== noNode)) return;
    const parked = this.#parked;
    this.#parked = [];
    this.#parkedBytes = 0;
    if (!isExpired) for (const message of parked) node.step(message);
  }
}
