/** Tells handlers that their client has gone. */
import type { ClientSignal } from "../../ports/index.ts";

/** A `ClientSignal` for whoever carries the request. */
export class LeaveSignal implements ClientSignal {
  aborted: boolean;
  readonly #runs = new Set<() => void>();

  constructor(aborted: boolean) {
    this.aborted = aborted;
  }

  addEventListener(_: "abort", run: () => void): void {
    this.#runs.add(run);
  }

  removeEventListener(_: "abort", run: () => void): void {
    this.#runs.delete(run);
  }

  /** Calls everybody who listens, and only once. */
  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    for (const run of [...this.#runs]) run();
    this.#runs.clear();
  }
}
