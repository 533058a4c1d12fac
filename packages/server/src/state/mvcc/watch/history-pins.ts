/**
 * Protects the history from compaction for watchers that are behind because of a large revision, until they have caught
 * up. A compaction takes effect at once for all other reads, but deletes its records only after these watchers have
 * read them. A watcher loses its pin if a compaction has waited for it for a minute, or is waiting while its client has
 * read nothing for a few seconds.
 */
import type { Clock, Timer } from "../../../ports/index.ts";
import type { WatchHistory } from "./watch-history.ts";
import type { Watcher } from "./watcher.ts";

const checkMs = 5_000;
const waitMsMax = 60_000;

interface Pin {
  revision: number;
  release: () => void;
  /** The time for which a compaction has waited for this pin. */
  waitedMs: number;
  /** The stream's `resumeCount` at the last check. */
  resumeCount: number;
}

/** Protects history from compaction while watchers catch up after a large revision. */
export class HistoryPins {
  readonly #history: WatchHistory;
  readonly #clock: Clock;
  readonly #onLost: (watcher: Watcher) => void;
  readonly #pins = new Map<Watcher, Pin>();
  #timer: Timer | undefined;

  constructor({ history, clock }: { history: WatchHistory; clock: Clock }, onLost: (watcher: Watcher) => void) {
    this.#history = history;
    this.#clock = clock;
    this.#onLost = onLost;
  }

  get size(): number {
    return this.#pins.size;
  }

  /** Returns the oldest revision that can be read for a watcher. */
  floorOf(watcher: Watcher): number {
    return this.#pins.get(watcher)?.revision ?? this.#history.compactRevision;
  }

  /**
   * Pins the revision before the watcher's position, which holds the previous values of its next events, and all later
   * revisions. If that revision is already compacted, pins the compacted revision instead.
   */
  add(watcher: Watcher): void {
    if (this.#pins.has(watcher)) return;
    const revision = Math.max(watcher.position - 1, this.#history.compactRevision);
    this.#pins.set(watcher, { revision, release: this.#history.pin(revision), waitedMs: 0, resumeCount: -1 });
    this.#timer ??= this.#clock.setTimer(checkMs, () => this.#check());
  }

  /** Moves the watcher's pin, if it has one, to its new position. */
  advance(watcher: Watcher): void {
    const pin = this.#pins.get(watcher);
    if (pin === undefined || watcher.position - 1 <= pin.revision) return;
    const { release } = pin;
    pin.revision = watcher.position - 1;
    pin.release = this.#history.pin(pin.revision);
    release();
  }

  /** Releases the watcher's pin, if it has one. */
  release(watcher: Watcher): void {
    this.#pins.get(watcher)?.release();
    this.#pins.delete(watcher);
    if (this.#pins.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Drops the pins below the compacted revision. Call it after a snapshot has replaced the history that they protected.
   */
  dropCompacted(): void {
    for (const [watcher, { revision }] of this.#pins) if (revision < this.#history.compactRevision) this.#drop(watcher);
  }

  #check(): void {
    this.#timer = this.#clock.setTimer(checkMs, () => this.#check());
    for (const [watcher, pin] of this.#pins) {
      const { hasRoom, resumeCount } = watcher.stream;
      const isStalled = !hasRoom && resumeCount === pin.resumeCount;
      pin.resumeCount = resumeCount;
      pin.waitedMs = pin.revision < this.#history.compactRevision ? pin.waitedMs + checkMs : 0;
      if (pin.waitedMs >= waitMsMax || (pin.waitedMs > 0 && isStalled)) this.#drop(watcher);
    }
  }

  #drop(watcher: Watcher): void {
    this.release(watcher);
    this.#onLost(watcher);
  }
}
