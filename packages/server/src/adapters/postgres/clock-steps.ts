/** Detects that the database's clock has stepped forward, by comparing it with this process's monotonic clock. */

/** The largest step that is ignored. It is far more than two clocks drift apart between heartbeats. */
const toleranceMs = 250;
/** The most by which a clock that NTP slews runs fast, as a share of the elapsed time. */
const driftMax = 0.001;

/** The database's time, which it read between two times of the monotonic clock. */
export interface ClockReading {
  readonly databaseMs: number;
  readonly sentMs: number;
  readonly receivedMs: number;
}

/** Remembers the last forward step that the readings prove. A slow response alone proves none. */
export class ClockSteps {
  /** The monotonic time at which the last step was noticed. */
  lastMs = Number.NEGATIVE_INFINITY;
  /** The reading that best bounds how far the database's clock is ahead. */
  #bound: ClockReading | undefined;

  observe(reading: ClockReading): void {
    const { databaseMs, sentMs, receivedMs } = reading;
    const bound = this.#bound ?? reading;
    const latestAt = (ownMs: number) => bound.databaseMs + (ownMs - bound.sentMs) * (1 + driftMax);

    const hasStepped = databaseMs > latestAt(receivedMs) + toleranceMs;
    if (hasStepped) this.lastMs = receivedMs;
    if (hasStepped || databaseMs <= latestAt(sentMs)) this.#bound = reading;
  }
}
