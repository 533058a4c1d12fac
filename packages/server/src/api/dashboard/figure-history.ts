/**
 * This member's metrics history: five-second samples for the last hour, and one-second samples for the last two
 * minutes, so that a user can inspect a past incident. It uses about 150 KiB of memory and is lost on restart.
 */
import type { Clock, Timer } from "../../ports/index.ts";
import { FigureRing } from "./figure-ring.ts";
import { FigureSampler, type FigureSources } from "./figure-sampler.ts";
import { figureNames, type HistoryReport } from "./reports.ts";

const lengths = [
  { stepMs: 1_000, steps: 120 },
  { stepMs: 5_000, steps: 720 },
] as const;
/**
 * Maximum drift of the wall clock from the monotonic clock before the timestamps of the samples are shifted to match
 * it.
 */
const driftMsMax = 500;

interface Track {
  readonly stepMs: number;
  readonly ring: FigureRing;
  readonly sampler: FigureSampler;
  sampledMs: number;
}

/** Samples the member's metrics periodically between the calls of `start` and `stop`, and keeps the recent samples. */
export class FigureHistory {
  readonly #clock: Clock;
  readonly #onSecond: () => void;
  readonly #tracks: readonly [Track, Track];
  /**
   * The difference between the wall clock and the monotonic clock. Steps are numbered by the monotonic clock, and this
   * offset converts them to wall time.
   */
  #calendarMs: number;
  #timer: Timer | undefined;

  /** `onSecond` is called with every sample, for other components that poll once a second. */
  constructor(sources: FigureSources, { clock, onSecond }: { readonly clock: Clock; readonly onSecond: () => void }) {
    this.#clock = clock;
    this.#onSecond = onSecond;
    const track = ({ stepMs, steps }: (typeof lengths)[number]): Track => ({
      stepMs,
      ring: new FigureRing({ steps, figures: figureNames.length, begin: Math.floor(clock.nowMs() / stepMs) }),
      sampler: new FigureSampler(sources),
      sampledMs: clock.nowMs(),
    });
    this.#tracks = [track(lengths[0]), track(lengths[1])];
    this.#calendarMs = Math.round(clock.wallMs() - clock.nowMs());
  }

  /** Starts taking a sample at the end of every interval. */
  start(): void {
    const { stepMs } = this.#tracks[0];
    this.#timer = this.#clock.setTimer(stepMs - (this.#clock.nowMs() % stepMs), () => {
      this.start();
      this.#sample();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /**
   * Returns the samples since a time: one-second samples if they reach back that far, otherwise five-second samples.
   */
  since(sinceMs: number | undefined): HistoryReport {
    const [fine, coarse] = this.#tracks;
    const stepAt = ({ stepMs }: Track) => Math.ceil(((sinceMs ?? 0) - this.#calendarMs) / stepMs);
    const isFine = sinceMs !== undefined && stepAt(fine) >= fine.ring.first;
    const track = isFine ? fine : coarse;
    const { ring, stepMs } = track;
    const first = Math.min(ring.end, Math.max(ring.first, stepAt(track)));
    const series = figureNames.map((name, at) => [name, ring.from(first, at).map(rounded)]);
    return { startMs: this.#calendarMs + first * stepMs, stepMs, series: Object.fromEntries(series) };
  }

  #sample(): void {
    const nowMs = this.#clock.nowMs();
    const calendarMs = Math.round(this.#clock.wallMs() - nowMs);
    if (Math.abs(calendarMs - this.#calendarMs) > driftMsMax) this.#calendarMs = calendarMs;
    for (const track of this.#tracks) {
      const step = Math.floor(nowMs / track.stepMs) - 1;
      // Skip the sample if its step has not ended yet or is already stored, because a timer may fire slightly early.
      if (nowMs - track.sampledMs < track.stepMs / 2 || step < track.ring.end) continue;
      track.ring.add(step, track.sampler.take((nowMs - track.sampledMs) / 1000));
      track.sampledMs = nowMs;
    }
    this.#onSecond();
  }
}

/** Rounds a value so that it is short in JSON but precise enough to draw. NaN becomes null. */
function rounded(value: number): number | null {
  if (Number.isNaN(value)) return null;
  return value >= 1000 ? Math.round(value) : Math.round(value * 1000) / 1000;
}
