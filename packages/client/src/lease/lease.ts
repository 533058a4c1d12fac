/**
 * A lease that the client keeps alive. Keys attached to it are deleted when it expires or is revoked. Its `signal`
 * aborts when the lease is lost, so that work which depends on it can stop.
 */
import type { EtcdError } from "../rpc/index.ts";

/** The operations that a `Lease` delegates to its `LeaseKeeper`. */
export interface LeaseKeeping {
  /** Revokes the lease in the cluster. */
  revoke(lease: Lease): Promise<void>;
  /** Revokes the lease if it is held, or if it belongs to a lock or leadership that the cluster may still have. */
  end(lease: Lease): Promise<void>;
  /** Calls `end` as a cleanup step, which never rejects. */
  dispose(lease: Lease): Promise<void>;
  /** Stops renewing the lease without revoking it. */
  forget(lease: Lease): void;
  /** Marks the lease as lost if its TTL has passed. */
  checkExpiry(lease: Lease): void;
  /** Keeps the process running until the lease is lost, even after the lease is released. */
  observe(lease: Lease): void;
}

/** A lease that is renewed automatically until it is revoked, released or lost. */
export class Lease {
  readonly id: bigint;
  /** The granted TTL, which each renewal restarts. It may be longer than the requested TTL. */
  readonly ttlSeconds: number;
  readonly #keeping: LeaseKeeping;
  readonly #lost = new AbortController();

  constructor({ id, ttlSeconds }: { readonly id: bigint; readonly ttlSeconds: number }, keeping: LeaseKeeping) {
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.#keeping = keeping;
  }

  /**
   * Aborts when the lease is revoked or expired, no renewal succeeded in time, or the client is closed. The reason is
   * an EtcdError.
   */
  get signal(): AbortSignal {
    this.#keeping.observe(this);
    const { signal } = this.#lost;
    if (!Object.hasOwn(signal, "aborted")) checkBeforeReads(signal, () => this.#keeping.checkExpiry(this));
    return signal;
  }

  /** Whether the lease is still valid according to the local clock. Sends no request. */
  get isHeld(): boolean {
    // After a pause of this process, the keeper's timer may not have run yet.
    this.#keeping.checkExpiry(this);
    return !this.#lost.signal.aborted;
  }

  /** Revokes the lease, which deletes the keys attached to it. */
  revoke(): Promise<void> {
    return this.#keeping.revoke(this);
  }

  /**
   * Stops renewing the lease. When the lease later expires, its keys are deleted and `signal` aborts. The process may
   * exit before that, unless `signal` is in use.
   */
  release(): void {
    this.#keeping.forget(this);
  }

  /**
   * Ends the lock or leadership that this lease belongs to. Rejects only if the lease was still held.
   * @internal
   */
  end(): Promise<void> {
    return this.#keeping.end(this);
  }

  /** Marks the lease as lost and aborts `signal`. Neither revokes the lease nor stops its renewals. */
  lose(reason: EtcdError): void {
    this.#lost.abort(reason);
  }

  /**
   * Returns the id and the TTL, for `JSON.stringify`. The id is a decimal string, which every method accepts in place
   * of a lease.
   */
  toJSON(): { id: string; ttlSeconds: number } {
    return { id: String(this.id), ttlSeconds: this.ttlSeconds };
  }

  /**
   * Revokes the lease. A failure is reported to `onWarning` instead of being thrown, so that it cannot replace the
   * outcome of an `await using` block.
   */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#keeping.dispose(this);
  }
}

/** Makes a signal call `check` before it reports its state. After a blocked event loop, no timer has run yet. */
function checkBeforeReads(signal: AbortSignal, check: () => void): void {
  for (const name of ["aborted", "reason", "throwIfAborted"]) {
    const get = (): unknown => {
      check();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get });
  }
}
