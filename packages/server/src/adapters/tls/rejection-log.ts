/**
 * Tells of connections that were refused: once for every source and reason, and again, with their number, when it goes on
 * after a while. A member with a wrong certificate tries several times a second for as long as it lives.
 *
 * Bound: so many pairs as `sourcesMax` are told of in that while; the others are counted, and their number stands in the next line.
 */
import type { Clock, LogFields, Logger } from "../../ports/index.ts";

const tellAgainMs = 60_000;
const sourcesMax = 1_024;

/** One connection that was refused. */
export interface Rejection {
  /** IP address, without the port. */
  readonly source: string;
  readonly reason: string;
}

export class RejectionLog {
  readonly #clock: Clock;
  readonly #log: Logger;
  /** In the order of `toldMs`. */
  readonly #told = new Map<string, { readonly toldMs: number; unsaid: number }>();
  /** Refusals of sources that there was no room for since the last line. */
  #others = 0;

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Logger }) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Warns of a refused connection, unless that was said of its like not long ago. */
  warn(message: string, { source, reason }: Rejection, fields: LogFields): void {
    const key = `${source} ${reason}`;
    const nowMs = this.#clock.nowMs();
    const before = this.#told.get(key);
    if (before !== undefined && nowMs - before.toldMs < tellAgainMs) {
      before.unsaid++;
      return;
    }
    this.#told.delete(key);
    const [oldest] = this.#told;
    if (oldest !== undefined && this.#told.size >= sourcesMax) {
      if (nowMs - oldest[1].toldMs < tellAgainMs) {
        this.#others++;
        return;
      }
      this.#told.delete(oldest[0]);
    }
    this.#told.set(key, { toldMs: nowMs, unsaid: 0 });
    const counts = { "rejected-before": before?.unsaid ?? 0, "rejected-others": this.#others };
    this.#others = 0;
    const said = Object.entries(counts).filter(([, count]) => count > 0);
    this.#log.warn(message, { ...fields, ...Object.fromEntries(said) });
  }
}
