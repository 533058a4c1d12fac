/**
 * Tracks which revisions were compacted at each time. A revision is possibly compacted once a compaction has been
 * requested, and certainly compacted once the compaction has been acknowledged.
 */
import type { Call, History } from "./history.ts";
import { endOf } from "./outcome.ts";

/** The compaction calls of a history, queried by time. */
export class Compactions {
  readonly #calls: Call<"compact">[];

  constructor(history: History) {
    this.#calls = history.calls.filter((call) => call.kind === "compact") as Call<"compact">[];
  }

  /** Returns the highest revision that had certainly been compacted by the sequence number `at`. */
  certain(at: number): number {
    return this.#highest((call) => endOf(call as never) === "done" && call.returnedAt < at);
  }

  /** Returns the highest revision that may have been compacted by the sequence number `at`. */
  possible(at: number): number {
    return this.#highest((call) => endOf(call as never) !== "refused" && call.calledAt < at);
  }

  /** Returns whether any client requested a compaction at exactly this revision. */
  asked(revision: number): boolean {
    return this.#calls.some((call) => call.request.revision === revision);
  }

  #highest(counts: (call: Call<"compact">) => boolean): number {
    return this.#calls.filter(counts).reduce((highest, { request }) => Math.max(highest, request.revision), 0);
  }
}
