/** Tracks which revisions were compacted when: certainly once a compaction was acknowledged, and possibly once it was requested. */
import type { Call, History } from "../history.ts";
import { endOf } from "./outcome.ts";

/** The compaction calls of a history, queried by time. */
export class Compactions {
  readonly #calls: Call<"compact">[];

  constructor(history: History) {
    this.#calls = history.calls.filter((call) => call.kind === "compact") as Call<"compact">[];
  }

  /** Returns the revision that was certainly compacted by time `at`. */
  certain(at: number): number {
    return this.#highest((call) => endOf(call as never) === "done" && call.returnedAt < at);
  }

  /** Returns the revision that may have been compacted by time `at`. */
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
