/**
 * Retry policy of the commands that run until they are interrupted: they wait out an unavailable cluster, and log in
 * again when their token has expired, was lost in a restart, or predates a change of users or roles.
 */
import { type EtcdClient, EtcdError, type Interval, isStaleToken, services } from "@etcd-ts/client";
import { grpcCodes } from "@etcd-ts/proto";
import type { Shell } from "../ports/index.ts";

const delayMinMs = 50;
const delayMaxMs = 1_000;
const transientCodes: ReadonlySet<number> = new Set([
  grpcCodes.unavailable,
  grpcCodes.internal,
  grpcCodes.canceled,
  grpcCodes.deadlineExceeded,
]);
const anyKey: Interval = { key: new Uint8Array(1), rangeEnd: new Uint8Array() };

/** Options of a backoff; `signal` ends a wait early. */
export interface BackoffOptions {
  readonly shell: Shell;
  readonly signal?: AbortSignal | undefined;
}

/** Exponential backoff between the attempts of one operation. */
export class Backoff {
  readonly #client: EtcdClient;
  readonly #options: BackoffOptions;
  #delayMs = delayMinMs;

  constructor(client: EtcdClient, options: BackoffOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Starts again from the shortest delay; call it when an attempt has succeeded. */
  reset(): void {
    this.#delayMs = delayMinMs;
  }

  /** Waits for the current delay and doubles it. */
  async wait(): Promise<void> {
    await this.#options.shell.sleep(this.#delayMs, this.#options.signal);
    this.#delayMs = Math.min(2 * this.#delayMs, delayMaxMs);
  }

  /**
   * Replaces a stale token if needed, then waits before the next attempt. Rejects on a permanent error, unless the
   * signal has aborted.
   */
  async recover(error: unknown): Promise<void> {
    if (this.#options.signal?.aborted === true) return;
    // The Election service returns `lostWatcher` when its internal watch was refused, so treat that error like a stale
    // token.
    if (error instanceof EtcdError && (isStaleToken(error) || error.code === "lostWatcher")) {
      const refusal = await this.logInAgain(anyKey);
      if (refusal !== undefined && refusal.code !== "permissionDenied") throw refusal;
    } else if (!this.#isTransient(error)) throw error;
    await this.wait();
  }

  /**
   * Replaces a stale token by sending a Range request, because the client logs in again whenever a unary call needs it.
   * Returns the error if the cluster still refuses the read, and undefined if the read succeeded or failed with a
   * transient error.
   */
  async logInAgain({ key, rangeEnd }: Interval): Promise<EtcdError | undefined> {
    const request = { key: key.length === 0 ? anyKey.key : key, rangeEnd, countOnly: true, serializable: true };
    try {
      await this.#client.call(services.KV.Range, request, { signal: this.#options.signal });
      return undefined;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return this.#isTransient(error) ? undefined : error;
    }
  }

  /**
   * Repeats an idempotent operation until it succeeds. Rejects with a permanent error, or when the signal has aborted.
   */
  async retry<Result>(attempt: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        const result = await attempt();
        this.reset();
        return result;
      } catch (error) {
        if (this.#options.signal?.aborted === true) throw error;
        await this.recover(error);
      }
    }
  }

  #isTransient(error: unknown): boolean {
    if (!(error instanceof EtcdError) || this.#client.isClosed) return false;
    return transientCodes.has(error.grpc) || error.code === "canceled" || error.code === "deadlineExceeded";
  }
}
