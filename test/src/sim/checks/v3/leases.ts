/**
 * Derives from a history whether each lease had been granted, revoked or expired at a given moment, and until when it
 * must live.
 */

import type { Author } from "./check-writes.ts";
import type { Call, History } from "./history.ts";
import { endOf } from "./outcome.ts";

/** The grant, revoke and keep-alive calls of one lease over the whole history. */
export class LeaseRecord {
  readonly id: bigint;
  readonly #grants: Call<"grant">[] = [];
  readonly #revokes: Call<"revoke">[] = [];
  readonly #renewals: Call<"keepAlive">[] = [];
  /** The sequence number at which the lease's expiry was observed, or Infinity if it never was. */
  expiredAt = Number.POSITIVE_INFINITY;

  constructor(id: bigint) {
    this.id = id;
  }

  add(call: Call<"grant"> | Call<"revoke"> | Call<"keepAlive">): void {
    if (call.kind === "grant") this.#grants.push(call);
    else if (call.kind === "revoke") this.#revokes.push(call);
    else if (call.response !== undefined && call.response.ttl > 0) this.#renewals.push(call);
  }

  /** Granted time to live in seconds; undefined when no grant was acknowledged. */
  get ttl(): number | undefined {
    return this.#grants.find((call) => endOf(call) === "done")?.response?.ttl;
  }

  /** Returns whether the lease was certainly granted before the sequence number `at`, even if it has ended since. */
  grantedBefore(at: number): boolean {
    return this.#grants.some((call) => endOf(call) === "done" && call.returnedAt < at);
  }

  /**
   * Returns whether the lease may have been granted before the sequence number `at`: a grant was sent earlier and was
   * not refused.
   */
  askedForBefore(at: number): boolean {
    return this.#grants.some((call) => endOf(call) !== "refused" && call.calledAt < at);
  }

  /** Returns whether a client may have revoked the lease before the sequence number `at`. */
  maybeRevokedBefore(at: number): boolean {
    return this.#revokes.some((call) => endOf(call) !== "refused" && call.calledAt < at);
  }

  /** Returns whether the lease had certainly expired or been revoked before the sequence number `at`. */
  overBefore(at: number): boolean {
    return this.expiredAt < at || this.#revokes.some((call) => endOf(call) === "done" && call.returnedAt < at);
  }

  /**
   * Returns the time until which the lease must not expire, given its grants and the renewals that were acknowledged
   * before the sequence number `calledBefore`.
   */
  livesUntilMs(calledBefore = Number.POSITIVE_INFINITY): number {
    const granted = this.#grants
      .filter((call) => endOf(call) !== "refused")
      .map((call) => call.calledMs + call.request.ttl * 1000);
    const renewed = this.#renewals
      .filter((call) => call.returnedAt < calledBefore)
      .map((call) => call.calledMs + call.response!.ttl * 1000);
    return Math.max(0, ...granted, ...renewed);
  }
}

/** Returns a `LeaseRecord` for each lease of a history, by lease ID. */
export function leasesOf(history: History, authors: ReadonlyMap<number, Author>): Map<bigint, LeaseRecord> {
  const leases = new Map<bigint, LeaseRecord>();
  const lease = (id: bigint): LeaseRecord => {
    const record = leases.get(id) ?? new LeaseRecord(id);
    leases.set(id, record);
    return record;
  };
  for (const call of history.calls) {
    if (call.kind === "grant" || call.kind === "revoke" || call.kind === "keepAlive") lease(call.request.id).add(call);
  }
  for (const told of history.observer.told) {
    if (told.kind !== "events") continue;
    for (const { revision } of told.events) {
      const author = authors.get(revision);
      if (author?.kind === "expiry" && author.isCertain) lease(author.lease).expiredAt = told.at;
    }
  }
  return leases;
}
