/**
 * Checks that a lease lasts at least the TTL of its last acknowledged renewal, without waiting for it to expire. A
 * leader must count down from at least that time. Every other member must give the lease at least that time if it took
 * over now, which a stale checkpoint would prevent. This holds on Raft and on a journal.
 */
import type { Member } from "@etcd-ts/server";
import type { Complain } from "../bugs.ts";
import type { AnyCall } from "../v3/history.ts";

/** The time until which an acknowledged renewal keeps a lease alive. */
interface LeasePromise {
  readonly untilMs: number;
  /** The highest index that any member had applied at the acknowledgement. A member that lags cannot take over yet. */
  readonly index: number;
  /** The highest term that had a leader at the acknowledgement. The countdown of an earlier leader has no effect. */
  readonly term: number;
}

/** The promises that the clients of one history have been given. */
export class LeasePromises {
  readonly #complain: Complain;
  readonly #promises = new Map<bigint, LeasePromise>();
  /** The leases that a client has asked to revoke. */
  readonly #revoked = new Set<bigint>();
  #appliedIndex = 0;
  #leaderTerm = 0;
  #isStopped = false;

  constructor(complain: Complain) {
    this.#complain = complain;
  }

  /** Checks a member's leases whenever it has applied entries, and at each of its ticks. */
  follow(member: Member): void {
    member.events.entriesApplied.subscribe(() => this.#check(member));
    member.events.ticked.subscribe(() => this.#check(member));
  }

  /** Records a call that has been sent, or that has returned. */
  called(call: AnyCall): void {
    if (call.kind === "revoke") {
      this.#revoked.add(call.request.id);
      this.#promises.delete(call.request.id);
    }
    if (call.kind !== "keepAlive" || call.response === undefined || call.response.ttl <= 0) return;

    const { id } = call.request;
    const untilMs = call.calledMs + call.response.ttl * 1000;
    if (this.#revoked.has(id) || untilMs <= (this.#promises.get(id)?.untilMs ?? 0)) return;
    this.#promises.set(id, { untilMs, index: this.#appliedIndex, term: this.#leaderTerm });
  }

  /** Ends the checks for the rest of the schedule. */
  stop(): void {
    this.#isStopped = true;
  }

  #check(member: Member): void {
    if (this.#isStopped) return;

    const { appliedIndex, isLeader, term, lessor, options, ports } = member;
    this.#appliedIndex = Math.max(this.#appliedIndex, appliedIndex);
    if (isLeader) this.#leaderTerm = Math.max(this.#leaderTerm, term);

    for (const [id, promise] of this.#promises) {
      const leftMs = promise.untilMs - ports.clock.nowMs();
      if (leftMs <= 0) this.#promises.delete(id);
      if (leftMs <= 0 || appliedIndex < promise.index || (isLeader && term < promise.term)) continue;

      const ttl = lessor.timeToLive(id)?.ttl ?? -1;
      if (ttl >= Math.floor(leftMs / 1000)) continue;
      this.#promises.delete(id);
      this.#complain(`${options.name} gives lease ${id} ${ttl} s, but a renewal promised ${leftMs.toFixed(0)} ms more`);
    }
  }
}
