/**
 * Logs a warning with the largest key prefixes when the store reaches 80 % of its quota, and hourly while it stays
 * there.
 */
import { decodeText } from "@etcd-ts/proto";
import type { LocalState } from "../local-state.ts";

/** The fraction of the quota from which a store is near it. */
export const warningShare = 0.8;
/**
 * The fraction of the quota below which the warning is cleared. It is below `warningShare`, so that the warning does
 * not flap.
 */
const clearedShare = 0.75;
const repeatMs = 3_600_000;
/** Minimum interval between warnings, each of which scans all keys. */
const intervalMsMin = 10_000;
const prefixesMax = 8;
const prefixBytesMax = 256;

/** The space that the keys under one prefix take. */
export interface PrefixSize {
  readonly prefix: string;
  readonly keys: number;
  readonly liveBytes: number;
  readonly historyBytes: number;
}

/** Warns before the quota is reached. */
export class QuotaWarning {
  /**
   * Whether the store's size has reached `warningShare` of the quota, and has not fallen below `clearedShare` since.
   */
  isActive = false;
  /** The largest prefixes at the last warning, largest first; empty while there is no warning. */
  largest: readonly PrefixSize[] = [];
  readonly #local: LocalState;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #pauseMs = intervalMsMin;

  constructor(local: LocalState) {
    this.#local = local;
  }

  /** Logs the quota warning with its cause, if it is due. Call it about once a second; it never rejects. */
  async check(cause: string): Promise<void> {
    const { clock, log } = this.#local.ports;
    const quotaBytes = this.#local.options.quotaBackendBytes ?? Number.POSITIVE_INFINITY;
    const usedBytes = this.#local.backendQuota.usage.bytes;
    this.isActive = usedBytes >= (this.isActive ? clearedShare : warningShare) * quotaBytes;
    if (!this.isActive) {
      this.largest = [];
      this.#pauseMs = intervalMsMin;
      return;
    }

    if (clock.nowMs() < this.#warnedAtMs + this.#pauseMs) return;
    this.#warnedAtMs = clock.nowMs();
    this.#pauseMs = repeatMs;

    // Log the warning even if the prefixes cannot be listed.
    this.largest = await this.#largestPrefixes().catch(() => []);
    log.warn("the store has reached 80% of its quota; delete keys, compact, or raise --quota-backend-bytes", {
      cause,
      "used-bytes": usedBytes,
      "quota-size-bytes": quotaBytes,
      "largest-prefixes": this.largest.map(({ prefix, keys, liveBytes, historyBytes }) => ({
        prefix,
        keys,
        "live-bytes": liveBytes,
        "history-bytes": historyBytes,
      })),
    });
  }

  /**
   * Returns the largest key prefixes, two levels deep because one top directory often holds everything. If the scan
   * finds no prefixes, returns the total of all keys.
   */
  async #largestPrefixes(): Promise<PrefixSize[]> {
    const { total, rows } = await this.#local.prefixUsage.scan({
      prefix: new Uint8Array(0),
      depth: 2,
      limit: prefixesMax,
    });
    return (rows.length > 0 ? rows : [total]).map((row) => ({
      ...row,
      prefix: decodeText(row.prefix.subarray(0, prefixBytesMax)),
    }));
  }
}
