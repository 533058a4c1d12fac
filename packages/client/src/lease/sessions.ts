/**
 * Decides when the lease of a lock, a campaign or a registration (a session) is revoked without the user's request.
 *
 * | session | the client is closed | no renewal succeeded within the TTL |
 * | --- | --- | --- |
 * | `registration` | revoked | left to expire, so that the key stays until it is put again |
 * | `waiting` in a queue | revoked | revoked |
 * | `holding` a lock or leadership | revoked when its holder releases it | revoked |
 * | `running` a `withLock` function | revoked when the function ends | revoked when the function ends |
 *
 * A lease whose TTL has passed needs revoking because a cluster restarts every TTL after an outage.
 */
import { services } from "@etcd-ts/proto";
import { type Caller, type CallOptions, EtcdError, isTransient, lastCallTimeoutMs } from "../rpc/index.ts";
import type { Lease } from "./lease.ts";

const { LeaseRevoke } = services.Lease;
const attemptTimeoutMs = 2_000;
const attemptPauseMs = 250;

/** The use of a session's lease; see the table at the top of this file. */
export type SessionState = "registration" | "waiting" | "holding" | "running";

/** Tracks the sessions of one client until their leases are revoked or have expired. */
export class Sessions {
  readonly #caller: Caller;
  readonly #states = new Map<Lease, SessionState>();
  /** IDs of the leases that the client has given up, but that the cluster may still have. */
  readonly #abandoned = new Set<bigint>();
  /** The `withLock` calls in progress, and the revocations that were sent after the client was closed. */
  readonly #unfinished = new Set<Promise<unknown>>();
  #isRetrying = false;
  #hasCrashed = false;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Records the current use of a session's lease. */
  set(lease: Lease, state: SessionState): void {
    this.#states.set(lease, state);
  }

  /** Stops tracking a session. Returns its state, or undefined if the lease needs no revocation. */
  take(lease: Lease): SessionState | undefined {
    const state = this.#states.get(lease);
    this.#states.delete(lease);
    return state;
  }

  /** Runs the function that holds a lock, including its release. Closing the client waits briefly for it. */
  run<Result>(lease: Lease, work: () => Promise<Result>): Promise<Result> {
    if (this.#states.has(lease)) this.set(lease, "running");
    return this.#track(work());
  }

  /** Handles a lease whose TTL has passed without an acknowledged renewal. */
  onLapsed(lease: Lease): void {
    if (this.#states.get(lease) === "running") return;

    const state = this.take(lease);
    if (state === "waiting" || state === "holding") void this.abandon(lease.id);
  }

  /**
   * Revokes a lease that nothing depends on any more, and never rejects. An open client retries in the background, and
   * resolves at once. A closed client makes one attempt, and resolves after it.
   */
  async abandon(id: bigint): Promise<void> {
    if (this.#hasCrashed) return;
    if (this.#caller.isClosed) {
      await this.#track(this.#caller.callAfterClose(LeaseRevoke, { id })).catch(() => {});
      return;
    }

    this.#abandoned.add(id);
    if (!this.#isRetrying) void this.#retry();
  }

  /** Makes one attempt to revoke each abandoned lease, and never rejects. */
  async revokeAbandoned({ signal }: CallOptions = {}): Promise<void> {
    const revoke = async (id: bigint): Promise<void> => {
      try {
        await this.#caller.call(LeaseRevoke, { id }, { signal, timeoutMs: attemptTimeoutMs });
      } catch (error) {
        if (error instanceof EtcdError && isTransient(error)) return;
      }
      this.#abandoned.delete(id);
    };
    await Promise.all([...this.#abandoned].map(revoke));
  }

  /** Prevents every further revocation, as the death of the process would. */
  crash(): void {
    this.#hasCrashed = true;
    this.#states.clear();
    this.#abandoned.clear();
    this.#unfinished.clear();
  }

  /** Revokes `revoking`, and every session that no work depends on. Call it while the client is closing. */
  onClose(revoking: Iterable<bigint>): void {
    if (this.#hasCrashed) return;

    const ids = new Set([...revoking, ...this.#abandoned]);
    for (const [lease, state] of this.#states) {
      if (state === "holding" || state === "running") continue;
      ids.add(lease.id);
      this.#states.delete(lease);
    }
    for (const id of ids) this.#caller.callLast(LeaseRevoke, { id });
  }

  /** Resolves when the holders that react to the closing have released their locks, or after `lastCallTimeoutMs`. */
  async released(): Promise<void> {
    if (this.#states.size === 0 && this.#unfinished.size === 0) return;

    const { clock } = this.#caller.ports;
    await new Promise<void>((resolve) => {
      const timer = clock.setTimer(lastCallTimeoutMs, resolve);
      // Wait for the end of the turn, so that a holder can react to its aborted signal.
      clock.endOfTurn(() => {
        void Promise.allSettled(this.#unfinished).then(() => {
          timer.cancel();
          resolve();
        });
      });
    });
  }

  #track<Result>(promise: Promise<Result>): Promise<Result> {
    const forget = (): void => void this.#unfinished.delete(promise);
    this.#unfinished.add(promise);
    promise.then(forget, forget);
    return promise;
  }

  /** Revokes the abandoned leases until none is left or the client is closed. The process may exit between attempts. */
  async #retry(): Promise<void> {
    const { clock } = this.#caller.ports;
    this.#isRetrying = true;
    while (this.#abandoned.size > 0 && !this.#caller.isClosed) {
      await new Promise<void>((resolve) => clock.setTimer(attemptPauseMs, resolve).unref?.());
      await this.revokeAbandoned();
    }
    this.#isRetrying = false;
  }
}
