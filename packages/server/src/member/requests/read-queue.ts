/**
 * Queues linearizable reads that wait for a read index. All reads of one event-loop turn share one round. A round
 * completes when a quorum has confirmed leadership (immediately in a single-member cluster) and its read index is
 * applied. Source: Raft thesis, section 6.4.
 *
 * Bounds: at most `countMax` pending reads, each for at most `timeoutMs`, after which its round fails.
 */
import { assert } from "../../lib/assert.ts";

/**
 * The callback of a linearizable read, called once. Without an error, the state machine reflects every write
 * acknowledged before the read was requested.
 */
export type ReadDone = (error: Error | undefined) => void;

interface Round {
  readonly number: number;
  reads: ReadDone[];
  /** Whether `releaseConfirmed` has already processed this round. */
  isFiltered?: boolean;
  readonly deadlineMs: number;
  index: number | undefined;
}

/** Groups pending reads into rounds, and completes them when their read index is confirmed and applied. */
export class ReadQueue {
  #collecting: ReadDone[] = [];
  readonly #rounds: Round[] = [];
  #lastRound = 0;
  #waitingCount = 0;
  readonly #timeoutMs: number;
  readonly #countMax: number;

  constructor(options: { timeoutMs: number; countMax: number }) {
    this.#timeoutMs = options.timeoutMs;
    this.#countMax = options.countMax;
  }

  get full(): boolean {
    return this.#waitingCount >= this.#countMax;
  }

  /** True when a read was added since the last `startRound`. */
  get collecting(): boolean {
    return this.#collecting.length > 0;
  }

  add(done: ReadDone): void {
    this.#collecting.push(done);
    this.#waitingCount++;
  }

  /**
   * Starts a round for the collected reads, with its timeout counted from `sinceMs`. Returns the round number, for the
   * read index context.
   */
  startRound(sinceMs: number): number {
    assert(this.#collecting.length > 0, "a round needs a read");

    this.#lastRound++;
    this.#rounds.push({
      number: this.#lastRound,
      reads: this.#collecting,
      deadlineMs: sinceMs + this.#timeoutMs,
      index: undefined,
    });

    this.#collecting = [];
    return this.#lastRound;
  }

  /**
   * Records the read index that a quorum confirmed for a round. It also confirms all earlier rounds, because their
   * reads were requested before this round started.
   */
  confirm(round: number, index: number): void {
    for (const waiting of this.#rounds) {
      if (waiting.number <= round) waiting.index ??= index;
    }
  }

  /** Completes the reads of every confirmed round whose index is applied. */
  release(appliedIndex: number): void {
    for (let i = 0; i < this.#rounds.length; ) {
      const round = this.#rounds[i] as Round;
      if (round.index === undefined || round.index > appliedIndex) {
        i++;
        continue;
      }

      this.#rounds.splice(i, 1);
      this.#answer(round.reads, undefined);
    }
  }

  /**
   * Completes the reads of confirmed rounds for which `isUrgent` is true, without waiting until their read index is
   * applied.
   */
  releaseConfirmed(isUrgent: (done: ReadDone) => boolean): void {
    for (const round of this.#rounds.filter(({ index, isFiltered }) => index !== undefined && isFiltered !== true)) {
      const urgent = round.reads.filter(isUrgent);
      round.reads = round.reads.filter((done) => !isUrgent(done));
      round.isFiltered = true;
      this.#answer(urgent, undefined);
    }
  }

  /** The number of the latest round, if it is unconfirmed. Confirming it confirms all earlier rounds too. */
  get unconfirmed(): number | undefined {
    const last = this.#rounds.at(-1);
    return last?.index === undefined ? last?.number : undefined;
  }

  /** Fails the rounds that are past their deadline, and returns their count. */
  expire(nowMs: number, error: () => Error): number {
    const young = this.#rounds.findIndex((round) => round.deadlineMs > nowMs);
    const expired = this.#rounds.splice(0, young === -1 ? this.#rounds.length : young);
    for (const { reads } of expired) this.#answer(reads, error());
    return expired.length;
  }

  /** Fails all pending reads. Call it when the member stops. */
  failAll(error: () => Error): void {
    const reads = this.#rounds.flatMap((round) => round.reads).concat(this.#collecting);
    this.#rounds.length = 0;
    this.#collecting = [];
    this.#answer(reads, error());
  }

  #answer(reads: readonly ReadDone[], error: Error | undefined): void {
    this.#waitingCount -= reads.length;
    for (const done of reads) done(error);
  }
}
