/**
 * The additional work of a server that is embedded in a service. Such a server has no operator who reads its log, and
 * its process may exit at any moment, so it does the leader's overdue work before it serves.
 */
import { within } from "../../lib/wait.ts";
import { requestTimeoutMs } from "../../member/index.ts";
import type { Checkpointer } from "./checkpointer.ts";
import { JournalError, JournalUnavailableError } from "./database.ts";
import { LeaderTimers, type LeaderTimersParts } from "./leader-timers.ts";
import { skipLostRevisions } from "./lost-entries.ts";

/** The settings that only an embedded journal server has. */
export interface EmbeddedSettings {
  /** Whether the server goes on after the database has lost acknowledged changes. */
  readonly acceptsLoss: boolean;
  warn(message: string): void;
}

type Parts = LeaderTimersParts & EmbeddedSettings & { readonly checkpointer: Checkpointer };

/** Keeps the timers while this server leads, and reports the database's errors to the service. */
export class EmbeddedDuties {
  /** The timers of the current term, if this server is the leader. */
  timers: LeaderTimers | undefined;
  readonly #parts: Parts;
  /** The time until which the start waits for a failing database; `Infinity` after the start. */
  #startDeadlineMs: number;
  /** The last time at which this server had a leader; `Infinity` once the outage since then has been reported. */
  #healthyMs = Number.POSITIVE_INFINITY;

  constructor(parts: Parts) {
    const { events, ports, options } = parts.core.local;
    this.#parts = parts;
    this.#startDeadlineMs = ports.clock.nowMs() + requestTimeoutMs(options);

    events.leaderChanged.subscribe(() => {
      this.timers = parts.core.leader.isSelf ? new LeaderTimers(parts) : undefined;
    });
    events.entriesApplied.subscribe((entries) => this.timers?.onApplied(entries));
    events.ticked.subscribe(() => this.#reportOutage());
  }

  /** Prepares a server that has caught up for its clients. Returns false if it must be called again. */
  async prepare(): Promise<boolean> {
    const { acceptsLoss, journal } = this.#parts;
    try {
      if (acceptsLoss && !(await skipLostRevisions(this.#parts, journal.origin))) return false;
    } catch (error) {
      if (!(error instanceof JournalUnavailableError)) throw error;
      journal.reportUnavailable(error);
      return false;
    }

    this.#startDeadlineMs = Number.POSITIVE_INFINITY;
    await this.finishOverdue();
    return !journal.isStopped;
  }

  /** On the leader, waits for overdue expiries and a due checkpoint, for at most the request timeout. */
  async finishOverdue(): Promise<void> {
    const { ports, options } = this.#parts.core.local;
    const work = Promise.all([this.timers?.settle(), this.#parts.checkpointer.finishDue()]);
    await within(ports.clock, requestTimeoutMs(options), work);
  }

  /** Names the database's own error, once per outage: requests only fail with a timeout or for lack of a leader. */
  #reportOutage(): void {
    const { core, journal, database, warn } = this.#parts;
    if (core.leader.id !== 0n) this.#healthyMs = core.local.ports.clock.nowMs();

    const failure = journal.lastFailure;
    if (failure === undefined) return;

    const message = `cannot use the journal at ${database.location}: ${failure.message}`;
    if (failure.timeMs > this.#startDeadlineMs) core.local.events.failed.emit(new JournalError(message));
    else if (failure.timeMs > this.#healthyMs) {
      this.#healthyMs = Number.POSITIVE_INFINITY;
      warn(`${message}. Retrying`);
    }
  }
}
