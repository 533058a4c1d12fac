/**
 * Keeps a lagging member from proposing a v2 change under an outdated authentication state. v2 log entries name no
 * user, so they cannot be authorized when they are applied, as those of v3 are. The member therefore catches up with
 * the cluster (a read index) before it authorizes the change.
 *
 * Once the v3 user `root` exists, a single entry can enable authentication, so every change waits. Until then, one read
 * index covers the changes of the next `freshMs`, so clusters without users pay almost nothing.
 */
import { catchUp } from "../../member/index.ts";
import type { Clock } from "../../ports/index.ts";

/** The clock and the member's methods that an `AuthBarrier` uses. */
export interface AuthBarrierParts {
  readonly clock: Clock;
  /** Returns whether this is the cluster's only member, in which case it cannot lag behind. */
  isAlone(): boolean;
  hasRootUser(): boolean;
  linearizableRead(done: (error?: Error) => void): void;
}

const freshMs = 250;

/** Keeps a lagging member from authorizing a v2 change against an outdated authentication state. */
export class AuthBarrier {
  readonly #parts: AuthBarrierParts;
  /** The time at which the latest successful read index request was started. */
  #caughtUpMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AuthBarrierParts) {
    this.#parts = parts;
  }

  /** Whether a v2 write must wait for `catchUp` before it is authorized. */
  get isNeeded(): boolean {
    const { clock, isAlone, hasRootUser } = this.#parts;
    return !isAlone() && (hasRootUser() || clock.nowMs() - this.#caughtUpMs > freshMs);
  }

  /**
   * Resolves to undefined when this member has applied everything that was committed before the call, or to the error
   * that prevented that.
   */
  async catchUp(): Promise<Error | undefined> {
    const startMs = this.#parts.clock.nowMs();
    const error = await catchUp(this.#parts);
    if (error === undefined) this.#caughtUpMs = Math.max(this.#caughtUpMs, startMs);
    return error;
  }
}
