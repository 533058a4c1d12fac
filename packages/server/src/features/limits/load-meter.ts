/** Measures the recent work of a process, for `decideMemory`. */
import type { Clock, HeapTuning } from "../../ports/index.ts";
import { intervalMs, type LoadFigures } from "./memory-policy.ts";

/** The share of one core from which a process is busy. Three saturated members on two cores get less than half each. */
const busyShareMin = 0.25;
/** The time in which a new process runs no collection in the background, while V8's threads compile its code. */
const warmUpMs = 3_000;

/** Keeps the CPU time and the collections of the last interval. */
export class LoadMeter {
  /** Whether a collection runs in the background. */
  isCollecting = false;
  readonly #heap: HeapTuning;
  readonly #clock: Clock;
  #interval: { readonly startMs: number; readonly cpuMs: number; readonly isFirst: boolean };
  /** The end of the last busy interval. */
  #busyMs = Number.NEGATIVE_INFINITY;
  #collectedMs: number;
  #fills: { readonly atMs: number; readonly capacityBytes: number }[] = [];

  constructor(heap: HeapTuning, clock: Clock) {
    this.#heap = heap;
    this.#clock = clock;
    this.#collectedMs = clock.nowMs() + warmUpMs;
    this.#interval = { startMs: clock.nowMs(), cpuMs: heap.cpuMs(), isFirst: true };
  }

  /** Notes a garbage collection that has just ended. */
  collected(generation: "young" | "all"): void {
    const atMs = this.#clock.nowMs();
    if (generation === "all") this.#collectedMs = Math.max(this.#collectedMs, atMs);
    else this.#fills.push({ atMs, capacityBytes: this.#heap.measureYoung().capacityBytes });
  }

  /** Returns undefined during the first interval. */
  measure(): LoadFigures | undefined {
    const nowMs = this.#clock.nowMs();
    const elapsedMs = nowMs - this.#interval.startMs;
    // A timer may fire a little early.
    const isOver = elapsedMs >= intervalMs - 2;
    if (isOver) {
      const cpuMs = this.#heap.cpuMs();
      if (cpuMs - this.#interval.cpuMs >= busyShareMin * elapsedMs) this.#busyMs = nowMs;
      this.#interval = { startMs: nowMs, cpuMs, isFirst: false };
    }
    if (this.#interval.isFirst) return undefined;

    // Collections count by capacity, so that the frequent ones before one doubling do not cause another.
    this.#fills = this.#fills.filter(({ atMs }) => nowMs - atMs <= intervalMs);
    const young = this.#heap.measureYoung();
    return {
      isCalm: isOver && this.#busyMs < nowMs,
      sinceBusyMs: this.#interval.startMs - this.#busyMs,
      sinceCollectionMs: this.isCollecting ? 0 : nowMs - this.#collectedMs,
      youngFillCount: this.#fills.reduce((sum, fill) => sum + fill.capacityBytes, 0) / young.capacityBytes,
      youngUsedBytes: young.usedBytes,
      youngSizeBytes: young.sizeBytes,
    };
  }
}
