/**
 * One member's metrics over the last two minutes or the last hour, merged from many responses. Each response has the
 * samples since the previous one. Responses may overlap, and may use a longer sampling interval (step) than the window
 * does.
 */
import type { FigureName, HistoryReport } from "@etcd-ts/server";

/** The selectable time spans, each with its sampling interval (step) and its number of samples. */
export const spans = {
  live: { stepMs: 1_000, steps: 120 },
  hour: { stepMs: 5_000, steps: 720 },
} as const;
/** The name of a time span. */
export type SpanName = keyof typeof spans;

/** The length of the most recent period for which the member reports one-second samples. Older samples are coarser. */
const fineMs = 120_000;

/** Returns the times from the first to the last step of any of these windows, so that members share one time axis. */
export function timesOfAll(windows: readonly FigureWindow[], span: SpanName): number[] {
  const known = windows.map(({ timesMs }) => timesMs).filter(({ length }) => length > 0);
  if (known.length === 0) return [];
  const { stepMs, steps } = spans[span];
  const endMs = Math.max(...known.map((timesMs) => timesMs.at(-1)!));
  const startMs = Math.max(Math.min(...known.map(([firstMs]) => firstMs!)), endMs - (steps - 1) * stepMs);
  return Array.from({ length: Math.round((endMs - startMs) / stepMs) + 1 }, (_, step) => startMs + step * stepMs);
}

/**
 * A sliding window of one member's metric samples, one for each time step. `add` appends new steps and drops the
 * oldest.
 */
export class FigureWindow {
  readonly #span: (typeof spans)[SpanName];
  /** The start time of each sampling interval in the window, in order and without gaps. */
  #timesMs: number[] = [];
  readonly #series = new Map<FigureName, (number | null)[]>();

  constructor(span: SpanName) {
    this.#span = spans[span];
  }

  /** The start time of each sampling interval in the window. */
  get timesMs(): readonly number[] {
    return this.#timesMs;
  }

  /**
   * Returns the `sinceMs` for the next history request, or undefined for the whole history. `now` is the member's
   * current time.
   */
  nextMs(now: number): number | undefined {
    const { stepMs, steps } = this.#span;
    const endMs = (this.#timesMs.at(-1) ?? now - stepMs * steps) + stepMs;
    if (stepMs < spans.hour.stepMs) return Math.max(endMs, now - fineMs + stepMs);
    // Request coarse samples only for the period that precedes the member's one-second samples.
    return this.#timesMs.length === 0 ? undefined : Math.min(endMs, now - fineMs - 2 * stepMs);
  }

  /** Merges the samples of a response. Where they overlap, the newer response wins. */
  add({ startMs, stepMs, series }: HistoryReport): void {
    const { stepMs: ownMs, steps } = this.#span;
    const length = Object.values(series)[0]?.length ?? 0;
    if (length === 0 || stepMs < ownMs) return;
    const firstMs = this.#timesMs[0];
    const at = firstMs === undefined ? 0 : Math.round((startMs - firstMs) / ownMs);
    if (at < 0 || at > this.#timesMs.length + steps) return this.#beginAnew({ startMs, stepMs, series });
    const repeats = Math.max(1, Math.round(stepMs / ownMs));
    const origin = firstMs ?? startMs;
    const total = Math.max(this.#timesMs.length, at + length * repeats);
    for (let step = this.#timesMs.length; step < total; step++) this.#timesMs.push(origin + step * ownMs);
    for (const [name, values] of Object.entries(series) as [FigureName, readonly (number | null)[]][]) {
      const known = this.#series.get(name) ?? [];
      while (known.length < total) known.push(null);
      for (const [step, value] of values.entries()) known.fill(value, at + step * repeats, at + (step + 1) * repeats);
      this.#series.set(name, known.slice(-steps));
    }
    this.#timesMs = this.#timesMs.slice(-steps);
  }

  /** Returns the sum of the named series at each of `timesMs`, or null where none of the series has a value. */
  sum(names: readonly FigureName[], timesMs: readonly number[] = this.#timesMs): (number | null)[] {
    const [originMs = 0] = this.#timesMs;
    return timesMs.map((timeMs) => {
      const step = Math.round((timeMs - originMs) / this.#span.stepMs);
      const values = names.map((name) => this.#series.get(name)?.[step] ?? null).filter((value) => value !== null);
      return values.length === 0 ? null : values.reduce((sum, value) => sum + value, 0);
    });
  }

  /**
   * Replaces all samples with those of `response`. This is needed after the member's clock was adjusted or the page was
   * suspended.
   */
  #beginAnew(response: HistoryReport): void {
    this.#timesMs = [];
    this.#series.clear();
    this.add(response);
  }
}
