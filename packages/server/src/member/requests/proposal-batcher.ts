/**
 * Lets a busy leader begin a batch only when the one before it is committed. Each batch costs every member a sync, messages and wake-ups,
 * however few entries it has; proposals that wait share them, and their entries take the commit index along. A few writers that
 * go on as soon as they are answered are waited for as well (`returning-writers.ts`).
 *
 * A leader with time to spare holds nothing back, because batches that overlap are answered sooner. Nor does a member that is alone.
 * Bound: nothing waits longer than `heldMsMax`, so neither far members nor lost ones hold proposals up. Each member's keep their order.
 */
import { type Message, MessageType, newMessage, payloadsSize, type RawNode } from "@etcd-ts/raft";
import type { Clock, Timer } from "../../ports/index.ts";
import { ReturningWriters } from "./returning-writers.ts";

const heldMsMax = 5;
/** Forwarded proposals are joined up to this size: beyond it, what a message costs is nothing beside its bytes. */
const joinedBytesMax = 64 * 1024;

/** Collaborators: a clock, the consensus core, and whoever drives it. */
export interface ProposalBatcherParts {
  readonly clock: Pick<Clock, "nowMs" | "setTimer" | "isBusy">;
  readonly node: Pick<RawNode, "step" | "basicStatus">;
  /** Proposals have waited long enough: `release` is to be called. */
  onDue(): void;
}

/** Keeps proposals, this member's and those that others forward, until their batch may begin. */
export class ProposalBatcher {
  readonly #parts: ProposalBatcherParts;
  readonly #writers = new ReturningWriters();
  #waiting: (() => void)[] = [];
  /** The last of the waiting messages, which later ones join. */
  #joined: Message | undefined;
  #joinedBytes = 0;
  /** Index of the last entry whose commit is waited for; 0 while none is. */
  #awaitedIndex = 0;
  #timer: Timer | undefined;

  constructor(parts: ProposalBatcherParts) {
    this.#parts = parts;
  }

  /** Takes what proposes when it is called. */
  add(propose: () => void): void {
    this.#waiting.push(propose);
  }

  /** Counts one proposal of this member for the next batch. */
  countOwn(): void {
    const wereMissing = this.#writers.areMissing;
    this.#writers.arrived(1);
    if (wereMissing && !this.#writers.areMissing) this.#parts.onDue();
  }

  /** Takes the proposals of another member. The core answers each message with an append to every follower, so it gets few. */
  forwarded(message: Message): void {
    const { entries } = message;
    const sizeBytes = payloadsSize(entries);
    this.#writers.arrived(entries.length);
    if (this.#joined === undefined || this.#joinedBytes + sizeBytes > joinedBytesMax) {
      const joined = newMessage(MessageType.prop, message.to);
      joined.from = message.from;
      joined.entries = [];
      this.#joined = joined;
      this.#joinedBytes = 0;
      this.add(() => this.#parts.node.step(joined));
    }
    this.#joinedBytes += sizeBytes;
    for (let i = 0; i < entries.length; i++) this.#joined.entries.push(entries[i]!);
  }

  /** Notes that entries up to this index have left for a follower. Committed ones, for one that catches up, are no batch. */
  sent(lastIndex: number): void {
    const { clock, node } = this.#parts;
    if (lastIndex <= this.#awaitedIndex || !clock.isBusy()) return;
    if (lastIndex > node.basicStatus().commit) this.#awaitedIndex = lastIndex;
  }

  /** Waits for no entry and no writer any more; to be called when the leader changes. */
  forget(): void {
    this.#awaitedIndex = 0;
    this.#writers.giveUp(this.#parts.clock.nowMs());
  }

  /** Runs what waits, unless the last batch or its writers are still waited for. */
  release(): void {
    const { clock, node } = this.#parts;
    if (this.#awaitedIndex > 0 && node.basicStatus().commit >= this.#awaitedIndex) {
      this.#awaitedIndex = 0;
      this.#writers.answered(clock.nowMs());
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

  /** Drops all proposals that wait. */
  clear(): void {
    this.#waiting = [];
    this.#joined = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
