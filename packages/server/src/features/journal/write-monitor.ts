/**
 * Tracks whether this server can commit to the journal. Successful reads and heartbeats do not prove that: they use
 * other connections, and do not wait for a PostgreSQL standby. The evidence is a recent append or, on an idle server, a
 * probe write that adds no entry.
 */

import type { Clock } from "../../ports/index.ts";
import { JournalUnavailableError } from "./database.ts";

/** The number of probes that an idle server sends per timeout. */
const probesPerTimeout = 4;

/** Dependencies and callbacks of `WriteMonitor`. */
export interface WriteMonitorParts {
  readonly clock: Clock;
  /** The time without a commit after which the server counts as unable to write. */
  readonly timeoutMs: number;
  isAppending(): boolean;
  appendEmptyEntry(): void;
  /** Commits a write that adds no entry. */
  probeWrite(): Promise<void>;
  /** Called when this server has not committed for a probe interval. `committed` resolves at its next commit. */
  onCommitDue(committed: Promise<void>): void;
  onUnavailable(error: JournalUnavailableError): void;
  onFatal(error: Error): void;
}

/** Tracks when this server last committed to the journal, and sends a probe write when that was too long ago. */
export class WriteMonitor {
  readonly #parts: WriteMonitorParts;
  #committedMs: number;
  #hasAppendFailed = false;
  #isProbing = false;
  #onCommit: (() => void) | undefined;

  constructor(parts: WriteMonitorParts) {
    this.#parts = parts;
    this.#committedMs = parts.clock.nowMs();
  }

  /** Whether this server has committed within the timeout. */
  get isWritable(): boolean {
    return this.silenceMs <= this.#parts.timeoutMs;
  }

  /** The time since this server last committed. */
  get silenceMs(): number {
    return this.#parts.clock.nowMs() - this.#committedMs;
  }

  /** Records that an append has been committed or abandoned. */
  onAppend(isCommitted: boolean): void {
    this.#hasAppendFailed = !isCommitted;
    if (!isCommitted) return;
    this.#committedMs = this.#parts.clock.nowMs();
    this.#onCommit?.();
    this.#onCommit = undefined;
  }

  /** Sends a probe if one is due. Call it periodically. */
  probe(): void {
    const { probeWrite, timeoutMs, isAppending, appendEmptyEntry, onCommitDue, onUnavailable, onFatal } = this.#parts;
    if (this.silenceMs < timeoutMs / probesPerTimeout) return;

    if (this.#onCommit === undefined)
      onCommitDue(
        new Promise((resolve) => {
          this.#onCommit = resolve;
        }),
      );

    if (this.#isProbing || isAppending()) return;
    // After a failed append, test with a real append: a probe inserts no row, so it can succeed while appends still
    // fail.
    if (this.#hasAppendFailed) return appendEmptyEntry();

    this.#isProbing = true;
    void probeWrite()
      .then(
        () => this.onAppend(true),
        (error) => (error instanceof JournalUnavailableError ? onUnavailable(error) : onFatal(error)),
      )
      .finally(() => {
        this.#isProbing = false;
      });
  }
}
