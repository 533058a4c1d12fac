/** A view of a `FakeClock` for one process, which can be paused and ended. */
import type { Clock, Timer } from "../index.ts";
import type { FakeClock } from "./fake-clock.ts";

/** The clock of one simulated process. Its callbacks are dropped once the process ends. */
export class LifeClock implements Clock {
  readonly #world: FakeClock;
  #isOver = false;
  /** Callbacks that became due while the process was paused, in order; undefined while it runs. */
  #held: (() => void)[] | undefined;

  constructor(world: FakeClock) {
    this.#world = world;
  }

  /** Ends the process: no further callbacks run. */
  end(): void {
    this.#isOver = true;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Pauses the process, like SIGSTOP. Callbacks are queued until `resume`. */
  pause(): void {
    this.#held ??= [];
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const run of held) this.#enter(run);
  }

  nowMs(): number {
    return this.#world.nowMs();
  }

  wallMs(): number {
    return this.#world.wallMs();
  }

  isBusy(): boolean {
    return this.#world.isBusy();
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return this.#world.setTimer(delayMs, () => this.#enter(run));
  }

  endOfTurn(run: () => void): void {
    this.#world.endOfTurn(() => this.#enter(run));
  }

  afterTurn(run: () => void): void {
    this.endOfTurn(run);
  }

  #enter(run: () => void): void {
    if (this.#held !== undefined) this.#held.push(run);
    else if (!this.#isOver) run();
  }
}
