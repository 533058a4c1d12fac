/**
 * A watch as an async iterator. Its buffer is bounded in events and in bytes: when it is full, the watch is cancelled
 * at the member, and created again from the next revision once the reader has caught up. Other watches on the stream
 * are not held up.
 */
import { type Event, FilterType, grpcCodes, WatchCreateRequest } from "@etcd-ts/proto";
import { checkBoolean, checkCount, checkSignal, oneOf, optionsCheck } from "../arguments/index.ts";
import { type KeySpace, type KeyTarget, rangeHints, unusedInRange } from "../kv/index.ts";
import { type Caller, EtcdError, isStaleToken, throwAtCaller } from "../rpc/index.ts";
import { Subscription } from "./subscription.ts";
import { WatchEvent } from "./watch-event.ts";
import type { WatchHub } from "./watch-hub.ts";

/** Options of a watch: start revision, filter and cancellation. */
export interface WatchOptions {
  /** The first revision to report, inclusive. Default: the revision after the current one. */
  readonly startRevision?: number;
  /** Whether to include the entry before each change in the event's `previous`. */
  readonly wantsPrevious?: boolean;
  /** The only type of event to report. Default: both puts and deletes. */
  readonly only?: "put" | "delete";
  /** A signal that cancels the watch when it aborts. The loop over the watch then ends without an error. */
  readonly signal?: AbortSignal;
}

const checkWatchOptions = optionsCheck(
  { startRevision: checkCount, wantsPrevious: checkBoolean, only: oneOf(["put", "delete"]), signal: checkSignal },
  { ...rangeHints, revision: "use startRevision", rev: "use startRevision" },
);

const waitingEventsMax = 10_000;
const waitingBytesMax = 16 * 1024 * 1024;

/**
 * Yields each event exactly once, in revision order. Leaving the loop cancels the watch, and closing the client ends
 * the loop. Throws an EtcdError if the watch cannot be resumed.
 */
export class Watcher implements AsyncIterableIterator<WatchEvent> {
  readonly #caller: Caller;
  readonly #hub: WatchHub;
  readonly #keys: KeySpace;
  readonly #subscription: Subscription;
  readonly #signal: AbortSignal | undefined;
  /** Buffered events; the slots of consumed events are cleared. */
  #waiting: (WatchEvent | undefined)[] = [];
  #waitingBytes = 0;
  /** Number of consumed events at the front of `#waiting`. */
  #takenCount = 0;
  #isParked = false;
  #isStarted = false;
  #revision = 0;
  /** Why the last attempt to establish the watch failed. */
  #startError: EtcdError | undefined;
  #hasLoggedInAgain = false;
  #end: { readonly error: EtcdError | undefined } | undefined;
  /** One-shot callbacks that run on the next event or state change. */
  #wakers: (() => void)[] = [];
  /**
   * Called with true whenever the watch has been established, and with false whenever it has been interrupted.
   * @internal
   */
  onConnection: ((isConnected: boolean) => void) | undefined;
  readonly #onAbort = (): void => this.cancel();

  /** @internal */
  constructor(
    { caller, hub }: { caller: Caller; hub: WatchHub },
    { keys, target, options }: { keys: KeySpace; target: KeyTarget; options: WatchOptions },
  ) {
    const { startRevision = 0, wantsPrevious = false, only, signal } = checkWatchOptions(options);
    caller.warnings.warn(...unusedInRange(target));
    caller.warnings.checkUnused(options, { call: "watch", uses: checkWatchOptions.names });

    this.#caller = caller;
    this.#hub = hub;
    this.#keys = keys;
    this.#signal = signal;
    const filters = only === undefined ? [] : [only === "put" ? FilterType.NODELETE : FilterType.NOPUT];
    const request = WatchCreateRequest.create({
      ...keys.intervalOf(target),
      startRevision,
      prevKv: wantsPrevious,
      filters,
      progressNotify: true,
      fragment: true,
    });
    this.#subscription = new Subscription(request, {
      onStart: (revision) => this.#start(revision),
      onEvents: (events) => this.#receive(events),
      onProgress: () => this.#wake(),
      onInterrupted: (error) => this.#interrupt(error),
      onEnd: (error) => this.#finish(error),
    });
    if (signal?.aborted === true) this.#end = { error: undefined };
    else {
      hub.add(this.#subscription);
      signal?.addEventListener("abort", this.#onAbort);
    }
  }

  /**
   * Resolves once the watch is established, to the revision after which all events are reported. Rejects if the watch
   * ends first. If no member is available within the client's `retryTimeoutMs`, the watch ends with the last error.
   */
  async started(): Promise<number> {
    if (this.#isStarted) return this.#revision;

    let hasTimedOut = false;
    const timer = this.#caller.ports.clock.setTimer(this.#caller.retryTimeoutMs, () => {
      hasTimedOut = true;
      this.#wake();
    });

    while (!this.#isStarted && this.#end === undefined) {
      // As with a unary call, `retryTimeoutMs` limits only the retries, so it ends the watch only after an attempt has
      // failed.
      if (hasTimedOut && this.#startError !== undefined) this.#finish(this.#startError);
      else await this.#nextUpdate();
    }

    timer.cancel();
    if (!this.#isStarted) throwAtCaller(this.#end?.error ?? canceledError(this.#signal));
    return this.#revision;
  }

  /** Resolves to the next event, or rejects with the error that ended the watch. */
  async next(): Promise<IteratorResult<WatchEvent, undefined>> {
    for (;;) {
      const event = this.#waiting[this.#takenCount];
      if (event !== undefined) {
        this.#waiting[this.#takenCount++] = undefined;
        this.#waitingBytes -= sizeOf(event);
        return { done: false, value: event };
      }

      if (this.#isParked) this.#unpark();
      if (this.#end?.error !== undefined) throwAtCaller(this.#end.error);
      if (this.#end !== undefined) return { done: true, value: undefined };
      await this.#nextUpdate();
    }
  }

  /**
   * Waits for an event, and resolves to all buffered events, or to an empty array if the watch has ended without an
   * error. The events of one transaction are never split over two batches.
   */
  async nextBatch(): Promise<WatchEvent[]> {
    const first = await this.next();
    if (first.done === true) return [];
    const others = this.#waiting.slice(this.#takenCount) as WatchEvent[];
    this.#waiting = [];
    this.#takenCount = 0;
    this.#waitingBytes = 0;
    return [first.value, ...others];
  }

  /** Cancels the watch. `for await` calls this when the loop exits early. */
  return(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.cancel();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Cancels the watch and discards buffered events. The loop over it ends without an error. */
  cancel(): void {
    this.#waiting = [];
    this.#takenCount = 0;
    this.#finish(undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.cancel();
    return Promise.resolve();
  }

  #start(revision: number): void {
    if (!this.#isStarted) this.#revision = revision;
    this.#isStarted = true;
    this.onConnection?.(true);
    this.#wake();
  }

  #interrupt(error: EtcdError | undefined): void {
    this.onConnection?.(false);
    if (this.#isStarted) return;
    if (error !== undefined && isStaleToken(error) && !this.#hasLoggedInAgain) this.#hasLoggedInAgain = true;
    else
      this.#startError = error ?? new EtcdError({ grpc: grpcCodes.unavailable, text: "the member ended the stream" });
    this.#wake();
  }

  #receive(events: readonly Event[]): void {
    this.#waiting.splice(0, this.#takenCount);
    this.#takenCount = 0;

    for (const stored of events) {
      // Convert the event immediately, because even a small protobuf event is a view that would keep a whole network
      // buffer in memory.
      const event = new WatchEvent(stored, this.#keys);
      this.#waiting.push(event);
      this.#waitingBytes += sizeOf(event);
    }

    if (this.#waiting.length > waitingEventsMax || this.#waitingBytes > waitingBytesMax) {
      this.#isParked = true;
      this.#hub.remove(this.#subscription);
    }

    this.#wake();
  }

  #unpark(): void {
    this.#isParked = false;
    try {
      if (this.#end === undefined) this.#hub.add(this.#subscription);
    } catch (error) {
      this.#finish(error as EtcdError);
    }
  }

  #finish(error: EtcdError | undefined): void {
    this.#end ??= { error: this.#caller.isClosed ? undefined : error };
    this.#hub.remove(this.#subscription);
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#wake();
  }

  #nextUpdate(): Promise<void> {
    return new Promise((resolve) => this.#wakers.push(resolve));
  }

  #wake(): void {
    for (const waker of this.#wakers.splice(0)) waker();
  }
}

function sizeOf({ entry, previous }: WatchEvent): number {
  const previousBytes = previous === undefined ? 0 : previous.keyBytes.length + previous.valueBytes.length;
  return entry.keyBytes.length + entry.valueBytes.length + previousBytes;
}

function canceledError(signal: AbortSignal | undefined): EtcdError {
  return new EtcdError({ grpc: grpcCodes.canceled, text: "context canceled" }, { cause: signal?.reason });
}
