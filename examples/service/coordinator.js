// A run coordinator for node-cron: each tick of a task with `distributed: true` runs in one instance.

export class TickCoordinator {
  #client;
  /** The ticks that are being claimed or run, each with a promise for its end. */
  #active = new Map();

  constructor(client) {
    this.#client = client;
  }

  /** node-cron's key is the task's name and the scheduled time, so it is the same in every instance. */
  async shouldRun(key) {
    const tick = {};
    tick.ended = new Promise((resolve) => {
      tick.end = resolve;
    });
    this.#active.set(key, tick);

    try {
      tick.claim = await this.#client.claimTick("cron", key);
      return tick.claim !== undefined;
    } finally {
      if (tick.claim === undefined) this.onComplete(key);
    }
  }

  onComplete(key) {
    this.#active.get(key)?.end();
    this.#active.delete(key);
  }

  /** Returns the fencing token of a running task, given the context that node-cron passes to it. */
  tokenOf({ task, date }) {
    return this.#active.get(`${task.name}:${date.toISOString()}`).claim.revision;
  }

  /**
   * Resolves when every claimed tick has run. `cron.shutdown()` does not wait for a tick that is still being claimed.
   */
  async drain() {
    await Promise.all([...this.#active.values()].map(({ ended }) => ended));
  }
}
