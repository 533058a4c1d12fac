/**
 * Counts the operations of one transaction or read, for the metrics. As in etcd, a range, a put and a delete count once
 * each, regardless of their result, and a request with several of them counts as a transaction.
 */
import type { StoreMetrics } from "./metrics.ts";

/** Counts the operations of one transaction or read, and adds the counts to the metrics when `end` is called. */
export class OperationTally {
  /** Keeps the hidden class alive: see "A warm member stays warm" in ADR 0017. */
  static readonly specimen = new OperationTally({} as never);
  readonly #metrics: StoreMetrics;
  #ranges = 0;
  #puts = 0;
  #deletes = 0;
  #putBytes = 0;

  constructor(metrics: StoreMetrics) {
    this.#metrics = metrics;
  }

  /** Counts a range request, or an internal read that the metrics treat as one. */
  range(): void {
    this.#ranges++;
  }

  /** Counts a put whose key and value total `sizeBytes`. */
  put(sizeBytes: number): void {
    this.#puts++;
    this.#putBytes += sizeBytes;
  }

  /** Counts a deletion, however many keys it finds. */
  delete(): void {
    this.#deletes++;
  }

  /** Adds the tallied counts to the metrics. Call it only once. */
  end(): void {
    const { ranges, puts, deletes, txns, putBytes } = this.#metrics;
    if (this.#ranges > 0) ranges.inc(this.#ranges);
    if (this.#puts > 0) puts.inc(this.#puts);
    if (this.#deletes > 0) deletes.inc(this.#deletes);
    if (this.#putBytes > 0) putBytes.inc(this.#putBytes);
    if (this.#ranges + this.#puts + this.#deletes > 1) txns.inc();
  }
}
