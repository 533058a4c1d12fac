/**
 * Detects that the process was paused or its event loop blocked. Requests waited in the sockets meanwhile, and their clients
 * may have given up. The member reads a closed connection, or a cancellation that an I/O thread relays, in a later event
 * loop turn than the request, so the proposer must not submit these requests at once (ADR 0035).
 */
import type { Clock } from "../../ports/index.ts";

/** The delay of a tick above which it counts as a pause. */
const pauseMsMin = 250;
const windowMsMax = 2_000;

/** The period after a pause in which the member reads its backlog of requests: half as long as the pause, up to a limit. */
export class PauseWindow {
  readonly #clock: Pick<Clock, "nowMs" | "leaptMs">;
  readonly #tickMs: number;
  /** The time by which `isOpen` is called again unless there is a pause. */
  #dueMs = Number.POSITIVE_INFINITY;
  #endMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "nowMs" | "leaptMs">, tickMs: number) {
    this.#clock = clock;
    this.#tickMs = tickMs;
  }

  /** Records that the process is running. Call it at least every `tickMs`. */
  tick(): void {
    this.isOpen();
  }

  /** Returns whether a pause has ended recently. It also detects a pause that no tick has followed yet. */
  isOpen(): boolean {
    const nowMs = this.#clock.nowMs() - (this.#clock.leaptMs ?? 0);
    const pausedMs = nowMs - this.#dueMs;
    this.#dueMs = nowMs + this.#tickMs;

    if (pausedMs > pauseMsMin) this.#endMs = Math.max(this.#endMs, nowMs + Math.min(pausedMs / 2, windowMsMax));
    return nowMs < this.#endMs;
  }
}
