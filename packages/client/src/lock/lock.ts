/**
 * A lock that is held, by us alone among all who ask for its name.
 *
 * No lock can stop a process that has lost it without noticing, because it was asleep perhaps. What must not happen then belongs into a
 * transaction with the lock's `guard`, or is sent with its `revision` to a service that refuses smaller ones than it has seen.
 */
import type { Condition } from "../kv/index.ts";
import { guardOf, type Turn } from "./queue.ts";

/** Held until it is released, or until its lease is lost. */
export class Lock {
  readonly #turn: Turn;

  constructor(turn: Turn) {
    this.#turn = turn;
  }

  /** The key that stands for it. */
  get key(): string {
    return this.#turn.key;
  }

  /** A number that grows with every holder, to fence off those before. */
  get revision(): number {
    return this.#turn.revision;
  }

  /** Holds in a transaction as long as the lock is ours. */
  get guard(): Condition {
    return guardOf(this.#turn);
  }

  /** Aborts when the lock is released, its key is deleted, or its lease may have expired. */
  get signal(): AbortSignal {
    return this.#turn.lease.signal;
  }

  /** Whether the lock is held, as far as this process can know. */
  get isHeld(): boolean {
    return this.#turn.lease.isHeld;
  }

  /** Makes room for the next holder. */
  release(): Promise<void> {
    return this.isHeld ? this.#turn.lease.revoke() : Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
