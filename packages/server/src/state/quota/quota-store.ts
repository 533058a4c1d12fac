/**
 * The replicated quotas and rate limits. They change only by committed entries, and are kept in bucket "meta":
 *
 *   quota/prefix/PREFIX   quotapb.PrefixQuota, without its use
 *   quota/rate/NAME       quotapb.RateLimit
 */

import { encodeText, etcdError, quotapb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { joined } from "../../lib/bytes.ts";
import { hasPrefix, prefixRange, quoteKey } from "../../lib/prefix.ts";
import { type Backend, type BackendEntry, buckets } from "../../ports/index.ts";
import { type CountedStore, PrefixQuotas } from "./prefix-quotas.ts";

/** The maximum number of quotas, and separately of rate limits. */
const rulesMax = 10_000;
const prefixBytesMax = 1024;

/** The prefix of all records of quotas and rate limits. */
export const quotaKeyPrefix = "quota/";

const quotaKeys = encodeText(`${quotaKeyPrefix}prefix/`);
const rateKeys = encodeText(`${quotaKeyPrefix}rate/`);

/** Quotas and rate limits, as they are stored. */
export interface QuotaRules {
  readonly quotas: readonly quotapb.PrefixQuota[];
  readonly rateLimits: readonly quotapb.RateLimit[];
}

/** Reads all prefix quotas and rate limits from a backend. */
export function readQuotaRules(backend: Backend): QuotaRules {
  const records = backend.slice(buckets.meta, { ...prefixRange(encodeText(quotaKeyPrefix)), limit: 2 * rulesMax });
  const below = (prefix: Uint8Array): BackendEntry[] => records.filter(({ key }) => hasPrefix(key, prefix));
  return {
    quotas: below(quotaKeys).map(({ value }) => quotapb.PrefixQuota.decode(value)),
    rateLimits: below(rateKeys).map(({ value }) => quotapb.RateLimit.decode(value)),
  };
}

/**
 * Throws if a quota or rate limit change is invalid in itself. Checks that depend on the current state are not made
 * here.
 */
export function checkQuotaChange({ setQuota, setRateLimit }: quotapb.QuotaChange): void {
  if (setQuota !== undefined) {
    if (setQuota.prefix.length > prefixBytesMax) throw invalid(`the prefix is longer than ${prefixBytesMax} bytes`);
    checkLimits([setQuota.maxBytes, setQuota.maxKeys]);
  }
  if (setRateLimit !== undefined) {
    const { writes, reads, readBytes, writeBytes, watches } = setRateLimit;
    checkLimits([writes, reads, readBytes, writeBytes, watches]);
  }
}

/**
 * Returns the extension kind for a change's log entry. A rate limit with `write_bytes` has its own kind, so that it is
 * never sent to a release without that field. That release would store a different record, or reject a limit that sets
 * nothing else.
 */
export function entryKindOf({ setRateLimit }: quotapb.QuotaChange): "quota" | "write-bytes" {
  return (setRateLimit?.writeBytes ?? 0) > 0 ? "write-bytes" : "quota";
}

function checkLimits(limits: readonly number[]): void {
  if (limits.some((limit) => limit < 0)) throw invalid("a limit is negative");
  if (limits.every((limit) => limit === 0)) throw invalid("at least one limit must be above 0, which means no limit");
}

function invalid(detail: string): Error {
  return etcdError("invalidLimit", { detail });
}

/** The quotas and rate limits of a cluster. */
export class QuotaStore {
  readonly prefixes: PrefixQuotas;
  readonly #backend: Backend;
  readonly #rateLimits = new Map<string, quotapb.RateLimit>();
  #changeCount = 0;

  /** Loads the prefix quotas and rate limits from the backend. `store` must already be loaded. */
  constructor({ backend, store }: { readonly backend: Backend; readonly store: CountedStore }) {
    this.#backend = backend;
    this.prefixes = new PrefixQuotas(store);
    this.reload();
  }

  /** A map from name to rate limit. Changing a limit replaces its object. */
  get rateLimits(): ReadonlyMap<string, quotapb.RateLimit> {
    return this.#rateLimits;
  }

  /** Whether there is neither a quota nor a rate limit. */
  get isEmpty(): boolean {
    return this.prefixes.size === 0 && this.#rateLimits.size === 0;
  }

  /** A counter that increases whenever the quotas or rate limits may have changed. It is local to this process. */
  get changeCount(): number {
    return this.#changeCount;
  }

  /**
   * Reloads all prefix quotas and rate limits. Call it after a snapshot has replaced the backend's content and the
   * store has been reloaded.
   */
  reload(): void {
    const { quotas, rateLimits } = readQuotaRules(this.#backend);
    this.prefixes.clear();
    for (const quota of quotas) this.prefixes.set(quota);
    this.#rateLimits.clear();
    for (const limit of rateLimits) this.#rateLimits.set(limit.name, limit);
    this.#changeCount++;
  }

  /** Applies a committed change, or throws an `EtcdError` and changes nothing. */
  apply(change: quotapb.QuotaChange): void {
    checkQuotaChange(change);
    const { setQuota, deleteQuota, setRateLimit, deleteRateLimit } = change;
    if (setQuota !== undefined) this.#setQuota(setQuota);
    else if (deleteQuota !== undefined) this.#deleteQuota(deleteQuota.prefix);
    else if (setRateLimit !== undefined) this.#setRateLimit(setRateLimit);
    else if (deleteRateLimit !== undefined) this.#deleteRateLimit(deleteRateLimit.name);

    // Quotas or rate limits beyond `rulesMax` could be lost when the store is next loaded.
    assert(this.prefixes.size <= rulesMax && this.#rateLimits.size <= rulesMax, "the number of rules is bounded");
    this.#changeCount++;
  }

  #setQuota(quota: quotapb.PrefixQuota): void {
    if (this.prefixes.size >= rulesMax && this.prefixes.get(quota.prefix) === undefined)
      throw invalid(`there are ${rulesMax} quotas already; delete one first`);
    const record = quotapb.PrefixQuota.encode({ ...quota, usedBytes: 0, usedKeys: 0 });
    this.#backend.put(buckets.meta, joined([quotaKeys, quota.prefix]), record);
    this.prefixes.set(quota);
  }

  #deleteQuota(prefix: Uint8Array): void {
    if (this.prefixes.get(prefix) === undefined) throw etcdError("quotaNotFound", { detail: quoteKey(prefix) });
    this.#backend.delete(buckets.meta, joined([quotaKeys, prefix]));
    this.prefixes.delete(prefix);
  }

  #setRateLimit(limit: quotapb.RateLimit): void {
    if (this.#rateLimits.size >= rulesMax && !this.#rateLimits.has(limit.name))
      throw invalid(`there are ${rulesMax} rate limits already; delete one first`);
    this.#backend.put(buckets.meta, joined([rateKeys, encodeText(limit.name)]), quotapb.RateLimit.encode(limit));
    this.#rateLimits.set(limit.name, limit);
  }

  #deleteRateLimit(name: string): void {
    if (!this.#rateLimits.delete(name)) throw etcdError("rateLimitNotFound", { detail: JSON.stringify(name) });
    this.#backend.delete(buckets.meta, joined([rateKeys, encodeText(name)]));
  }
}
