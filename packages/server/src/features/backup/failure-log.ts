/** Reports the failures of one recurring backup task, without flooding the log during an outage. */
import type { Clock, Counter, Logger } from "../../ports/index.ts";

/** The log and the counter to which failures are reported. */
export interface FailureLogParts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly failures: Counter;
}

const repeatMs = 60_000;

/** Logs the first failure of a task, then at most one failure per minute, and finally that the task has resumed. */
export class FailureLog {
  /** The message of the latest failure; undefined after a success. */
  error: string | undefined;
  readonly #parts: FailureLogParts;
  readonly #task: string;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: FailureLogParts, task: string) {
    this.#parts = parts;
    this.#task = task;
  }

  failed(error: unknown): void {
    const { clock, log, failures } = this.#parts;
    failures.inc();
    this.error = error instanceof Error ? error.message : String(error);
    if (clock.nowMs() < this.#loggedMs + repeatMs) return;
    this.#loggedMs = clock.nowMs();
    log.warn(`${this.#task} failed; will retry`, { error: this.error });
  }

  succeeded(): void {
    if (this.error !== undefined) this.#parts.log.info(`${this.#task} resumed`);
    this.error = undefined;
    this.#loggedMs = Number.NEGATIVE_INFINITY;
  }
}
