/**
 * Tracks this member's proposals until they are applied, and generates the request IDs that identify their entries.
 * Each proposal completes exactly once: with the result of applying its entry, or with an error. A timeout does not
 * mean that the proposal failed: the entry may still be committed later, as etcd documents.
 *
 * Bounds: at most `countMax` pending proposals, each for at most `timeoutMs` (enforced by `expire`).
 */
import type { Request } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { type Queued, QueueMap } from "../../lib/queue-map.ts";

/**
 * Generates request IDs in etcd's layout: 16 bits of the member ID, 40 bits of wall-clock milliseconds at startup, and
 * an 8-bit counter that overflows into the milliseconds. A member's IDs are unique, even across restarts, as long as it
 * averages fewer than 256 per millisecond.
 */
export class RequestIds {
  #next: bigint;

  constructor(options: { memberId: bigint; wallMs: number }) {
    const milliseconds = BigInt(options.wallMs) & 0xffffffffffn;
    this.#next = ((options.memberId & 0xffffn) << 48n) | (milliseconds << 8n);
  }

  /** Returns the next ID, which is never zero. */
  next(): bigint {
    this.#next += 1n;
    return this.#next;
  }
}

/** An untyped `RequestDone`: called once, with an error or with the response (if the request type has one). */
export type ProposalDone = (error: Error | undefined, response: unknown) => void;

/** A v2 request together with its encoded form. Decoding `data` yields an equal request. */
export interface ProposedV2 {
  readonly data: Uint8Array;
  readonly request: Request;
}

interface Waiter extends Queued<Waiter> {
  readonly done: ProposalDone;
  readonly deadlineMs: number;
  readonly v2: ProposedV2 | undefined;
  readonly field: string | undefined;
}

/** Describes a proposal that timed out. */
export interface EndedWait {
  readonly id: bigint;
  /** The v3 request type (its field name), as passed to `add`. */
  readonly field: string | undefined;
  readonly startedMs: number;
}

/** Tracks proposals until they are applied or time out. */
export class PendingRequests {
  /** The pending proposals, in deadline order. */
  readonly #waiters = new QueueMap<Waiter>();
  readonly #timeoutMs: number;
  readonly #countMax: number;

  constructor(options: { timeoutMs: number; countMax: number }) {
    this.#timeoutMs = options.timeoutMs;
    this.#countMax = options.countMax;
  }

  get count(): number {
    return this.#waiters.size;
  }

  get full(): boolean {
    return this.#waiters.size >= this.#countMax;
  }

  /** Returns whether the proposal with this ID is still pending. */
  has(id: bigint): boolean {
    return this.#waiters.get(id) !== undefined;
  }

  /** Registers a proposal under a new ID. `field` is set for v3 requests and labels their latency metric. */
  add(
    id: bigint,
    proposal: { done: ProposalDone; nowMs: number; field?: string | undefined; v2?: ProposedV2 | undefined },
  ): void {
    const { done, nowMs, field, v2 } = proposal;
    assert(!this.has(id), "request id is already waiting");
    const deadlineMs = nowMs + this.#timeoutMs;
    this.#waiters.add({ id, done, deadlineMs, v2, field, older: undefined, newer: undefined, alike: undefined });
  }

  /**
   * Returns the decoded v2 request of a pending proposal if `data` is the very buffer that was proposed. This saves
   * decoding the entry.
   */
  requestOf(id: bigint, data: Uint8Array): Request | undefined {
    const v2 = this.#waiters.get(id)?.v2;
    return v2?.data === data ? v2.request : undefined;
  }

  /** Completes the pending proposal with this ID, if there is one. Returns its start time if it has a `field`. */
  settle(id: bigint, outcome: { error: Error | undefined; response: unknown }): number | undefined {
    const waiter = this.#waiters.get(id);
    if (waiter === undefined) return undefined;
    this.#waiters.remove(waiter);
    waiter.done(outcome.error, outcome.response);
    return waiter.field === undefined ? undefined : waiter.deadlineMs - this.#timeoutMs;
  }

  /** Fails the proposals that are past their deadline, and returns their count. */
  expire(nowMs: number, errorOf: (request: EndedWait) => Error): number {
    let expired = 0;
    for (let waiter = this.#waiters.oldest; waiter !== undefined; waiter = this.#waiters.oldest) {
      const { id, field, deadlineMs } = waiter;
      if (deadlineMs > nowMs) break;
      const startedMs = deadlineMs - this.#timeoutMs;
      this.settle(id, { error: errorOf({ id, field, startedMs }), response: undefined });
      expired++;
    }
    return expired;
  }

  /** Fails all pending proposals. Call it when the member stops. */
  failAll(error: () => Error): void {
    const ids: bigint[] = [];
    for (let waiter = this.#waiters.oldest; waiter !== undefined; waiter = waiter.newer) ids.push(waiter.id);
    for (const id of ids) this.settle(id, { error: error(), response: undefined });
  }
}
