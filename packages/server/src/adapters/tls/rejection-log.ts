/**
 * Rate-limited logging of rejected connections: one line per source and reason, repeated with a count after
 * `logIntervalMs` if the rejections continue. The limit is needed because a member with a wrong certificate keeps
 * retrying several times per second.
 *
 * At most `sourcesMax` pairs of source and reason are logged per interval. The others are counted, and the next line
 * reports the count.
 */
import type { Clock, LogFields, Logger } from "../../ports/index.ts";

const logIntervalMs = 60_000;
const sourcesMax = 1_024;

/** The source and reason of one rejected connection. */
export interface Rejection {
  /** IP address, without the port. */
  readonly source: string;
  readonly reason: string;
}

export class RejectionLog {
  readonly #clock: Clock;
  readonly #log: Logger;
  /**
   * Map from each recently logged pair of source and reason to the time of its log line and the number of lines
   * suppressed since. Oldest first.
   */
  readonly #told = new Map<string, { readonly loggedMs: number; suppressed: number }>();
  /** Number of rejections since the last log line that were not logged, because `#told` had reached its size limit. */
  #others = 0;

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Logger }) {
    this.#clock = clock;
    this.#log = log;
  }

  /**
   * Logs a warning, unless one with the same source and reason was logged recently, or `sourcesMax` other pairs were.
   */
  warn(message: string, { source, reason }: Rejection, fields: LogFields): void {
    const key = `${source} ${reason}`;
    const nowMs = this.#clock.nowMs();
    const before = this.#told.get(key);
    if (before !== undefined && nowMs - before.loggedMs < logIntervalMs) {
      before.suppressed++;
      return;
    }

    this.#told.delete(key);
    const [oldest] = this.#told;
    if (oldest !== undefined && this.#told.size >= sourcesMax) {
      if (nowMs - oldest[1].loggedMs < logIntervalMs) {
        this.#others++;
        return;
      }
      this.#told.delete(oldest[0]);
    }

    this.#told.set(key, { loggedMs: nowMs, suppressed: 0 });
    const counts = { "rejected-before": before?.suppressed ?? 0, "rejected-others": this.#others };
    this.#others = 0;
    const said = Object.entries(counts).filter(([, count]) => count > 0);
    this.#log.warn(message, { ...fields, ...Object.fromEntries(said) });
  }
}
