/**
 * The clock of one simulated process, based on the simulation's global clock. Its timers are dropped when the process
 * ends. While the process is paused (SIGSTOP, a host stall), time continues, and all due timers run when it resumes.
 */
import type { Clock, Timer } from "@etcd-ts/server";
import { type FakeClock, PowerCutError } from "@etcd-ts/server/testing";

/** The duration above which a blocking call counts as a pause, as it does for the member. */
const pauseMsMin = 250;

/** The callbacks of a process's owner. */
export interface ProcessEvents {
  /** Called when the process accesses a disk that has lost power. */
  onPowerCut?(): void;
  onKilled?(): void;
}

/** The `Clock` of one simulated process. Its timers stop firing when the process ends. */
export class ProcessClock implements Clock {
  readonly #world: FakeClock;
  readonly #events: ProcessEvents;
  #wallOffsetMs = 0;
  #dead = false;
  #isPaused = false;
  #resumeCount = 0;
  /** The time at which the process's current blocking call returns, if it is in one. */
  #blockedUntilMs: number | undefined;
  /** Callbacks that became due while the process was paused or blocked. */
  #held: (() => void)[] = [];
  #slow = { turnMs: 0, untilMs: 0 };
  /** The `endOfTurn` callbacks of a slow turn. */
  readonly #slowTurn: (() => void)[] = [];

  constructor(world: FakeClock, events: ProcessEvents = {}) {
    this.#world = world;
    this.#events = events;
  }

  get dead(): boolean {
    return this.#dead;
  }

  /** The number of times that the process has resumed after a pause, or after a long blocking call. */
  get resumeCount(): number {
    return this.#resumeCount;
  }

  nowMs(): number {
    return Math.max(this.#world.nowMs(), this.#blockedUntilMs ?? 0);
  }

  wallMs(): number {
    return Math.floor(this.#world.wallMs() + this.#wallOffsetMs);
  }

  /** Moves the wall clock of this process. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /**
   * Reports the process as busy during every other second, so that schedules cover busy leaders, idle leaders and the
   * transitions.
   */
  isBusy(): boolean {
    return this.nowMs() % 2_000 < 1_000;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const aheadMs = this.nowMs() - this.#world.nowMs();
    return this.#world.setTimer(aheadMs + delayMs, () => this.enter(run));
  }

  endOfTurn(run: () => void): void {
    const { turnMs, untilMs } = this.#slow;
    if (this.#slowTurn.length === 0 && this.#world.nowMs() >= untilMs)
      return this.#world.endOfTurn(() => this.enter(run));
    if (this.#slowTurn.push(run) > 1) return;

    this.#world.setTimer(turnMs, () => {
      for (const callback of this.#slowTurn.splice(0)) this.enter(callback);
    });
  }

  /** Makes each turn of the event loop last `turnMs`, so that other events fall between the slices of long work. */
  slowDown({ turnMs, forMs }: { readonly turnMs: number; readonly forMs: number }): void {
    this.#slow = { turnMs, untilMs: this.#world.nowMs() + forMs };
  }

  afterTurn(run: () => void): void {
    this.endOfTurn(run);
  }

  /**
   * Runs a callback as part of the process. Defers it while the process is paused or blocked, and drops it if the
   * process is dead.
   */
  enter(run: () => void): void {
    if (this.#dead) return;
    if (this.#isPaused || this.#blockedUntilMs !== undefined) {
      this.#held.push(run);
      return;
    }
    try {
      run();
    } catch (error) {
      if (!(error instanceof PowerCutError)) throw error;
      this.#events.onPowerCut?.();
    }
  }

  /** Kills the process, so that none of its callbacks run again. */
  kill(): void {
    this.#dead = true;
    this.#held = [];
    this.#events.onKilled?.();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#resumeCount++;
    this.#runHeld();
  }

  /**
   * Simulates a blocking system call: `nowMs` advances at once, and no new event enters the process until the world's
   * clock has caught up. The current event runs to its end first, so the messages it sends leave up to `forMs` early.
   */
  block(forMs: number): void {
    const untilMs = this.nowMs() + forMs;
    this.#blockedUntilMs = untilMs;
    this.#world.setTimer(untilMs - this.#world.nowMs(), () => {
      if (this.#blockedUntilMs !== untilMs) return;
      this.#blockedUntilMs = undefined;
      if (forMs > pauseMsMin) this.#resumeCount++;
      this.#runHeld();
    });
  }

  #runHeld(): void {
    for (const run of this.#held.splice(0)) this.enter(run);
  }
}
