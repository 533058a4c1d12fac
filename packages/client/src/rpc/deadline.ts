/**
 * Combines everything that can cancel a wait into one signal: the caller's signal, the timeout, and the loss of the
 * lease.
 */
import { type grpcCodes, wireErrors } from "@etcd-ts/proto";
import type { WireClock } from "@etcd-ts/wire";
import type { CallOptions } from "./call-options.ts";
import { EtcdError } from "./etcd-error.ts";

/** A timeout combined with abort signals; the first to fire cancels the wait. Call `end` when the wait is over. */
export class Deadline {
  readonly #controller = new AbortController();
  readonly #undo: (() => void)[] = [];
  readonly #clock: WireClock;
  /** Time at which the deadline expires; `Infinity` without a timeout. */
  readonly #dueMs: number;
  readonly #routing: CallOptions;
  /** A description of what currently blocks the wait. It becomes the `cause` of the timeout error. */
  obstacle: string | undefined;

  constructor(clock: WireClock, { signal, timeoutMs = Number.POSITIVE_INFINITY, ...routing }: CallOptions) {
    this.#routing = routing;
    this.#clock = clock;
    this.#dueMs = clock.nowMs() + timeoutMs;
    if (signal !== undefined) this.endWith(signal, () => errorOf("contextCanceled", signal.reason));
    if (timeoutMs === Number.POSITIVE_INFINITY) return;

    const timer = clock.setTimer(timeoutMs, () => {
      const cause = this.obstacle === undefined ? undefined : new Error(this.obstacle);
      this.#controller.abort(errorOf("contextDeadlineExceeded", cause));
    });
    this.#undo.push(() => timer.cancel());
  }

  /** Aborts when the wait is cancelled or times out. The reason is the EtcdError to throw. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether the wait has a finite timeout. */
  get hasTimeout(): boolean {
    return this.#dueMs !== Number.POSITIVE_INFINITY;
  }

  /** Options for calls made during the wait. With a timeout, they are retried until the deadline. */
  get callOptions(): CallOptions {
    const { signal } = this;
    if (!this.hasTimeout) return { ...this.#routing, signal };
    return { ...this.#routing, signal, timeoutMs: Math.max(1, this.#dueMs - this.#clock.nowMs()) };
  }

  /** Adds a signal that cancels the wait when it aborts. The wait then fails with the error that `reason` returns. */
  endWith(signal: AbortSignal, reason: () => EtcdError): void {
    const onAbort = (): void => this.#controller.abort(reason());
    if (signal.aborted) return onAbort();
    signal.addEventListener("abort", onAbort);
    this.#undo.push(() => signal.removeEventListener("abort", onAbort));
  }

  /** Throws the abort reason if the wait was cancelled or has timed out. */
  check(): void {
    if (this.signal.aborted) throw this.signal.reason;
  }

  /** Cancels the timer and removes the abort listeners. */
  end(): void {
    for (const undo of this.#undo.splice(0)) undo();
  }
}

/** Returns an EtcdError with etcd's status and message for an error code. */
export function errorOf(code: keyof typeof wireErrors, cause?: unknown): EtcdError {
  const { grpc, text }: { grpc: (typeof grpcCodes)[keyof typeof grpcCodes]; text: string } = wireErrors[code];
  return new EtcdError({ grpc, text }, cause === undefined ? {} : { cause });
}
