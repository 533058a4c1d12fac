/**
 * Simulated time. The clock jumps from timer to timer, and all promise callbacks run before the next timer. A
 * simulation does no real I/O, so a `setImmediate` callback runs exactly when those promise callbacks have finished.
 */

import { FakeClock } from "@etcd-ts/server/testing";
import { Excuses } from "../checks/excuses.ts";

/** Maximum number of event loop turns at one simulated instant. More turns indicate an infinite loop. */
const turnsMax = 10_000;
/**
 * Maximum number of events per simulated second. More events indicate an infinite loop; a busy cluster of seven members
 * has a few thousand.
 */
const eventsPerSecondMax = 200_000;

const immediatesAtOnce = 64;
let immediates = 0;
/** The callbacks that are waiting for `setImmediate`, in order. A schedule that runs alone never has more than one. */
const waiting: (() => void)[] = [];

/** Owns the simulation's global clock, and advances it. */
export class World {
  /** Called before each event of any world in this thread, so that the runner can detect a hang. */
  static onProgress: (nowMs: number) => void = () => {};
  readonly clock = new FakeClock();
  readonly excuses = new Excuses();
  #sequence = 0;
  /** The number of events (steps of the clock to a due timer), which measures a schedule's length. */
  eventCount = 0;
  /** Called after each event, once the callbacks that it caused have run. */
  readonly afterEvent: (() => void)[] = [];
  /** The simulated second whose events are being counted: its start time, and the total number of events before it. */
  #second = { fromMs: 0, before: 0 };

  /** Returns the next sequence number. Sequence numbers give a total order to everything that clients observe. */
  nextSequence(): number {
    return ++this.#sequence;
  }

  /** Runs all events that are due up to `untilMs`. */
  async runUntil(untilMs: number): Promise<void> {
    await this.settle();
    for (;;) {
      const dueMs = this.clock.nextTimerMs();
      if (dueMs === undefined || dueMs > untilMs) break;
      this.#count(dueMs);
      this.clock.advance(Math.max(0, dueMs - this.clock.nowMs()));
      await this.settle();
      for (const listener of this.afterEvent) listener();
    }
    this.clock.advance(untilMs - this.clock.nowMs());
  }

  /**
   * Runs all timers of the next `byMs` as one event, and then `hops` turns of promise callbacks. It is coarser and
   * faster than `runUntil`.
   */
  async leap(byMs: number, hops: number): Promise<void> {
    this.#count(this.clock.nowMs() + byMs);
    this.clock.advance(byMs);
    for (let hop = 0; hop < hops; hop++) await undefined;
    for (const listener of this.afterEvent) listener();
  }

  /** Counts an event before it runs, and fails if there are too many per simulated second. */
  #count(dueMs: number): void {
    World.onProgress(dueMs);
    this.eventCount++;
    if (dueMs >= this.#second.fromMs + 1000) this.#second = { fromMs: dueMs, before: this.eventCount };
    else if (this.eventCount - this.#second.before > eventsPerSecondMax)
      throw new Error(`more than ${eventsPerSecondMax} events in the second before ${dueMs.toFixed(1)} ms`);
  }

  /** Runs promise callbacks and end-of-turn callbacks until none are left. */
  async settle(): Promise<void> {
    await drained();
    for (let turns = 0; this.clock.turnPending; turns++) {
      if (turns > turnsMax) throw new Error("the simulation does not come to rest");
      this.clock.runTurn();
      await drained();
    }
  }
}

/**
 * Resolves when all pending promise callbacks have run. Immediates are scheduled in batches, because an event loop
 * turn, with its system call, costs more than most of the work between two turns.
 */
function drained(): Promise<void> {
  if (immediates === 0) {
    for (; immediates < immediatesAtOnce; immediates++) setImmediate(runImmediate);
  }
  return new Promise((resolve) => {
    waiting.push(resolve);
  });
}

function runImmediate(): void {
  immediates--;
  waiting.shift()?.();
}
