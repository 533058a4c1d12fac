/**
 * Keeps the leases of a client alive: one renewal every third of the TTL, all on one stream. If a member does not
 * respond within a sixth of the TTL, the client fails over to the next member. A lease counts as lost when its TTL has
 * passed on the local clock since the last acknowledged renewal was sent. That moment is never later than the one at
 * which the cluster expires the lease.
 *
 * A member ends the whole stream when it rejects one renewal. The rejected lease then gets its own stream until it is
 * renewed again or expires, so that it cannot block the renewal of the others.
 */
import {
  grpcCodes,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  services,
  wireErrors,
} from "@etcd-ts/proto";
import { checkCount, checkId, optionsCheck } from "../arguments/index.ts";
import {
  Backoff,
  type Caller,
  type CallOptions,
  callUsage,
  EtcdError,
  isTransient,
  type StreamCall,
} from "../rpc/index.ts";
import { Lease, type LeaseKeeping } from "./lease.ts";
import { type SessionState, Sessions } from "./sessions.ts";

const { LeaseGrant, LeaseRevoke, LeaseKeepAlive } = services.Lease;
const backoffMinMs = 50;
const backoffMaxMs = 500;
const checkIntervalMs = 20;
/**
 * The maximum backoff during an outage, as a fraction of the time until the first lease with a pending renewal expires.
 */
const backoffShareMax = 0.05;
/**
 * The number of consecutive refusals on the shared keepalive stream after which every lease with a pending renewal is
 * moved to its own stream. Before that, each refusal moves only the lease with the oldest pending renewal.
 */
const refusalsMax = 3;
/**
 * The maximum time that a cleanup, such as the release of a lock after `withLock`, waits for its lease to be revoked.
 */
const cleanupWaitMs = 5_000;

const closedText = "the lease is no longer renewed, because the client is closed";

const checkLeaseOptions = optionsCheck({ id: checkId }, { ID: "use id" });

type RenewalStream = StreamCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;

interface Held {
  readonly lease: Lease;
  /** Earliest time at which the cluster may expire the lease, on the local clock. */
  expiresMs: number;
  /** Time of the next renewal; `Infinity` once the lease is released. */
  dueMs: number;
  /** When the unacknowledged renewal was sent; undefined if no renewal is pending. */
  sentMs: number | undefined;
  /** Whether this lease is renewed on its own stream instead of the shared one. */
  isIsolated: boolean;
  ownStream: RenewalStream | undefined;
  /** Error of the last failed renewal; reported as the cause if the lease is lost. */
  lastError: EtcdError | undefined;
}

/** Options for granting a lease. */
export interface LeaseOptions extends CallOptions {
  /** Id to request for the lease. Default: the member chooses one. */
  readonly id?: bigint;
}

/** Grants and renews the leases of one client. */
export class LeaseKeeper implements LeaseKeeping {
  readonly sessions: Sessions;
  readonly #caller: Caller;
  readonly #backoff: Backoff;
  readonly #held = new Map<bigint, Held>();
  /**
   * The leases that keep Node from exiting: those being renewed, and those whose `signal` must still abort when they
   * expire.
   */
  readonly #active = new Set<Lease>();
  readonly #observed = new WeakSet<Lease>();
  /** IDs of the leases whose revocation is in flight. Closing the client cancels those calls, and sends them again. */
  readonly #revoking = new Set<bigint>();
  #stream: RenewalStream | undefined;
  /** Leases with an unacknowledged renewal on the shared stream, in the order sent. */
  readonly #pending = new Set<Held>();
  #refusalCount = 0;
  /** The number of grants in flight. */
  #grantCount = 0;
  #timer: { cancel(): void; unref?(): void } | undefined;
  #timerMs = 0;
  /** The earliest time at which the shared keepalive stream may be reopened after a failure. */
  #pausedUntilMs = 0;

  constructor(caller: Caller) {
    this.#caller = caller;
    this.sessions = new Sessions(caller);
    this.#backoff = new Backoff(caller.ports.random, { minMs: backoffMinMs, maxMs: backoffMaxMs });
    const onJump = async (byMs: number, spared?: ReadonlySet<bigint>) => this.#followJump(byMs, spared);
    const unsubscribe = caller.ports.clockJumps?.subscribe(Object.assign(onJump, { renewals: () => this.#renewals() }));
    caller.onClose((error) => {
      unsubscribe?.();
      this.sessions.onClose(this.#revoking);
      for (const { lease } of [...this.#held.values()]) this.#lose(lease, leaseLost(closedText, error));
    });
  }

  /** Grants a lease and keeps it alive. */
  async grant(ttlSeconds: number, options: LeaseOptions = {}): Promise<Lease> {
    this.#caller.warnings.checkUnused(options, callUsage("lease", checkLeaseOptions.names));

    const { clock } = this.#caller.ports;
    // The TTL counts from the first attempt that may have granted the lease, because earlier, failed attempts may have
    // taken long.
    let grantedMs = clock.nowMs();
    const request = { ttl: checkCount(ttlSeconds, "ttlSeconds"), id: checkLeaseOptions(options).id ?? 0n };
    const granting = this.#caller.call(LeaseGrant, request, options, () => {
      grantedMs = clock.nowMs();
    });
    this.#grantCount++;
    const { id, ttl } = await granting.catch((error: unknown) => {
      this.#grantCount--;
      throw error;
    });
    // Not in `finally`, which would run some microtasks before the lease is held.
    this.#grantCount--;

    const lease = new Lease({ id, ttlSeconds: ttl }, this);
    const earlier = this.#held.get(id);
    if (earlier !== undefined) this.#expire(earlier.lease);
    if (this.#caller.isClosed) {
      this.#lose(lease, leaseLost(closedText));
      return lease;
    }
    const times = { expiresMs: grantedMs + 1000 * ttl, dueMs: grantedMs + intervalMsOf(lease), sentMs: undefined };
    this.#held.set(id, { lease, ...times, isIsolated: false, ownStream: undefined, lastError: undefined });
    this.#activate(lease);
    this.#wakeAt(times.dueMs);
    return lease;
  }

  /** Grants the lease of a lock, a campaign or a registration. `Sessions` decides when it is revoked. */
  async grantSession(ttlSeconds: number, state: SessionState, options: CallOptions): Promise<Lease> {
    const lease = await this.grant(ttlSeconds, options);
    if (lease.isHeld) this.sessions.set(lease, state);
    return lease;
  }

  async revoke(lease: Lease): Promise<void> {
    const { id } = lease;
    const isSession = this.sessions.take(lease) !== undefined;
    this.#revoking.add(id);
    this.#lose(lease, leaseLost("the lease was revoked by this client"));

    try {
      await this.#caller.call(LeaseRevoke, { id }, { timeoutMs: 1000 * lease.ttlSeconds });
    } catch (error) {
      // Ignore `leaseNotFound`: the lease has already expired, which has the same effect as revoking it.
      if (error instanceof EtcdError && error.code === "leaseNotFound") return;
      if (isSession && !this.#caller.isClosed) void this.sessions.abandon(id);
      throw error;
    } finally {
      this.#revoking.delete(id);
    }
  }

  async end(lease: Lease): Promise<void> {
    if (lease.isHeld) await this.revoke(lease);
    else if (this.sessions.take(lease) !== undefined) await this.sessions.abandon(lease.id);
  }

  dispose(lease: Lease): Promise<void> {
    return this.awaitCleanup(this.end(lease));
  }

  /**
   * Waits up to `cleanupWaitMs` for a lease revocation. After that, the revocation continues in the background. A
   * failure is reported to `onWarning` instead of being thrown.
   */
  awaitCleanup(revocation: Promise<void>): Promise<void> {
    const { ports, warnings } = this.#caller;
    const ended = revocation.catch((error: Error) => {
      if (this.#caller.isClosed) return;
      warnings.notice(`failed to revoke a lease, so its lock or keys may remain until its TTL ends: ${error.message}`);
    });

    return new Promise((resolve) => {
      const timer = ports.clock.setTimer(cleanupWaitMs, resolve);
      void ended.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  forget(lease: Lease): void {
    const held = this.#find(lease);
    if (held === undefined) return;
    this.#abandonRenewal(held);
    held.dueMs = Number.POSITIVE_INFINITY;
    if (!this.#observed.has(lease)) this.#deactivate(lease);
  }

  observe(lease: Lease): void {
    this.#observed.add(lease);
    if (this.#find(lease) !== undefined) this.#activate(lease);
  }

  checkExpiry(lease: Lease): void {
    const held = this.#find(lease);
    if (held !== undefined && this.#nowMs >= held.expiresMs) this.#lapse(held);
  }

  get #nowMs(): number {
    return this.#caller.ports.clock.nowMs();
  }

  /** Returns the state of this lease object, ignoring a newer lease that reuses its id. */
  #find(lease: Lease): Held | undefined {
    const held = this.#held.get(lease.id);
    return held?.lease === lease ? held : undefined;
  }

  /**
   * Schedules `#check` for `dueMs`, unless it is already scheduled earlier. The delay is at least `checkIntervalMs`, so
   * that one run handles all leases that are due at about the same time.
   */
  #wakeAt(dueMs: number): void {
    if (this.#held.size === 0 || (this.#timer !== undefined && this.#timerMs <= dueMs)) return;
    this.#timer?.cancel();
    this.#timerMs = Math.max(dueMs, this.#nowMs + checkIntervalMs);
    this.#timer = this.#caller.ports.clock.setTimer(this.#timerMs - this.#nowMs, () => {
      this.#timer = undefined;
      this.#check();
    });
    if (this.#active.size === 0) this.#timer.unref?.();
  }

  #activate(lease: Lease): void {
    const wasIdle = this.#active.size === 0;
    this.#active.add(lease);
    if (!wasIdle || this.#timer === undefined) return;
    // Replaces the timer with one that keeps the process alive.
    this.#cancelTimer();
    this.#wakeAt(this.#timerMs);
  }

  /** Removes a lease from `#active`. If it was the last one, ends the shared stream and lets the process exit. */
  #deactivate(lease: Lease): void {
    if (!this.#active.delete(lease) || this.#active.size > 0) return;
    this.#timer?.unref?.();
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel(leaseGone());
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Returns the IDs of the leases that are being renewed, and whether a grant in flight may add one. */
  #renewals(): { ids: bigint[]; isGranting: boolean } {
    const renewed = [...this.#held.values()].filter(({ dueMs }) => dueMs !== Number.POSITIVE_INFINITY);
    return { ids: renewed.map(({ lease }) => lease.id), isGranting: this.#grantCount > 0 };
  }

  /**
   * Handles a jump of the cluster's clock: marks expired leases as lost, and renews the others before they expire. The
   * `spared` leases have lost no time.
   */
  #followJump(byMs: number, spared: ReadonlySet<bigint> | undefined): void {
    const nowMs = this.#nowMs;
    for (const held of [...this.#held.values()]) {
      if (spared?.has(held.lease.id)) continue;

      const ttl = this.#caller.ports.clockJumps?.timeToLive?.(held.lease.id);
      if (ttl !== undefined && ttl < 0) {
        this.#expire(held.lease);
        continue;
      }

      // Our estimate and the member's TTL both give a lower bound for the expiry, so use the later one. The member's
      // TTL is rounded to whole seconds, but reflects renewals that are still in flight.
      held.expiresMs = Math.max(held.expiresMs - byMs, nowMs + 1000 * (ttl ?? 0));
      if (held.dueMs !== Number.POSITIVE_INFINITY) held.dueMs = Math.min(held.dueMs, (nowMs + held.expiresMs) / 2);
      this.checkExpiry(held.lease);
      this.#wakeAt(Math.min(held.dueMs, held.expiresMs));
    }
  }

  #check(): void {
    const nowMs = this.#nowMs;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const held of this.#held.values()) {
      if (nowMs >= held.expiresMs) {
        this.#lapse(held);
        continue;
      }

      if (nowMs >= deadlineMsOf(held)) {
        const error = new EtcdError({ grpc: grpcCodes.unavailable, text: "the member does not respond" });
        (held.ownStream ?? this.#stream)?.leave(error);
      }

      if (nowMs >= held.dueMs) this.#renew(held, nowMs);
      nextMs = Math.min(nextMs, held.dueMs, held.expiresMs, deadlineMsOf(held));
    }

    this.#wakeAt(nextMs);
  }

  #renew(held: Held, nowMs: number): void {
    if (!held.isIsolated && this.#stream === undefined && nowMs < this.#pausedUntilMs) {
      held.dueMs = this.#pausedUntilMs;
      return;
    }

    held.sentMs = nowMs;
    held.dueMs = nowMs + intervalMsOf(held.lease);
    if (held.isIsolated) return this.#renewAlone(held);

    this.#stream ??= this.#openShared();
    this.#pending.add(held);
    this.#stream.send({ id: held.lease.id });
  }

  #openShared(): RenewalStream {
    const stream: RenewalStream = this.#caller.open(LeaseKeepAlive, {
      onMessage: ({ id, ttl }) => {
        const held = this.#held.get(id);
        this.#backoff.reset();
        if (held !== undefined && this.#pending.has(held)) this.#acknowledge(held, ttl);
        if (this.#pending.size === 0) this.#refusalCount = 0;
      },
      onEnd: (error) => {
        if (this.#stream === stream) this.#recover(error);
      },
    });
    return stream;
  }

  #renewAlone(held: Held): void {
    const stream: RenewalStream = this.#caller.open(LeaseKeepAlive, {
      onMessage: ({ ttl }) => {
        held.isIsolated = false;
        this.#acknowledge(held, ttl);
      },
      onEnd: (error) => {
        if (held.ownStream !== stream) return;
        // A failure other than a refusal is not specific to this lease, so move the lease back to the shared stream,
        // which retries with backoff.
        held.isIsolated = isRefusal(error);
        this.#retryAt(held, { dueMs: this.#nowMs + (held.isIsolated ? intervalMsOf(held.lease) / 2 : 0), error });
      },
    });
    held.ownStream = stream;
    stream.send({ id: held.lease.id });
  }

  #acknowledge(held: Held, ttl: number): void {
    if (ttl <= 0) return this.#expire(held.lease);
    if (held.sentMs !== undefined) held.expiresMs = held.sentMs + 1000 * ttl;
    held.lastError = undefined;
    this.#abandonRenewal(held);
  }

  /** Handles the end of the shared stream, by rescheduling the renewals that were not acknowledged on it. */
  #recover(error: EtcdError | undefined): void {
    const pending = [...this.#pending];
    this.#stream = undefined;

    let delayMs = 0;
    if (isRefusal(error)) {
      // Renewals are acknowledged in order, so the refusal is for the oldest pending renewal.
      const suspects = ++this.#refusalCount < refusalsMax ? pending.slice(0, 1) : pending;
      for (const held of suspects) held.isIsolated = true;
    } else delayMs = this.#backoff.next();

    if (error === undefined || isTransient(error)) {
      const firstExpiryMs = pending.reduce((ms, { expiresMs }) => Math.min(ms, expiresMs), Number.POSITIVE_INFINITY);
      delayMs = Math.min(delayMs, Math.max(backoffMinMs, (firstExpiryMs - this.#nowMs) * backoffShareMax));
    }

    this.#pausedUntilMs = this.#nowMs + delayMs;
    for (const held of pending) this.#retryAt(held, { dueMs: this.#pausedUntilMs, error });
  }

  #retryAt(held: Held, { dueMs, error }: { dueMs: number; error: EtcdError | undefined }): void {
    this.#abandonRenewal(held);
    held.lastError = error;
    held.dueMs = dueMs;
    this.#wakeAt(dueMs);
  }

  #abandonRenewal(held: Held): void {
    const { ownStream } = held;
    this.#pending.delete(held);
    held.sentMs = undefined;
    held.ownStream = undefined;
    ownStream?.cancel(leaseGone());
  }

  /** Handles a lease that the cluster no longer has. */
  #expire(lease: Lease): void {
    this.sessions.take(lease);
    this.#lose(lease, leaseGone());
  }

  /** Gives up a lease whose TTL has passed on the local clock. The cluster may still have it. */
  #lapse({ lease, lastError }: Held): void {
    const problem = `the lease may have expired: no renewal succeeded within its TTL of ${lease.ttlSeconds} s`;
    this.sessions.onLapsed(lease);
    this.#lose(lease, leaseLost(lastError === undefined ? problem : `${problem} (${lastError.message})`, lastError));
  }

  #lose(lease: Lease, reason: EtcdError): void {
    const held = this.#find(lease);
    if (held !== undefined) {
      this.#abandonRenewal(held);
      this.#held.delete(lease.id);
    }

    this.#deactivate(lease);
    if (this.#held.size === 0) this.#cancelTimer();
    lease.lose(reason);
  }
}

function intervalMsOf(lease: Lease): number {
  return (1000 * lease.ttlSeconds) / 3;
}

/** Returns the time by which the member must acknowledge the pending renewal, or `Infinity` if none is pending. */
function deadlineMsOf({ lease, sentMs }: Held): number {
  return sentMs === undefined ? Number.POSITIVE_INFINITY : sentMs + intervalMsOf(lease) / 2;
}

/**
 * Whether a renewal failed with a permission error, which means that the user may no longer write one of the lease's
 * keys.
 */
function isRefusal(error: EtcdError | undefined): boolean {
  return error?.code === "permissionDenied" || error?.code === "authStorePermissionDenied";
}

function leaseGone(): EtcdError {
  return new EtcdError(wireErrors.leaseNotFound);
}

/**
 * Returns the reason for a loss that no member has reported. Every lost lease has the same code, whatever the cause.
 */
function leaseLost(text: string, cause?: EtcdError): EtcdError {
  return new EtcdError({ grpc: wireErrors.leaseNotFound.grpc, text }, { code: "leaseNotFound", cause });
}
