/**
 * Keeps the watches of a client established. Each watch records the revision that it needs next, so it can resume on a
 * new stream, perhaps at another member, without losing or repeating an event.
 *
 * Watches share one stream. A member checks the stream's token only when a watch is created, so a stream with a stale
 * token still serves its existing watches. Those stay on it, and new watches go to a new stream after a login. The
 * failure of one watch never affects another.
 *
 * A watch ends with `historyChanged` if the cluster's history was replaced: if the cluster id differs, or if the
 * cluster's revision is lower than one that the watch has already seen. Only a linearizable read proves the latter,
 * because a member may lag.
 */
import { services, wireErrors } from "@etcd-ts/proto";
import { Backoff, type Caller, EtcdError, isStaleToken, isTransient } from "../rpc/index.ts";
import type { Subscription } from "./subscription.ts";
import { WatchStream } from "./watch-stream.ts";

const backoffMinMs = 25;
const backoffMaxMs = 1_000;
/** The time that a watch stream must stay open to count as stable. If a stable stream fails, the backoff is reset. */
const stableMs = 2 * backoffMaxMs;
/**
 * The maximum number of open streams. Opening one more closes the oldest stream, and moves its watches to the new one.
 */
const streamCountMax = 16;
/**
 * The maximum number of retries of a watch that was refused with `authOldRevision`, for a client without a password.
 * The retries cover a race with a role change. An outdated JWT still fails.
 */
const oldRevisionRetriesMax = 4;

/** Creates watches, and recreates them after every recoverable failure. */
export class WatchHub {
  readonly #caller: Caller;
  readonly #backoff: Backoff;
  /**
   * Map from each watch to the number of times that it was refused with `authOldRevision`. Only clients without a
   * password count.
   */
  readonly #subscriptions = new Map<Subscription, number>();
  /** Watches that are not on a stream. They are added to one when the backoff timer fires. */
  readonly #waiting = new Set<Subscription>();
  /** Watches that wait for a linearizable read, each with a handle that cancels the read. */
  readonly #confirming = new Map<Subscription, AbortController>();
  /** Open streams, the oldest first. */
  readonly #streams = new Set<WatchStream>();
  /** The stream that takes new watches. */
  #current: WatchStream | undefined;
  #timer: { cancel(): void } | undefined;
  #openedMs = 0;

  constructor(caller: Caller) {
    this.#caller = caller;
    this.#backoff = new Backoff(caller.ports.random, { minMs: backoffMinMs, maxMs: backoffMaxMs });
    caller.onClose((error) => {
      for (const subscription of [...this.#subscriptions.keys()]) this.#end(subscription, error);
    });
  }

  /**
   * Establishes a watch, and resumes it after recoverable failures until it ends or is removed. Throws if the client is
   * closed.
   */
  add(subscription: Subscription): void {
    if (this.#subscriptions.has(subscription)) return;
    // Associate an explicit start revision with the cluster that the client saw last, because the revision usually
    // comes from the client's latest read.
    if (subscription.nextRevision > 0) subscription.seen ??= this.#caller.lastSeen;
    subscription.isConfirmed = false;
    this.#place(subscription);
    subscription.isCancelled = false;
    this.#subscriptions.set(subscription, 0);
  }

  /** Removes a watch, which then gets no more callbacks. A stream is closed when its last watch is removed. */
  remove(subscription: Subscription): void {
    if (!this.#subscriptions.delete(subscription)) return;

    subscription.isCancelled = true;
    this.#waiting.delete(subscription);
    this.#confirming.get(subscription)?.abort();
    this.#confirming.delete(subscription);

    for (const stream of this.#streams) {
      stream.remove(subscription);
      if (stream.size === 0) this.#close(stream);
    }

    if (this.#waiting.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Requests progress on every open stream. For each response, advances the `nextRevision` of the watches that it
   * covers, and then calls `done` with its revision, before any later event is delivered. There may be no response, so
   * callers need a timeout. A later request replaces `done`.
   */
  requestProgress(done: (revision: number) => void): void {
    for (const stream of this.#streams) stream.requestProgress(done);
  }

  /**
   * Requests a progress response for each watch's `onResponse`, for `etcdctl watch`.
   * @internal
   */
  relayProgress(): void {
    for (const stream of this.#streams) stream.relayProgress();
  }

  #place(subscription: Subscription): void {
    if (this.#current === undefined && this.#timer !== undefined) this.#waiting.add(subscription);
    else (this.#current ?? this.#open()).add(subscription);
  }

  #open(): WatchStream {
    const stream: WatchStream = new WatchStream(this.#caller, {
      onCancelled: (subscription, error) => this.#cancelled(stream, { subscription, error }),
      onBehind: (subscription) => void this.#confirm(stream, subscription),
      onLost: (subscriptions, error) => this.#lost(stream, { subscriptions, error }),
    });
    const [oldest] = this.#streams;
    if (oldest !== undefined && this.#streams.size >= streamCountMax) {
      for (const subscription of this.#close(oldest)) stream.add(subscription);
    }
    this.#streams.add(stream);
    this.#current = stream;
    this.#openedMs = this.#caller.ports.clock.nowMs();
    return stream;
  }

  #close(stream: WatchStream): Subscription[] {
    this.#streams.delete(stream);
    if (this.#current === stream) this.#current = undefined;
    return stream.close();
  }

  #cancelled(stream: WatchStream, { subscription, error }: { subscription: Subscription; error: EtcdError }): void {
    // etcd 3.4 reports a stale token as a denied permission. A read tells the two apart, and logs in if needed.
    const mayBeStale = error.code === "permissionDenied" && this.#caller.hasPassword && !subscription.isConfirmed;
    if (mayBeStale) return void this.#confirm(stream, subscription, { needsNewStream: true });

    if (!this.#canRetry(subscription, error)) return this.#end(subscription, error);
    if (this.#current === stream) this.#current = undefined;
    if (stream.size === 0) this.#close(stream);
    this.#retry(subscription, error);
  }

  /**
   * Uses a linearizable read to find out why the watch's member is at a lower revision than expected. Resumes the watch
   * if the member only lags, and ends it if the cluster was restored. Never rejects.
   */
  async #confirm(stream: WatchStream, subscription: Subscription, { needsNewStream = false } = {}): Promise<void> {
    if (stream.size === 0) this.#close(stream);
    const reading = new AbortController();
    const { signal } = reading;
    this.#confirming.set(subscription, reading);

    // Read the watch's first key, which the user has permission for. In a watch, the empty key stands for the lowest
    // key.
    const key = subscription.request.key.length > 0 ? subscription.request.key : Uint8Array.of(0);
    const result = await this.#caller
      .call(services.KV.Range, { key, countOnly: true }, { signal, requireLeader: true })
      .catch((error: EtcdError) => error);
    if (signal.aborted) return;

    this.#confirming.delete(subscription);
    if (result instanceof Error) return this.#recover(subscription, result);
    if ((result.header?.revision ?? 0) < subscription.reachedRevision)
      return this.#end(subscription, new EtcdError(wireErrors.historyChanged));

    if (needsNewStream && this.#current === stream) this.#current = undefined;
    subscription.isConfirmed = true;
    this.#place(subscription);
  }

  #lost(
    stream: WatchStream,
    { subscriptions, error }: { subscriptions: readonly Subscription[]; error: EtcdError | undefined },
  ): void {
    this.#close(stream);
    if (stream.hasDelivered) this.#backoff.reset();
    for (const subscription of subscriptions) {
      // An earlier watch's callback may have removed this one.
      if (this.#subscriptions.has(subscription)) this.#recover(subscription, error);
    }
  }

  #recover(subscription: Subscription, error: EtcdError | undefined): void {
    if (error === undefined || this.#canRetry(subscription, error)) this.#retry(subscription, error);
    else this.#end(subscription, error);
  }

  #canRetry(subscription: Subscription, error: EtcdError): boolean {
    if (!isStaleToken(error)) return isTransient(error);
    if (this.#caller.hasPassword) return true;
    const count = (this.#subscriptions.get(subscription) ?? 0) + 1;
    this.#subscriptions.set(subscription, count);
    return error.code === "authOldRevision" && count <= oldRevisionRetriesMax;
  }

  #retry(subscription: Subscription, error: EtcdError | undefined): void {
    const { clock } = this.#caller.ports;
    subscription.isConfirmed = false;
    this.#waiting.add(subscription);
    if (this.#timer === undefined) {
      if (clock.nowMs() - this.#openedMs >= stableMs) this.#backoff.reset();
      this.#timer = clock.setTimer(this.#backoff.next(), () => this.#resume());
    }
    subscription.listener.onInterrupted?.(error);
  }

  #resume(): void {
    this.#timer = undefined;
    const stream = this.#current ?? this.#open();
    for (const subscription of this.#waiting) stream.add(subscription);
    this.#waiting.clear();
  }

  #end(subscription: Subscription, error: EtcdError): void {
    if (!this.#subscriptions.has(subscription)) return;
    this.remove(subscription);
    subscription.listener.onEnd(error);
  }
}
