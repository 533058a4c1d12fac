/**
 * A distributed mutual-exclusion lock.
 *
 * A process can lose its lock without noticing, for example while it is paused. To be safe against that, write in a
 * transaction with the lock's `guard`, or send its `revision` as a fencing token to a service that rejects tokens lower
 * than one it has seen.
 */
import { type Condition, Inspectable, ownGetters } from "../kv/index.ts";
import { guardOf, type Turn } from "./queue.ts";

/** An acquired lock, held until it is released or its lease is lost. */
export class Lock extends Inspectable {
  readonly #turn: Turn;

  /** @internal */
  constructor(turn: Turn) {
    super();
    exposeGetters(this);
    this.#turn = turn;
  }

  /** The key that represents this holder in the lock's queue. */
  get key(): string {
    return this.#turn.key;
  }

  /** Fencing token: the key's create revision, which increases with each new holder. */
  get revision(): number {
    return this.#turn.revision;
  }

  /** A transaction condition that is true only while the lock is held. It is valid in every namespace. */
  get guard(): Condition {
    return guardOf(this.#turn);
  }

  /** Aborts when the lock is released, its key is deleted, its lease may have expired, or the client is closed. */
  get signal(): AbortSignal {
    return this.#turn.lease.signal;
  }

  /** Whether the lock is still held according to local state. Sends no request. */
  get isHeld(): boolean {
    return this.#turn.lease.isHeld;
  }

  /** Releases the lock by revoking its lease. Call it when the work has ended, even if the client is closed. */
  release(): Promise<void> {
    return this.#turn.lease.end();
  }

  /** Returns the key, the fencing token and whether the lock is held, for `JSON.stringify` and `console.log`. */
  toJSON(): { key: string; revision: number; isHeld: boolean } {
    return { key: this.key, revision: this.revision, isHeld: this.isHeld };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#turn.lease[Symbol.asyncDispose]();
  }
}

const exposeGetters = ownGetters(Lock.prototype, ["key", "revision", "guard", "isHeld"]);
