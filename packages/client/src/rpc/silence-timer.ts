/** One timer for the silence of all writes of a client. A timer for each write would slow small puts measurably. */
import type { WireClock } from "@etcd-ts/wire";
import { resendAfterMs } from "./log-position.ts";

/** The shortest time between two checks, each of which visits every call. */
const intervalMsMin = 50;

/** A call that may react to the silence of its member. */
export interface MaybeSilent {
  /** Reacts if the member has been silent for too long. Returns when to check again: infinity if there is no need. */
  checkSilence?(nowMs: number): number;
}

/** Checks the calls in flight whenever one of them may have become overdue. It never keeps the process alive. */
export class SilenceTimer {
  readonly #clock: WireClock;
  readonly #calls: Iterable<MaybeSilent>;
  #timer: ReturnType<WireClock["setTimer"]> | undefined;

  /** `calls` is a live view of the calls in flight. */
  constructor(clock: WireClock, calls: Iterable<MaybeSilent>) {
    this.#clock = clock;
    this.#calls = calls;
  }

  /** Makes sure that the calls are checked within `resendAfterMs`. Call it when a write is sent. */
  arm(delayMs: number = resendAfterMs): void {
    if (this.#timer !== undefined) return;

    // Check once pending input is read, so that a stall of this process is not mistaken for a silent member.
    this.#timer = this.#clock.setTimer(delayMs, () => this.#clock.endOfTurn(() => this.#check()));
    this.#timer.unref?.();
  }

  /** Cancels the timer, when the client is closed. */
  cancel(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    const nowMs = this.#clock.nowMs();
    let dueMs = Number.POSITIVE_INFINITY;

    // Calls that are added meanwhile are visited too.
    for (const call of this.#calls) dueMs = Math.min(dueMs, call.checkSilence?.(nowMs) ?? dueMs);

    this.#timer = undefined;
    if (dueMs !== Number.POSITIVE_INFINITY) this.arm(Math.max(intervalMsMin, dueMs - nowMs));
  }
}
