/** Reports the failures of one recurring backup task, without flooding the log during an outage. */

import { asError } from "../../lib/as-error.ts";
import type { BackupContext } from "./backup-context.ts";

const repeatMs = 60_000;

/** Logs the first failure of a task, then at most one failure per minute, and finally that the task has resumed. */
export class FailureLog {
  /** The message of the latest failure; undefined after a success. */
  error: string | undefined;
  readonly #context: BackupContext;
  readonly #task: string;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(context: BackupContext, task: string) {
    this.#context = context;
    this.#task = task;
  }

  failed(error: unknown): void {
    const { clock, log } = this.#context.member.ports;
    this.#context.counters.failures.inc();
    this.error = asError(error).message;
    if (clock.nowMs() < this.#loggedMs + repeatMs) return;
    this.#loggedMs = clock.nowMs();
    log.warn(`${this.#task} failed; will retry`, { error: this.error });
  }

  succeeded(): void {
    if (this.error !== undefined) this.#context.member.ports.log.info(`${this.#task} resumed`);
    this.error = undefined;
    this.#loggedMs = Number.NEGATIVE_INFINITY;
  }
}
