/**
 * The additional work of a server that is embedded in a service. Such a server has no operator who reads its log, and
 * its process may exit at any moment, so it does the leader's overdue work before it serves.
 */
import { within } from "../../lib/wait.ts";
import { requestTimeoutMs } from "../../member/index.ts";
import type { Checkpointer } from "./checkpointer.ts";
import { JournalError, JournalUnavailableError } from "./database.ts";
import { LeaderTimers, type LeaderTimersParts } from "./leader-timers.ts";
import type { LiveServers } from "./live-servers.ts";
import { livenessMs } from "./liveness.ts";
import { confirmInstance, raiseAfterRestore, skipLostRevisions } from "./lost-entries.ts";
import { StartDeadline } from "./start-deadline.ts";

/** The settings that only an embedded journal server has. */
export interface EmbeddedSettings {
  /** Whether the server goes on after the database has lost acknowledged changes. */
  readonly acceptsLoss: boolean;
  /** The revision that the server had before it restarted in this process. An accepted loss continues above it. */
  readonly earlierRevision?: number | undefined;
  warn(message: string): void;
}

interface Parts extends Omit<LeaderTimersParts, "sinceClockStepMs">, EmbeddedSettings {
  readonly servers: LiveServers;
  readonly checkpointer: Checkpointer;
}

const never = Number.POSITIVE_INFINITY;

/** Keeps the timers while this server leads, and reports the database's errors to the service. */
export class EmbeddedDuties {
  /** The timers of the current term, if this server is the leader. */
  timers: LeaderTimers | undefined;
  readonly #parts: Parts;
  /** Decides when a failing start is given up; undefined after the start. */
  #startDeadline: StartDeadline | undefined;
  /** The last time at which this server had a leader; `Infinity` once the outage since then has been reported. */
  #healthyMs = Number.POSITIVE_INFINITY;
  /** The time by which all servers that ran before this one have reached the database, and reported what they saw. */
  readonly #reportsDueMs: number;
  /** The database instance that this server has last confirmed; undefined until it serves. */
  #confirmedInstance: string | undefined;
  /** The database's `sinceClockStepMs` at the last tick. */
  #sinceStepMs = never;
  /** When this server learned of a step of the database's clock just before its start. */
  #missedStepMs: number | undefined;

  constructor(parts: Parts) {
    const { events, ports, options } = parts.core.local;
    this.#parts = parts;
    const replayIndex = parts.journal.head.index;
    this.#startDeadline = new StartDeadline({ timeoutMs: requestTimeoutMs(options), replayIndex });
    this.#reportsDueMs = ports.clock.nowMs() + livenessMs(options);

    const sinceClockStepMs = () =>
      Math.min(parts.database.sinceClockStepMs ?? never, ports.clock.nowMs() - (this.#missedStepMs ?? -never));
    events.leaderChanged.subscribe(() => {
      this.timers = parts.core.leader.isSelf ? new LeaderTimers({ ...parts, sinceClockStepMs }) : undefined;
    });
    events.entriesApplied.subscribe((entries) => this.timers?.onApplied(entries));
    events.ticked.subscribe(() => {
      this.#reportOutage();
      this.#followClockStep();
      this.#confirmRestart();
    });
  }

  /** Prepares a server that has caught up for its clients. Returns false if it must be called again. */
  async prepare(): Promise<boolean> {
    const { acceptsLoss, earlierRevision = 0, journal } = this.#parts;
    const { origin } = journal;
    const start = { origin, earlierRevision, deadlineMs: this.#reportsDueMs };
    try {
      if (!(await (acceptsLoss ? skipLostRevisions : raiseAfterRestore)(this.#parts, start))) return false;
    } catch (error) {
      if (!(error instanceof JournalUnavailableError)) throw error;
      journal.reportUnavailable(error);
      return false;
    }

    this.#confirmedInstance = origin?.instance;
    this.#startDeadline = undefined;
    await this.finishOverdue();
    return !journal.isStopped;
  }

  /** On the leader, waits for overdue expiries and a due checkpoint, for at most the request timeout. */
  async finishOverdue(): Promise<void> {
    const { ports, options } = this.#parts.core.local;
    const work = Promise.all([this.timers?.settle(), this.#parts.checkpointer.finishDue()]);
    await within(ports.clock, requestTimeoutMs(options), work);
  }

  /**
   * Handles another server's report of a step of the database's clock. If this server has started just after the step,
   * it may have taken over with countdowns that are too short. It then begins another term, within their grace period.
   */
  onReportedClockStep(): void {
    const { core, journal } = this.#parts;
    const nowMs = core.local.ports.clock.nowMs();
    if (nowMs > this.#reportsDueMs || this.#sinceStepMs !== never || this.#missedStepMs !== undefined) return;

    this.#missedStepMs = nowMs;
    if (core.leader.isSelf) journal.claim(core.leader.term, core.local.memberId);
  }

  #followClockStep(): void {
    const { sinceClockStepMs = never } = this.#parts.database;
    if (sinceClockStepMs < this.#sinceStepMs) {
      this.timers?.rewrite();
      this.#parts.servers.announceClockStep();
    }
    this.#sinceStepMs = sinceClockStepMs;
  }

  /** Records that this server has found its history after a restart or failover, so the next one raises nothing. */
  #confirmRestart(): void {
    const { core, database, journal, acceptsLoss } = this.#parts;
    const { origin } = journal;
    const previous = this.#confirmedInstance;
    if (previous === undefined || previous === origin?.instance || journal.isStopped) return;

    this.#confirmedInstance = origin?.instance;
    const confirming = acceptsLoss
      ? confirmInstance(database, origin)
      : raiseAfterRestore(this.#parts, { origin, earlierRevision: core.state.store.currentRevision });
    void confirming
      .catch(() => false)
      .then((isDone) => {
        if (!isDone) this.#confirmedInstance = previous;
      });
  }

  /** Names the database's own error, once per outage: requests only fail with a timeout or for lack of a leader. */
  #reportOutage(): void {
    const { core, journal, database, warn } = this.#parts;
    const nowMs = core.local.ports.clock.nowMs();
    if (core.leader.id !== 0n) this.#healthyMs = nowMs;

    const failure = journal.lastFailure;
    const progress = { nowMs, appliedIndex: core.requests.appliedIndex, failedMs: failure?.timeMs };
    const hasStartFailed = this.#startDeadline?.hasPassed(progress) === true;
    if (failure === undefined) return;

    const message = `cannot use the journal at ${database.location}: ${failure.message}`;
    if (hasStartFailed) core.local.events.failed.emit(new JournalError(message));
    else if (failure.timeMs > this.#healthyMs) {
      this.#healthyMs = Number.POSITIVE_INFINITY;
      warn(`${message}. Retrying`);
    }
  }
}
