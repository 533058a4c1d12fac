/**
 * The system clock: `performance.now`, `Date.now` and Node's timers. All callbacks passed to `endOfTurn` in one event
 * loop turn share one `setImmediate`, so a thousand requests read from the sockets cost one flush:
 *
 *     I/O ─▶ … ─▶ setImmediate: endOfTurn callbacks ─▶ their promises ─▶ setImmediate: afterTurn callbacks ─▶ I/O
 */
import { openSync, readSync } from "node:fs";
import { performance } from "node:perf_hooks";
import type { Clock, Timer } from "../../ports/index.ts";
import { LoopLoad } from "./loop-load.ts";
import { clearTimeout, setImmediate, setTimeout } from "./real-timers.ts";

/**
 * Maximum delay of `setTimeout`. Node fires a longer timeout immediately, so longer delays are split into several
 * timers.
 */
const delayMsMax = 2 ** 31 - 1;
/**
 * Minimum delay of a timer that waits one more millisecond, so that it does not fire early and wake the process twice.
 */
const paddedDelayMsMin = 20;

/** The production implementation of the `Clock` port, backed by Node's timers. */
export class NodeClock implements Clock {
  #batch: (() => void)[] = [];
  #last: (() => void)[] = [];
  #isScheduled = false;
  /** True while the `endOfTurn` callbacks, and the promises they settle, are running. */
  #isEnding = false;
  readonly #load = new LoopLoad({
    nowMs: () => this.nowMs(),
    idleMs: () => performance.eventLoopUtilization().idle,
    starvedMs,
  });
  readonly #end = (): void => {
    this.#isScheduled = false;
    this.#isEnding = true;
    const batch = this.#batch;
    this.#batch = [];
    runAll(batch, (run) => this.endOfTurn(run));
  };
  readonly #finish = (): void => {
    this.#isEnding = false;
    const last = this.#last;
    this.#last = [];
    runAll(last, (run) => this.afterTurn(run));
  };

  nowMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  isBusy(): boolean {
    return this.#load.isBusy();
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return delayMs > 0 ? new NodeTimer(delayMs, run) : inNextTurn(run);
  }

  endOfTurn(run: () => void): void {
    this.#batch.push(run);
    this.#schedule();
  }

  afterTurn(run: () => void): void {
    this.#last.push(run);
    if (!this.#isEnding) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // Both callbacks run in the same event loop iteration, and Node drains all `nextTick` callbacks and promises
    // between them.
    setImmediate(this.#end);
    setImmediate(this.#finish);
  }
}

/** Runs all callbacks. If one throws, the remaining ones are passed to `again`, so that none is lost. */
function runAll(batch: readonly (() => void)[], again: (run: () => void) => void): void {
  let done = 0;
  try {
    while (done < batch.length) batch[done++]!();
  } finally {
    for (; done < batch.length; done++) again(batch[done]!);
  }
}

/**
 * Runs a timer without delay. `setTimeout` would wait a millisecond, which is longer than a slice of background
 * work.
 */
function inNextTurn(run: () => void): Timer {
  let isCancelled = false;
  setImmediate(() => isCancelled || run());
  return { cancel: () => (isCancelled = true) };
}

class NodeTimer implements Timer {
  readonly #dueMs: number;
  readonly #run: () => void;
  #handle: NodeJS.Timeout | undefined;

  constructor(delayMs: number, run: () => void) {
    this.#dueMs = performance.now() + delayMs;
    this.#run = run;
    this.#arm(delayMs >= paddedDelayMsMin ? delayMs + 1 : delayMs);
  }

  cancel(): void {
    clearTimeout(this.#handle);
  }

  #arm(delayMs: number): void {
    const waitMs = Math.min(delayMsMax, Math.max(0, Math.ceil(delayMs)));
    this.#handle = setTimeout(() => {
      // Rearm the timer if time is left: Node's timers use the event loop's clock in whole milliseconds, and can fire a
      // fraction of a millisecond early.
      const leftMs = this.#dueMs - performance.now();
      if (leftMs > 0) this.#arm(leftMs);
      else this.#run();
    }, waitMs);
  }
}

const text = Buffer.alloc(128);
let file: number | undefined;
let isMissing = false;

/**
 * Returns the total milliseconds this thread was runnable but not running, from Linux's per-thread `schedstat`
 * (proc(5)); undefined if the system does not report it.
 */
function starvedMs(): number | undefined {
  if (isMissing) return undefined;
  try {
    file ??= openSync("/proc/thread-self/schedstat", "r");
    const [, waitedNs] = text.toString("latin1", 0, readSync(file, text, 0, text.length, 0)).split(" ");
    return Number(waitedNs) / 1e6;
  } catch {
    isMissing = true;
    return undefined;
  }
}
