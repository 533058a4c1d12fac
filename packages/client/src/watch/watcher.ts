/**
 * A watch as an async iterator. Its buffer is bounded in events and in bytes: when it is full, the watch is cancelled at the member,
 * and created again from the next revision once the reader has caught up. Other watches on the stream are not held up.
 */
import { type Event, FilterType, grpcCodes, WatchCreateRequest } from "@etcd-ts/proto";
import { checkBoolean, checkCount, checkSignal, oneOf, optionsCheck } from "../arguments/index.ts";
import { type KeySpace, type KeyTarget, rangeHints } from "../kv/index.ts";
import { EtcdError } from "../rpc/index.ts";
import { Subscription } from "./subscription.ts";
import { WatchEvent } from "./watch-event.ts";
import type { WatchHub } from "./watch-hub.ts";

/** The changes to be told, and from when on. */
export interface WatchOptions {
  /** The first revision whose changes are told; default: what happens from now on. */
  readonly startRevision?: number;
  /** Asks for each entry as it was before its change. */
  readonly wantsPrevious?: boolean;
  /** Leaves out puts, or deletes. */
  readonly only?: "put" | "delete";
  /** Ends the watch; the loop over it ends then, well. */
  readonly signal?: AbortSignal;
}

const checkWatchOptions = optionsCheck(
  { startRevision: checkCount, wantsPrevious: checkBoolean, only: oneOf(["put", "delete"]), signal: checkSignal },
  { ...rangeHints, revision: "use startRevision", rev: "use startRevision" },
);

const waitingEventsMax = 10_000;
const waitingBytesMax = 16 * 1024 * 1024;

/** Iterates over changes, in order, each once. Leaving the loop ends the watch; an EtcdError in it says why no more can come. */
export class Watcher implements AsyncIterableIterator<WatchEvent> {
  readonly #hub: WatchHub;
  readonly #keys: KeySpace;
  readonly #subscription: Subscription;
  readonly #signal: AbortSignal | undefined;
  /** Buffered events; the places of those that were taken are empty. */
  #waiting: (WatchEvent | undefined)[] = [];
  #waitingBytes = 0;
  /** Events at the front of `#waiting` that were taken already. */
  #takenCount = 0;
  #isParked = false;
  #isStarted = false;
  #revision = 0;
  #end: { readonly error: EtcdError | undefined } | undefined;
  /** Called, and forgotten, whenever something happened. */
  #wakers: (() => void)[] = [];
  readonly #onAbort = (): void => this.cancel();

  constructor(hub: WatchHub, { keys, target, options }: { keys: KeySpace; target: KeyTarget; options: WatchOptions }) {
    const { startRevision = 0, wantsPrevious = false, only, signal } = checkWatchOptions(options);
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
      onEnd: (error) => this.#finish(error),
    });
    if (signal?.aborted === true) this.#end = { error: undefined };
    else {
      hub.add(this.#subscription);
      signal?.addEventListener("abort", this.#onAbort);
    }
  }

  /** Resolves when a member watches, to the revision after which every change is told; rejects when the watch ended before. */
  async started(): Promise<number> {
    while (!this.#isStarted) {
      if (this.#end !== undefined) throw this.#end.error ?? canceledError(this.#signal);
      await this.#somethingNew();
    }
    return this.#revision;
  }

  /** Resolves to the next change; rejects with the error that ended the watch. */
  async next(): Promise<IteratorResult<WatchEvent, undefined>> {
    for (;;) {
      const event = this.#waiting[this.#takenCount];
      if (event !== undefined) {
        this.#waiting[this.#takenCount++] = undefined;
        this.#waitingBytes -= sizeOf(event);
        return { done: false, value: event };
      }
      if (this.#isParked) this.#unpark();
      if (this.#end?.error !== undefined) throw this.#end.error;
      if (this.#end !== undefined) return { done: true, value: undefined };
      await this.#somethingNew();
    }
  }

  /** Ends the watch; `for await` does so when it is left. */
  return(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.cancel();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Ends the watch, and with it the loop over it. */
  cancel(): void {
    this.#waiting = [];
    this.#takenCount = 0;
    this.#finish(undefined);
    this.#hub.remove(this.#subscription);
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
    this.#wake();
  }

  #receive(events: readonly Event[]): void {
    this.#waiting.splice(0, this.#takenCount);
    this.#takenCount = 0;
    for (const stored of events) {
      // Converted now, because a small event is a view that would keep a whole network buffer alive.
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
    this.#end ??= { error };
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#wake();
  }

  #somethingNew(): Promise<void> {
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
