// Linearizable reads without log entries (Raft thesis, section 6.4). For every read, the leader records its commit
// index, and uses the next heartbeats to check that it is still the leader. Reads are numbered within a term. A
// heartbeat carries the number of the newest read, and a response that echoes number n confirms every read up to n, so
// one round confirms any number of reads. At most `maxUnconfirmedReads` reads wait. Further reads are dropped, as any
// message may be, and their callers retry.

import type { Message } from "./message.ts";
import { noBytes } from "./types.ts";

/** How many reads may wait for a quorum at once. */
export const maxUnconfirmedReads = 65_536;

/** A read that waits for a quorum to confirm the leader. */
export interface UnconfirmedRead {
  request: Message;
  /** The leader's commit index at the time when it accepted the read request. */
  index: number;
}

/** The queue of a leader's reads that wait for a quorum in the current term. */
export class ReadOnlyQueue {
  readonly #acks = new Map<bigint, number>();
  #waiting: UnconfirmedRead[] = [];
  /** Sequence number of the last confirmed read. */
  #confirmed = 0;

  /** Map from a node ID to the highest read sequence number that the node has acknowledged. */
  get acks(): ReadonlyMap<bigint, number> {
    return this.#acks;
  }

  /** Queues a read. Returns false, without queuing it, if `maxUnconfirmedReads` reads are already waiting. */
  add(read: UnconfirmedRead): boolean {
    if (this.#waiting.length >= maxUnconfirmedReads) return false;
    this.#waiting.push(read);
    return true;
  }

  /**
   * Returns the `context` for heartbeats: the newest read's sequence number as 8 bytes, little endian. It is empty if
   * no read is waiting.
   */
  heartbeatContext(): Uint8Array {
    if (this.#waiting.length === 0) return noBytes;
    const context = new Uint8Array(8);
    // Written byte by byte, because a DataView would make V8 allocate a separate backing store for these few bytes.
    for (let i = 0, rest = this.#confirmed + this.#waiting.length; rest > 0; i++, rest = Math.floor(rest / 256))
      context[i] = rest % 256;
    return context;
  }

  /** Records a voter's echo of a heartbeat context. A context that is malformed, or names a future read, is ignored. */
  acknowledge(from: bigint, context: Uint8Array): void {
    if (context.length !== 8) return;
    let number = 0;
    for (let i = 7; i >= 0; i--) number = number * 256 + context[i]!;
    if (number > this.#confirmed + this.#waiting.length) return;
    this.#acks.set(from, Math.max(this.#acks.get(from) ?? 0, number));
  }

  /** Removes and returns the waiting reads whose sequence number is at most `number`. */
  confirm(number: number): UnconfirmedRead[] {
    if (number <= this.#confirmed) return [];
    const confirmed = this.#waiting.slice(0, number - this.#confirmed);
    this.#waiting = this.#waiting.slice(confirmed.length);
    this.#confirmed += confirmed.length;
    return confirmed;
  }

  /** Discards all pending reads, for a new term. */
  reset(): void {
    this.#acks.clear();
    this.#waiting = [];
    this.#confirmed = 0;
  }
}
