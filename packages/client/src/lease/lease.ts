/**
 * A lease that this client keeps alive: keys put with it are there as long as it is. Its `signal` aborts when the lease is gone, so that
 * work which relies on it can stop.
 */
import type { EtcdError } from "../rpc/index.ts";

/** The duties of a lease's keeper. */
export interface LeaseKeeping {
  /** Ends the lease at the members. */
  revoke(lease: Lease): Promise<void>;
  /** Keeps it alive no longer. */
  forget(lease: Lease): void;
  /** Marks it as lost if its TTL has passed. */
  checkExpiry(lease: Lease): void;
}

/** A lease, held until it is revoked, lost or released. */
export class Lease {
  readonly id: bigint;
  /** Time that a member gives it after each sign of life; it may be longer than what was asked for. */
  readonly ttlSeconds: number;
  readonly #keeping: LeaseKeeping;
  readonly #lost = new AbortController();

  constructor({ id, ttlSeconds }: { readonly id: bigint; readonly ttlSeconds: number }, keeping: LeaseKeeping) {
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.#keeping = keeping;
  }

  /** Aborts when the lease is gone, or when it may be gone because no member could be reached in time. Its reason is an EtcdError. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** Whether the lease is held, as far as this client can know. */
  get isHeld(): boolean {
    // After a pause of this process, the keeper's timer may not have run yet.
    this.#keeping.checkExpiry(this);
    return !this.#lost.signal.aborted;
  }

  /** Ends the lease now; its keys are deleted. */
  revoke(): Promise<void> {
    return this.#keeping.revoke(this);
  }

  /** Stops renewing the lease. It expires with its keys, and `signal` aborts then. */
  release(): void {
    this.#keeping.forget(this);
  }

  /** Notes that the lease is gone. */
  lose(reason: EtcdError): void {
    this.#lost.abort(reason);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.isHeld ? this.revoke() : Promise.resolve();
  }
}
