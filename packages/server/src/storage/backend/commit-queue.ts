/**
 * Serializes backend commits. All commits requested while one is running are coalesced into the next. A failed commit
 * is fatal: its writes are neither on disk nor staged, so every later commit fails with the same cause and the member
 * must stop.
 */
export class CommitQueue {
  readonly #flush: () => Promise<void>;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;
  #failure: { readonly cause: unknown } | undefined;

  /** `flush` must durably write everything that is staged when it is called. */
  constructor(flush: () => Promise<void>) {
    this.#flush = flush;
  }

  /** Resolves when everything staged so far is durable. Rejects if this or any earlier commit failed. */
  async commit(): Promise<void> {
    if (this.#failure !== undefined) throw new Error("an earlier commit failed", { cause: this.#failure.cause });
    if (this.#running === undefined) {
      this.#running = this.#run();
      return this.#running;
    }
    this.#next ??= this.#after(this.#running);
    return this.#next;
  }

  /** Runs `work` while no commit is running. Commits requested meanwhile run after it. */
  async exclusively(work: () => Promise<void>): Promise<void> {
    while (this.#running !== undefined) await settled(this.#running);
    const done = work().finally(() => {
      this.#running = undefined;
    });
    this.#running = done;
    await done;
  }

  async #after(running: Promise<void>): Promise<void> {
    await settled(running);
    this.#next = undefined;
    // Another commit or exclusive task may have started meanwhile; commit() then queues behind it.
    return this.commit();
  }

  async #run(): Promise<void> {
    try {
      await this.#flush();
    } catch (error) {
      this.#failure ??= { cause: error };
      throw error;
    } finally {
      this.#running = undefined;
    }
  }
}

/**
 * Calls each pre-commit hook, so that it stages one batch of writes. Returns whether all hooks have finished staging.
 * If a hook returns a promise, returns that promise without calling the remaining hooks.
 */
export function stageLast(stagers: readonly (() => boolean | Promise<void>)[]): boolean | Promise<void> {
  let isAll = true;
  for (const stage of stagers) {
    const staged = stage();
    if (typeof staged !== "boolean") return staged;
    isAll &&= staged;
  }
  return isAll;
}

async function settled(promise: Promise<void>): Promise<void> {
  try {
    await promise;
  } catch {
    // Ignore the error: the caller that requested the awaited commit handles it.
  }
}
