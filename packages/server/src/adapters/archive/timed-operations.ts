/** Applies a timeout to the operations of an object store, and converts their failures to `ObjectStoreError`. */
import { ObjectStoreError } from "../../ports/index.ts";

/** The URL, default timeout and error formatting of the store whose operations `TimedOperations` runs. */
export interface TimedStore {
  readonly url: string;
  readonly timeoutMs: number;
  /** Returns a description of an error that reveals no credentials. Default: the error's message. */
  readonly reasonOf?: (error: Error) => string;
}

/** Runs the operations of one object store with a timeout, and tracks those in progress. */
export class TimedOperations {
  readonly #store: TimedStore;
  readonly #running = new Set<AbortController>();
  #isClosed = false;

  constructor(store: TimedStore) {
    this.#store = store;
  }

  /** Runs an operation. Rejects with an `ObjectStoreError` at the timeout, even if the operation ignores the signal. */
  async run<Result>(
    action: string,
    operation: (signal: AbortSignal) => Promise<Result>,
    { timeoutMs = this.#store.timeoutMs } = {},
  ): Promise<Result> {
    const { url, reasonOf = (error) => error.message } = this.#store;
    const controller = new AbortController();
    const { signal } = controller;
    const timer = setTimeout(() => controller.abort(new Error(`no response within ${timeoutMs / 1000} s`)), timeoutMs);
    const aborted = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    this.#running.add(controller);

    try {
      if (this.#isClosed) throw new Error("it is closed");
      return await Promise.race([aborted, operation(signal)]);
    } catch (error) {
      if (error instanceof ObjectStoreError) throw error;
      throw new ObjectStoreError("unavailable", `cannot ${action} at ${url}: ${reasonOf(error as Error)}`);
    } finally {
      clearTimeout(timer);
      this.#running.delete(controller);
    }
  }

  /** Rejects the operations in progress and all later ones. */
  close(): void {
    this.#isClosed = true;
    for (const controller of this.#running) controller.abort(new Error("it is closed"));
  }
}
