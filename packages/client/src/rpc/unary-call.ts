/**
 * A unary call with retries, as allowed by retry-rules.ts. It settles exactly once, and then holds no timer or
 * listener.
 */
import { grpcCodes, type MethodInfo, methodRulesOf, needsQuorum, requestMetadata } from "@etcd-ts/proto";
import type { ClientCall, Metadata, WireClock } from "@etcd-ts/wire";
import type { CallOptions } from "./call-options.ts";
import type { Connection } from "./connection.ts";
import type { ConnectionPool } from "./connection-pool.ts";
import type { ClientRequestId, Credentials } from "./credentials.ts";
import { EtcdError } from "./etcd-error.ts";
import type { MonitoredCall } from "./link-monitor.ts";
import type { MemberLink } from "./member-link.ts";
import { isMovable, remedyFor } from "./retry-rules.ts";

/** The client state that all calls share. */
export interface CallContext {
  readonly clock: WireClock;
  readonly random: () => number;
  readonly pool: ConnectionPool;
  readonly credentials: Credentials;
  /** How long a call without a deadline is retried. */
  readonly retryTimeoutMs: number;
  /** How long a write without a deadline still waits at a member that was found unresponsive. */
  readonly keepaliveTimeoutMs: number;
  /** In-flight calls, which are cancelled when the client is closed. */
  readonly underWay: Set<{ cancel(error: EtcdError): void }>;
  /** Returns the credentials with which a write that may take effect is resent to a member that rejects its token. */
  spareCredentials?: () => Credentials | undefined;
}

/** The request, options and callbacks of a unary call. */
export interface UnaryRequest<Response> {
  readonly method: Pick<MethodInfo<unknown, Response>, "path" | "response">;
  readonly message: Uint8Array;
  readonly options: CallOptions;
  /** The connection that the call must use. If undefined, it may use any member. */
  readonly only: Connection | undefined;
  readonly resolve: (response: Response) => void;
  readonly reject: (error: unknown) => void;
  /**
   * Called before each attempt that reaches a member, unless an earlier attempt with the same request ID may take
   * effect.
   */
  readonly onSend?: (() => void) | undefined;
}

/**
 * A write with a request ID, as seen by the calls that are its attempts. It gets their errors instead of `reject`.
 */
export interface Naming<Response> {
  /**
   * Returns the name to send to a member, undefined to send none, or an error if the request must not go to that
   * member. `position` is undefined if the member does not honour request IDs.
   */
  nameFor(call: UnaryCall<Response>, position: string | undefined): ClientRequestId | EtcdError | undefined;
  /**
   * Reports that the request was applied with an error, which no other attempt can change. Unless cancelled, the call
   * then handles it.
   */
  onFinalError(call: UnaryCall<Response>, error: EtcdError): void;
  onFailure(call: UnaryCall<Response>, error: EtcdError): void;
}

const backoffMinMs = 25;
const backoffMaxMs = 500;
/** Maximum jitter that is added to a retry delay that a member requested. */
const spreadMaxMs = 1_000;
/**
 * The maximum number of retries after `authOldRevision` for a client with a fixed token. The retries cover a race with
 * a role change. An outdated JWT still fails.
 */
const oldRevisionRetriesMax = 2;
/**
 * The time after which an attempt of a blocking call, such as Lock, counts as having blocked. If such an attempt fails,
 * the retry timeout starts again.
 */
const blockedMs = 1_000;

/** An in-flight unary call, including its retries. */
export class UnaryCall<Response> {
  /** The connection that the call has chosen last. */
  connection: Connection | undefined;
  /** Whether a member may have processed the request that was sent last. */
  mayBeProcessed = false;
  /** Whether the call has ended through its signal, its deadline, or the closing of the client. */
  isCancelled = false;
  readonly #context: CallContext;
  readonly #request: UnaryRequest<Response>;
  readonly #naming: Naming<Response> | undefined;
  /** Whether the request that was sent last had a request ID. */
  #hasRequestId = false;
  /** The deadline of the call; `Infinity` without a timeout. */
  readonly #dueMs: number;
  /** The time from which `retryTimeoutMs` counts. */
  #startedMs: number;
  #attemptCount = 0;
  #hasLoggedInAgain = false;
  #hasMoved = false;
  #oldRevisionCount = 0;
  /** The attempt in flight, if there is one. */
  #sent: { readonly connection: Connection; readonly link: MemberLink; readonly atMs: number } | undefined;
  #lastError: EtcdError | undefined;
  #wireCall: ClientCall | undefined;
  #timer: { cancel(): void } | undefined;
  #isSettled = false;
  /** The link at which the call waits for a position or a response, if there is another member to move to. */
  #monitored: (MonitoredCall & { readonly link: MemberLink }) | undefined;
  readonly #onAbort = (): void => {
    const { signal } = this.#request.options;
    // Treat `AbortSignal.timeout` like a deadline: the member may be unresponsive.
    const isTimeout = (signal?.reason as Error | undefined)?.name === "TimeoutError";
    if (isTimeout) this.#avoidMember();
    this.cancel(cancelled(signal));
  };

  constructor(context: CallContext, request: UnaryRequest<Response>, naming?: Naming<Response>) {
    this.#context = context;
    this.#naming = naming;
    this.#request = request;
    const { timeoutMs } = request.options;
    this.#startedMs = context.clock.nowMs();
    this.#dueMs = timeoutMs === undefined ? Number.POSITIVE_INFINITY : this.#startedMs + timeoutMs;
  }

  /** Makes the first attempt after `delayMs`, unless the signal has aborted already. */
  start(delayMs = 0): void {
    const { signal } = this.#request.options;
    if (signal?.aborted === true) return this.cancel(cancelled(signal));
    signal?.addEventListener("abort", this.#onAbort);
    this.#context.underWay.add(this);

    if (delayMs > 0) this.#attemptAfter(delayMs);
    else this.#attempt();
  }

  /** Cancels the call and rejects with the given error. */
  cancel(error: EtcdError): void {
    this.isCancelled = true;
    this.#end(error);
  }

  #end(error: EtcdError): void {
    if (!this.#settle()) return;
    this.#wireCall?.cancel();
    this.#reject(error);
  }

  #reject(error: EtcdError): void {
    if (this.#naming === undefined) this.#request.reject(error);
    else this.#naming.onFailure(this, error);
  }

  #attempt(): void {
    if (this.#isSettled) return;
    this.#attemptCount++;
    this.mayBeProcessed = false;
    const { pool, credentials } = this.#context;
    const connection = this.#request.only ?? pool.preferred;
    const link = connection?.client;
    const isReady = link !== undefined && !credentials.needsToken && this.#positionWait(link) === undefined;
    if (isReady) this.#send(connection!);
    else void this.#prepare(connection);
  }

  /** Returns a promise if the call needs a log position that the link does not have yet (`LogPosition.prepare`). */
  #positionWait(link: MemberLink): Promise<void> | undefined {
    return this.#naming === undefined ? undefined : link.position.prepare(this.#context.clock.nowMs());
  }

  /** Connects to a member and obtains a token and a log position, as needed, within the call's deadline. */
  async #prepare(connection: Connection | undefined): Promise<void> {
    const { pool, credentials, clock } = this.#context;
    if (this.#dueMs !== Number.POSITIVE_INFINITY) {
      this.#timer = clock.setTimer(this.#dueMs - clock.nowMs(), () => this.#expire());
    }
    try {
      if (credentials.needsToken) await credentials.renew(credentials.token);
      const found = connection ?? (await pool.find());
      this.connection = found;
      const link = await found.open();
      if (this.#isSettled) return;

      const positionWait = this.#positionWait(link);
      if (positionWait !== undefined) {
        const attemptCount = this.#attemptCount;
        this.#monitor(link);
        await positionWait;
        if (this.#isSettled || this.#attemptCount !== attemptCount) return;
      }

      this.#endAttempt();
      this.#send(found);
    } catch (error) {
      this.#timer?.cancel();
      if (this.#isSettled) return;
      if (error instanceof EtcdError) this.#fail(error, { isUnprocessed: true, connection });
      else this.cancel(error as EtcdError);
    }
  }

  #send(connection: Connection): void {
    const { client, target } = connection;
    const { method, message } = this.#request;
    const { clock, credentials } = this.#context;

    if (client === undefined) {
      const text = `connection error: lost ${target.url}`;
      return this.#fail(new EtcdError({ grpc: grpcCodes.unavailable, text }), { isUnprocessed: true, connection });
    }

    const timeoutMs = this.#dueMs === Number.POSITIVE_INFINITY ? undefined : this.#dueMs - clock.nowMs();
    if (timeoutMs !== undefined && timeoutMs <= 0) return this.#expire();

    this.connection = connection;
    const name = this.#naming?.nameFor(this, client.position.value);
    if (name instanceof EtcdError) return this.#end(name);
    if (this.#naming === undefined) this.#request.onSend?.();
    this.#hasRequestId = name !== undefined;
    this.mayBeProcessed = true;

    const token = credentials.token;

    const sent = { connection, link: client, atMs: clock.nowMs() };
    this.#sent = sent;
    this.#wireCall = client.unary(method.path, message, this.#headersOf(name, timeoutMs), (result) => {
      if (this.#sent !== sent) return;
      this.#endAttempt();
      if (result.ok) {
        client.monitor.onSuccess(method.path, message);
        return this.#succeed(result.message);
      }
      if (result.code === grpcCodes.deadlineExceeded) client.monitor.check();

      const { isUnprocessed } = result;
      const error = errorOf(result, target.url);
      this.mayBeProcessed = !isUnprocessed;
      if (error.isFinal) this.#naming?.onFinalError(this, error);
      if (!this.#isSettled) this.#fail(error, { isUnprocessed, connection, token, sentMs: sent.atMs });
    });
    if (token !== undefined) credentials.recheck(() => this.#sent === sent && this.#repeat());
    this.#monitor(client);
  }

  #monitor(link: MemberLink): void {
    const { method, message, only } = this.#request;
    if (only !== undefined || this.#context.pool.size === 1) return;

    const isOpenEnded = methodRulesOf(method.path).isBlocking === true;
    this.#monitored = { link, waitedSteps: 0, isOpenEnded, sizeBytes: message.length, move: () => this.#move() };
    link.monitor.expect(this.#monitored);
  }

  /** Leaves a member that the failure detector has found bad, as far as that is safe for this call. */
  #move(): void {
    const { method, message } = this.#request;
    if (this.#sent === undefined) return this.#repeat();
    if (this.#hasRequestId) return this.#endInDoubt();

    if (isMovable(method.path)) {
      // Move at most once: a request that is expensive enough to stall a member must not stall every member in turn.
      if (!this.#hasMoved) this.#repeat();
      this.#hasMoved = true;
    } else if (needsQuorum(method.path, message)) this.#limitWait(this.#sent.link);
  }

  /** Sends the next call to another member, because this one has used up its time while it waited for its member. */
  #avoidMember(): void {
    if (this.#monitored === undefined) return;
    this.#monitored.link.monitor.check();
    this.#context.pool.avoid(this.connection!);
  }

  #headersOf(name: ClientRequestId | undefined, timeoutMs: number | undefined): Parameters<MemberLink["unary"]>[2] {
    const { credentials } = this.#context;
    const { options } = this.#request;
    if (name === undefined) return { timeoutMs, metadata: credentials.metadataOf(options) };

    const { id, position } = name;
    if (options.metadata === undefined) {
      return { timeoutMs, metadata: credentials.metadataAt(position, options), unique: [requestMetadata.id, id] };
    }

    // The application's metadata may differ for each call, and so is not worth sharing.
    const metadata = { ...options.metadata, [requestMetadata.position]: position, [requestMetadata.id]: id };
    return { timeoutMs, metadata: credentials.metadataOf({ ...options, metadata }) };
  }

  /** Fails a write without a deadline, unless its member recovers. It is not repeated: it may have been applied. */
  #limitWait({ monitor }: MemberLink): void {
    const { clock, keepaliveTimeoutMs } = this.#context;
    const hasDeadline = this.#dueMs !== Number.POSITIVE_INFINITY;
    if (hasDeadline || keepaliveTimeoutMs === Number.POSITIVE_INFINITY) return;

    // Decide once pending input is read, so that a stall of this process is not mistaken for a silent member.
    this.#timer?.cancel();
    this.#timer = clock.setTimer(keepaliveTimeoutMs, () => clock.endOfTurn(() => monitor.isBad && this.#endInDoubt()));
  }

  #endInDoubt(): void {
    const text = "the member does not respond, so the request may or may not have been applied";
    this.#end(new EtcdError({ grpc: grpcCodes.unavailable, text }, { endpoint: this.connection?.target.url }));
  }

  /** Cancels the current attempt, which is not expected to get a response, and starts a new attempt. */
  #repeat(): void {
    this.#endAttempt();
    this.#wireCall?.cancel();
    this.#attempt();
  }

  #endAttempt(): void {
    this.#monitored?.link.monitor.remove(this.#monitored);
    this.#monitored = undefined;
    this.#sent = undefined;
    this.#timer?.cancel();
  }

  #succeed(message: Uint8Array): void {
    this.#settle();
    const { pool } = this.#context;
    pool.lastError = undefined;
    pool.budget.earn();

    const { method, only, resolve } = this.#request;
    let response: Response;
    try {
      response = method.response.decode(message);
    } catch (cause) {
      const status = { grpc: grpcCodes.internal, text: "the answer cannot be decoded" };
      return this.#reject(new EtcdError(status, { cause }));
    }

    if (only === undefined) pool.observe(response);
    resolve(response);
  }

  #fail(
    error: EtcdError,
    about: { isUnprocessed: boolean; connection: Connection | undefined; token?: string | undefined; sentMs?: number },
  ): void {
    const { pool, credentials, clock, retryTimeoutMs } = this.#context;
    const { method, only } = this.#request;
    this.#lastError = error;
    if (error.retryAfterMs !== undefined) return this.#retryAfter(error.retryAfterMs, error);

    const remedy = remedyFor({
      path: method.path,
      error,
      isUnprocessed: about.isUnprocessed,
      hasRequestId: this.#hasRequestId,
      hasOtherMembers: only === undefined && pool.size > 1,
      hasPassword: credentials.hasPassword,
    });
    const isOutdated = error.code === "authOldRevision" && about.token !== undefined && !credentials.hasPassword;
    if (isOutdated && ++this.#oldRevisionCount > oldRevisionRetriesMax) return this.#end(error);
    const nowMs = clock.nowMs();

    const hasBlocked = methodRulesOf(method.path).isBlocking === true && nowMs - (about.sentMs ?? nowMs) >= blockedMs;
    // Start the retry timeout now: the time that the first attempt or a blocked attempt took to fail, such as a
    // keepalive timeout, does not count as time spent retrying.
    if (about.sentMs !== undefined && (this.#attemptCount === 1 || hasBlocked)) this.#startedMs = nowMs;

    // A member that missed a deadline or cannot write may be frozen or partitioned, so the next call tries another.
    const isSuspect =
      remedy === "retry" || error.grpc === grpcCodes.deadlineExceeded || error.grpc === grpcCodes.unavailable;
    if (isSuspect && about.connection !== undefined) pool.avoid(about.connection);
    if (remedy === "retry") pool.lastError = error;
    if (remedy === "authenticate") credentials.expire(about.token);

    // Log in again without a delay only the first time, or after a blocking call has waited. That avoids a tight loop
    // against a member that rejects every token.
    if (remedy === "authenticate" && (!this.#hasLoggedInAgain || hasBlocked)) {
      this.#hasLoggedInAgain = true;
      return this.#attempt();
    }

    const hasTimedOut = this.#dueMs === Number.POSITIVE_INFINITY && nowMs - this.#startedMs >= retryTimeoutMs;
    if (remedy === "fail" || hasTimedOut) this.#end(error);
    else this.#retryLater();
  }

  /**
   * Retries after the delay that the member requested, or fails at once if that would pass the deadline. Jitter, which
   * grows with each attempt, keeps calls that were rejected together from retrying together.
   */
  #retryAfter(delayMs: number, error: EtcdError): void {
    const { clock, random, retryTimeoutMs } = this.#context;
    const dueMs = this.#dueMs === Number.POSITIVE_INFINITY ? this.#startedMs + retryTimeoutMs : this.#dueMs;
    const spareMs = dueMs - clock.nowMs() - delayMs;
    if (spareMs < backoffMinMs) return this.#end(error);
    const spreadMs = Math.min(spreadMaxMs, spareMs / 2, 2 ** (this.#attemptCount + 1));
    this.#timer = clock.setTimer(delayMs + random() * spreadMs, () => this.#attempt());
  }

  /** Retries immediately at the next member, and backs off after each round through all members. */
  #retryLater(): void {
    const { pool, random } = this.#context;
    const roundSize = this.#request.only === undefined ? pool.size : 1;
    if (this.#attemptCount % roundSize !== 0) return this.#attempt();

    const round = this.#attemptCount / roundSize;
    this.#attemptAfter(Math.min(backoffMaxMs, backoffMinMs * 2 ** (round - 1)) * (0.9 + 0.2 * random()));
  }

  /** Makes an attempt after a delay, or fails at the deadline if that comes first. */
  #attemptAfter(delayMs: number): void {
    const { clock } = this.#context;
    const leftMs = this.#dueMs - clock.nowMs();
    this.#timer = clock.setTimer(Math.max(0, Math.min(delayMs, leftMs)), () => {
      if (leftMs <= delayMs) this.#expire();
      else this.#attempt();
    });
  }

  #expire(): void {
    this.#avoidMember();
    const status = { grpc: grpcCodes.deadlineExceeded, text: "context deadline exceeded" };
    this.cancel(new EtcdError(status, { cause: this.#lastError ?? this.#context.pool.lastError }));
  }

  /** Releases the timer and listeners. Returns false if the call had already settled. */
  #settle(): boolean {
    if (this.#isSettled) return false;
    this.#isSettled = true;
    this.#endAttempt();
    this.#context.underWay.delete(this);
    this.#request.options.signal?.removeEventListener("abort", this.#onAbort);
    return true;
  }
}

/** Returns the error for a call that was cancelled by its signal. */
export function cancelled(signal: AbortSignal | undefined): EtcdError {
  return new EtcdError({ grpc: grpcCodes.canceled, text: "context canceled" }, { cause: signal?.reason });
}

/** Converts the gRPC status of a failed call to an EtcdError. */
export function errorOf(
  end: { readonly code: number; readonly message: string; readonly trailers?: Metadata },
  endpoint: string,
): EtcdError {
  const pushback = end.code === grpcCodes.resourceExhausted ? end.trailers?.get("grpc-retry-pushback-ms") : undefined;
  const retryAfterMs = pushback !== undefined && /^\d+$/.test(pushback) ? Number(pushback) : undefined;
  const isFinal = end.trailers?.get(requestMetadata.outcome) === "final";
  return new EtcdError({ grpc: end.code, text: end.message }, { endpoint, retryAfterMs, isFinal });
}
