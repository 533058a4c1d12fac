/**
 * A write that carries a request ID, and so can be sent again when its member fails (ADR 0037). Each attempt is a
 * `UnaryCall`, which itself retries only what no member has processed.
 *
 * Invariant: while an attempt with an ID may take effect, the write is sent only with that ID, and only to members that
 * honour it. Bounds: one open attempt; no new attempt after the deadline or `retryTimeoutMs`.
 */
import { grpcCodes, methodRulesOf, requestMetadata, wireErrors } from "@etcd-ts/proto";
import { Backoff } from "./backoff.ts";
import type { CallOptions } from "./call-options.ts";
import type { Connection } from "./connection.ts";
import type { ClientRequestId } from "./credentials.ts";
import { EtcdError } from "./etcd-error.ts";
import { leavesDoubt, nextStep } from "./resend-rules.ts";
import { isStaleToken } from "./retry-rules.ts";
import { type CallContext, type Naming, UnaryCall, type UnaryRequest } from "./unary-call.ts";

const backoff = { minMs: 25, maxMs: 500 } as const;

/** An in-flight write with a request ID, including all its attempts. */
export class WriteWithId<Response> implements Naming<Response> {
  #context: CallContext;
  readonly #request: UnaryRequest<Response>;
  readonly #randomId: () => string;
  readonly #startedMs: number;
  /** The name that the application has chosen. The write is never sent under another, or without one. */
  readonly #ownName: ClientRequestId | undefined;
  #name: ClientRequestId | undefined;
  /** The error of the latest attempt that has ended and may take effect. */
  #doubt: EtcdError | undefined;
  #refusalCount = 0;
  #restartCount = 0;
  #backoff: Backoff | undefined;

  constructor(context: CallContext, request: UnaryRequest<Response>, randomId: () => string) {
    this.#context = context;
    this.#ownName = ownNameIn(request.options);
    this.#name = this.#ownName;
    this.#request = this.#ownName === undefined ? request : { ...request, options: withoutName(request.options) };
    this.#randomId = randomId;
    this.#startedMs = context.clock.nowMs();
  }

  /** Makes the first attempt, at the preferred member. */
  start(): void {
    new UnaryCall(this.#context, this.#request, this).start();
  }

  nameFor(attempt: UnaryCall<Response>, position: string | undefined): ClientRequestId | EtcdError | undefined {
    if (this.#ownName === undefined && this.#doubt === undefined) {
      // Nothing can take effect yet, so this attempt is free to choose.
      this.#name = position === undefined ? undefined : { id: this.#randomId(), position };
      this.#request.onSend?.();
    } else if (position === undefined) {
      return new EtcdError(wireErrors.requestIdUnsupported, { endpoint: attempt.connection?.target.url });
    }
    return this.#name;
  }

  onFinalError(attempt: UnaryCall<Response>, error: EtcdError): void {
    if (this.#ownName !== undefined) return attempt.cancel(error);

    // The attempt may go on under a new ID, for example after it has logged in again.
    this.#doubt = undefined;
    this.#name = undefined;
  }

  onFailure(attempt: UnaryCall<Response>, error: EtcdError): void {
    if (this.#name === undefined || attempt.isCancelled) return this.#request.reject(error);

    if (error.code === "timeout" && !this.#context.pool.budget.spend()) return this.#request.reject(error);

    const spare = this.#doubt !== undefined && isStaleToken(error) ? this.#context.spareCredentials?.() : undefined;
    if (spare !== undefined && spare !== this.#context.credentials) {
      this.#context = { ...this.#context, credentials: spare };
      return this.#resend(undefined, 0);
    }

    const isInDoubt = attempt.mayBeProcessed && leavesDoubt(error);
    const step = nextStep({
      error,
      isInDoubt,
      wasInDoubt: this.#doubt !== undefined,
      hasUntriedMembers: (isInDoubt ? this.#refusalCount : ++this.#refusalCount) < this.#context.pool.size,
      isOverdue: this.#isOverdue,
    });
    if (isInDoubt) this.#doubt = error;

    switch (step) {
      case "resend":
        this.#backoff ??= new Backoff(this.#context.random, backoff);
        return this.#resend(attempt.connection, this.#backoff.next());
      case "restart":
        return this.#ownName === undefined ? this.#restart(attempt.connection, error) : this.#request.reject(error);
      case "fail":
        return this.#request.reject(error);
      case "unknown":
        return this.#giveUp(error);
    }
  }

  /** Whether it is too late for another attempt. */
  get #isOverdue(): boolean {
    const { clock, retryTimeoutMs } = this.#context;
    return clock.nowMs() - this.#startedMs >= (this.#request.options.timeoutMs ?? retryTimeoutMs);
  }

  #resend(failed: Connection | undefined, delayMs: number): void {
    if (failed !== undefined) this.#context.pool.avoid(failed);
    new UnaryCall(this.#context, this.#remaining(), this).start(delayMs);
  }

  /** Begins again, once with a new position, and then as a write without an ID. */
  #restart(refusing: Connection | undefined, error: EtcdError): void {
    refusing?.client?.position.expire();
    this.#name = undefined;
    if (error.code === "requestIdTooOld" && this.#restartCount++ === 0) this.#resend(undefined, 0);
    else this.#continueWithoutId();
  }

  /**
   * Ends a write whose outcome cannot be found out. Lease calls are harmless to repeat, and are repeated as they are
   * without IDs.
   */
  #giveUp(cause: EtcdError): void {
    const isRepeatable = this.#ownName === undefined && methodRulesOf(this.#request.method.path).retry === "repeat";
    if (isRepeatable && !this.#isOverdue) return this.#continueWithoutId();

    const text = `the request may or may not have been applied: a further attempt failed with "${cause.message}"`;
    this.#request.reject(new EtcdError({ grpc: grpcCodes.unavailable, text }, { endpoint: cause.endpoint, cause }));
  }

  #continueWithoutId(): void {
    new UnaryCall(this.#context, this.#remaining()).start();
  }

  /** Returns the request with the time that is left until its deadline. */
  #remaining(): UnaryRequest<Response> {
    const { options } = this.#request;
    if (options.timeoutMs === undefined) return this.#request;

    const timeoutMs = this.#startedMs + options.timeoutMs - this.#context.clock.nowMs();
    return { ...this.#request, options: { ...options, timeoutMs } };
  }
}

/** Returns the request ID and position in a call's metadata, if it has an ID. The member reports a missing position. */
function ownNameIn({ metadata }: CallOptions): ClientRequestId | undefined {
  if (metadata === undefined) return undefined;

  const values = new Map(Object.entries(metadata).map(([name, value]) => [name.toLowerCase(), value]));
  const id = values.get(requestMetadata.id);
  return id === undefined ? undefined : { id, position: values.get(requestMetadata.position) ?? "" };
}

function withoutName(options: CallOptions): CallOptions {
  const names: readonly string[] = [requestMetadata.id, requestMetadata.position];
  const others = Object.entries(options.metadata ?? {}).filter(([name]) => !names.includes(name.toLowerCase()));
  return { ...options, metadata: Object.fromEntries(others) };
}
