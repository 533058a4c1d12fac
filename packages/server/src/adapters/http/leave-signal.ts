/** Notifies request handlers that their client has disconnected. */
import type { ClientSignal } from "../../ports/index.ts";

/** A `ClientSignal` that the transport of the request can abort. */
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

  /** Calls all listeners. Later calls have no effect. */
  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    for (const run of [...this.#runs]) run();
    this.#runs.clear();
  }
}
