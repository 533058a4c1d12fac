/**
 * A fake clock for tests and simulations, in which time passes only in `advance`. Timers run in order of their due
 * time, and timers with equal times in the order in which they were set. While a timer runs, `nowMs()` returns its due
 * time. A turn ends after every timer and when `runTurn` is called. Only then do `endOfTurn` callbacks run, so that
 * batching behaves as on the real event loop. The order of execution is deterministic.
 */
import { assert } from "../../lib/assert.ts";
import type { Clock, Timer } from "../index.ts";

interface PendingTimer {
  readonly dueMs: number;
  /** The position of this timer in the order of creation, which decides between timers with the same due time. */
  readonly sequence: number;
  readonly run: () => void;
  /** Whether the timer has run or was cancelled. A cancelled timer stays in the heap until it reaches the top. */
  done: boolean;
}

const startOf2020Ms = 1_577_836_800_000;
/** Maximum number of consecutive event loop turns. Work that schedules more turns is treated as an infinite loop. */
const turnsMax = 10_000;
/**
 * Maximum number of timers that one `advance` call runs. Exceeding it indicates a timer that re-arms itself with no
 * delay.
 */
const timersMax = 10_000_000;

/** A `Clock` that advances only when the test advances it. */
export class FakeClock implements Clock {
  /** The value that `isBusy` returns. Tests set it, because a fake clock cannot measure real load. */
  seemsBusy = false;
  #nowMs = 0;
  #wallOffsetMs: number;
  #sequence = 0;
  /** A binary heap, earliest timer first. */
  readonly #timers: PendingTimer[] = [];
  #pending = 0;
  #turn: (() => void)[] = [];

  /** `wallMs` is the initial wall-clock time; the default is 2020-01-01. */
  constructor(options: { wallMs?: number } = {}) {
    this.#wallOffsetMs = options.wallMs ?? startOf2020Ms;
  }

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#wallOffsetMs + this.#nowMs;
  }

  /** Moves only the wall clock, as an operator or NTP does. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  isBusy(): boolean {
    return this.seemsBusy;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const timer = { dueMs: this.#nowMs + Math.max(0, delayMs), sequence: this.#sequence++, run, done: false };
    this.#push(timer);
    this.#pending++;
    return { cancel: () => this.#finish(timer) };
  }

  endOfTurn(run: () => void): void {
    this.#turn.push(run);
  }

  afterTurn(run: () => void): void {
    this.endOfTurn(run);
  }

  /** Ends the current turn: runs all `endOfTurn` callbacks, including those that they add. */
  runTurn(): void {
    for (let turns = 0; this.#turn.length > 0; turns++) {
      assert(turns < turnsMax, "endOfTurn work asks for another turn without end");
      const batch = this.#turn;
      this.#turn = [];
      for (const run of batch) run();
    }
  }

  /**
   * Advances the clock by `byMs` and runs the timers that become due. Calls `runTurn` first, and again after each
   * timer.
   */
  advance(byMs: number): void {
    assert(byMs >= 0, "time does not go back");
    const untilMs = this.#nowMs + byMs;
    this.runTurn();
    for (let ran = 0; this.#runNext(untilMs); ran++) assert(ran < timersMax, "a timer re-arms itself without delay");
    this.#nowMs = untilMs;
  }

  /** Returns the due time of the next timer, for a simulation that jumps from event to event. */
  nextTimerMs(): number | undefined {
    return this.#peek()?.dueMs;
  }

  /** Whether any `endOfTurn` callback is waiting to run. */
  get turnPending(): boolean {
    return this.#turn.length > 0;
  }

  /** The number of timers that have neither run nor been cancelled, so that tests can detect leaks. */
  get pendingTimers(): number {
    return this.#pending;
  }

  #runNext(untilMs: number): boolean {
    const next = this.#peek();
    if (next === undefined || next.dueMs > untilMs) return false;
    this.#pop();
    this.#nowMs = next.dueMs;
    this.#finish(next);
    next.run();
    this.runTurn();
    return true;
  }

  #finish(timer: PendingTimer): void {
    if (timer.done) return;
    timer.done = true;
    this.#pending--;
  }

  #peek(): PendingTimer | undefined {
    while (this.#timers[0]?.done) this.#pop();
    return this.#timers[0];
  }

  #push(timer: PendingTimer): void {
    const heap = this.#timers;
    heap.push(timer);
    for (let at = heap.length - 1; at > 0; ) {
      const parent = (at - 1) >> 1;
      if (!before(heap[at]!, heap[parent]!)) return;
      swap(heap, { a: at, b: parent });
      at = parent;
    }
  }

  #pop(): void {
    const heap = this.#timers;
    const last = heap.pop()!;
    if (heap.length === 0) return;
    heap[0] = last;
    for (let at = 0; ; ) {
      const left = 2 * at + 1;
      const right = left + 1;
      let least = left;
      if (right < heap.length && before(heap[right]!, heap[left]!)) least = right;
      if (least >= heap.length || !before(heap[least]!, heap[at]!)) return;
      swap(heap, { a: at, b: least });
      at = least;
    }
  }
}

function before(left: PendingTimer, right: PendingTimer): boolean {
  return left.dueMs < right.dueMs || (left.dueMs === right.dueMs && left.sequence < right.sequence);
}

function swap(heap: PendingTimer[], { a, b }: { a: number; b: number }): void {
  const kept = heap[a]!;
  heap[a] = heap[b]!;
  heap[b] = kept;
}
