/** Streams a watch as a response body, until the first event, the end of the watch, or the client's disconnect. */
import { encodeText } from "@etcd-ts/proto";
import type { ClientSignal } from "../../ports/index.ts";
import type { V2Event, V2Watcher } from "../../state/v2/index.ts";

/** The format of a streamed body of events, and when it ends. */
export interface EventStreamOptions {
  readonly encode: (event: V2Event) => Uint8Array;
  /** Whether the watch keeps sending events after the first one. */
  readonly stream: boolean;
  /** Aborted when the client has gone; the watcher is closed then. */
  readonly signal: ClientSignal;
}

const ended: IteratorResult<Uint8Array> = { value: undefined, done: true };

/** Returns an encoder that caches its last result, so that an event is encoded once for all of its watchers. */
export function encodesOnce(format: (event: V2Event) => string): (event: V2Event) => Uint8Array {
  let last: { readonly event: V2Event; readonly bytes: Uint8Array } | undefined;
  return (event) => {
    if (last?.event !== event) last = { event, bytes: encodeText(format(event)) };
    return last.bytes;
  };
}

/**
 * Returns a response body that streams a watcher's events. The watcher is closed when the body ends or the client
 * disconnects.
 */
export function eventStream(watcher: V2Watcher, options: EventStreamOptions): AsyncIterable<Uint8Array> {
  return new EventStream(watcher, options);
}

/**
 * Iterates over a watcher's events. It is a class rather than a generator, because a generator would allocate more
 * promises for each of thousands of long polls.
 */
class EventStream implements AsyncIterableIterator<Uint8Array> {
  readonly #watcher: V2Watcher;
  readonly #options: EventStreamOptions;
  readonly #close: () => void;
  #hasEnded = false;

  constructor(watcher: V2Watcher, options: EventStreamOptions) {
    this.#watcher = watcher;
    this.#options = options;
    this.#close = closeOnAbort(watcher, options.signal);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Uint8Array>> {
    return this.#hasEnded ? Promise.resolve(ended) : this.#watcher.next().then(this.#onEvent);
  }

  return(): Promise<IteratorResult<Uint8Array>> {
    this.#end();
    return Promise.resolve(ended);
  }

  readonly #onEvent = (event: V2Event | undefined): IteratorResult<Uint8Array> => {
    if (event === undefined || !this.#options.stream) this.#end();
    return event === undefined ? ended : { value: this.#options.encode(event), done: false };
  };

  #end(): void {
    this.#hasEnded = true;
    this.#close();
  }
}

/**
 * Closes the watcher when the client disconnects. Returns a function that closes the watcher and removes the abort
 * listener.
 */
export function closeOnAbort(watcher: V2Watcher, signal: ClientSignal): () => void {
  const close = (): void => watcher.close();
  if (signal.aborted) close();
  else signal.addEventListener("abort", close, { once: true });
  return () => {
    signal.removeEventListener("abort", close);
    close();
  };
}
