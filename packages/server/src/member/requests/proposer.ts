/**
 * Collects the proposals of one event-loop turn and submits them to the replicated log together, so that they share one
 * WAL append and one fsync. Proposals stay queued while there is no leader or backend commits are lagging. A batch that
 * the log proves lost returns to the queue, with its original request IDs and deadlines. A proposal whose client has
 * given up is dropped (ADR 0035).
 *
 * Bounds: at most `countMax` pending proposals, and `queuedBytesMax` not yet submitted; timed-out proposals leave the
 * queue. A follower forwards each batch to the leader as one message, so a batch has at most `batchCountMax` entries
 * and `batchBytesMax` bytes, or is a single larger entry.
 */
import { etcdError } from "@etcd-ts/proto";
import type { Clock, Counter } from "../../ports/index.ts";
import type { AppliedResponses, RequestField } from "../../state/apply/index.ts";
import type { TimedOutRequest } from "../election/leader-history.ts";
import type { Lifetime } from "../lifetime.ts";
import type { LeaderView, ReplicatedLog, Submission } from "../replicated-log.ts";
import type { Services } from "../services.ts";
import type { CommitScheduler } from "./commit-scheduler.ts";
import { isExemptField } from "./pause-exemptions.ts";
import { PauseWindow } from "./pause-window.ts";
import { PendingRequests, type ProposalDone, type ProposedV2 } from "./pending-requests.ts";
import type { RequestTimes } from "./request-times.ts";

/** Maximum size of a proposal batch: the message size limit that etcd leaders use. */
const batchBytesMax = 1024 * 1024;
const batchCountMax = 4_096;
const queuedBytesMax = 256 * 1024 * 1024;
/** Maximum number of committed but unapplied entries before proposals are rejected, as in etcd. */
const applyLagMax = 5_000;
/**
 * Request types that the member proposes itself. They may be up to `ownBytesMax` regardless of `--max-request-bytes`,
 * because the member could not start or expire leases without them.
 */
const ownFields: ReadonlySet<RequestField | undefined> = new Set<RequestField>([
  "clusterMemberAttrSet",
  "clusterVersionSet",
  "downgradeInfoSet",
  "leaseRevoke",
  "leaseCheckpoint",
  "compaction",
  "alarm",
]);
const ownBytesMax = 64 * 1024;
/** The wait after which a write counts as late: see `IsAwaited`. */
export const promptMs = 100;
/** Time for which a proposal stays queued after a pause of the process, so that its cancellation can be read first. */
const holdMs = 10;

/**
 * Returns whether a client still waits for its write. If not, the write is neither submitted nor repeated. An HTTP
 * client that half-closes its connection after the request looks like one that gave up, so it counts as waiting unless
 * `isLate`.
 */
export type IsAwaited = (isLate: boolean) => boolean;

/**
 * Called once with the outcome of a request: an error or the response. The response is undefined for request types that
 * have none.
 */
export type RequestDone<Field extends RequestField> = (
  error: Error | undefined,
  response?: AppliedResponses[Field],
) => void;

/** Proposes an encoded request, and calls `done` once when it is applied, is rejected or times out. */
export type Propose = <Field extends RequestField>(field: Field, raw: Uint8Array, done: RequestDone<Field>) => void;

/**
 * Dependencies of `Proposer`: the replicated log that accepts the batches, and the state that decides whether they can
 * be submitted.
 */
export interface ProposerParts {
  readonly clock: Clock;
  readonly replicatedLog: Pick<
    ReplicatedLog,
    "propose" | "withNextBatch" | "countProposal" | "applyLag" | "checksRequestIds"
  >;
  readonly lifetime: Lifetime;
  readonly leader: Pick<LeaderView, "id">;
  readonly commitScheduler: Pick<CommitScheduler, "overloaded">;
  readonly services: Pick<Services, "writePause">;
  /** Records the latency of v3 requests that time out. */
  readonly responseTimes: Pick<RequestTimes, "observe">;
  /** Counts the proposals that are submitted again. */
  readonly repeats: Pick<Counter, "inc">;
}

/** Limits on pending proposals and on the size of an entry. */
export interface ProposerOptions {
  readonly timeoutMs: number;
  readonly countMax: number;
  readonly entryBytesMax: number;
  /** The interval of `tick`. If absent, pauses of the process are not detected. */
  readonly tickMs?: number;
}

/** A request to be proposed. */
export interface Proposal {
  readonly id: bigint;
  /** The request type; set only for v3 requests. */
  readonly field?: RequestField;
  readonly data: Uint8Array;
  /**
   * Checked just before submission to the log: if false, the proposal fails with "leader changed". Default: always
   * submit.
   */
  readonly isWanted?: (() => boolean) | undefined;
  readonly isAwaited?: IsAwaited | undefined;
  /** Whether the entry carries a client's request ID. It is then submitted only to a leader that checks such IDs. */
  readonly hasRequestId?: boolean;
  /** The leader's term, if a leader-only task made this proposal: see `ReplicatedLog.propose`. */
  readonly term?: number | undefined;
  /** The decoded v2 request; set only if decoding `data` would yield an equal value. */
  readonly request?: ProposedV2["request"] | undefined;
}

/** Queues proposals, submits them to the replicated log in batches, and tracks them until they are applied. */
export class Proposer {
  /** Requests that were accepted but are not applied yet. */
  readonly pending: PendingRequests;
  readonly #parts: ProposerParts;
  readonly #entryBytesMax: number;
  #queue: Proposal[] = [];
  #queuedBytes = 0;
  /** The arrival time of the oldest queued proposal, or a lower bound for it. */
  #queuedSinceMs = 0;
  #isScheduled = false;
  readonly #afterPause: PauseWindow;
  /** The proposals that have stayed queued for `holdMs` after a pause. */
  readonly #released = new WeakSet<Proposal>();
  #isHolding = false;

  constructor(parts: ProposerParts, options: ProposerOptions) {
    this.#parts = parts;
    this.#entryBytesMax = options.entryBytesMax;
    this.#afterPause = new PauseWindow(parts.clock, options.tickMs ?? Number.POSITIVE_INFINITY);
    this.pending = new PendingRequests(options);
  }

  /**
   * Queues a request for the end of this event-loop turn. `done` is called once, when the request is applied or fails.
   * It fails immediately if the member has stopped, writes are paused, the entry is too large, the queue is full, or
   * the apply lag exceeds `applyLagMax`.
   */
  add(proposal: Proposal, done: ProposalDone, entryBytesMax: number = this.#entryBytesMax): void {
    const { clock, replicatedLog } = this.#parts;
    const { id, field, data, request } = proposal;

    const refusal = this.#refusalOf(proposal, entryBytesMax);
    if (refusal !== undefined) return done(refusal, undefined);

    const v2 = request === undefined ? undefined : { data, request };
    const nowMs = clock.nowMs();
    this.pending.add(id, { done, nowMs, field, v2 });

    if (this.#queue.length === 0) this.#queuedSinceMs = nowMs;
    this.#queue.push(proposal);
    this.#queuedBytes += data.length;

    replicatedLog.countProposal?.();
    this.schedule();
  }

  /**
   * Returns the error if a proposal cannot be queued, or else undefined. The apply lag is checked before the size, as
   * in etcd.
   */
  #refusalOf({ field, data }: Proposal, entryBytesMax: number): Error | undefined {
    const { replicatedLog, lifetime, services } = this.#parts;
    if (lifetime.isOver) return lifetime.refusal();
    if (services.writePause !== undefined && !isExemptField(field))
      return etcdError("writesPaused", { detail: services.writePause });
    if (replicatedLog.applyLag > applyLagMax) return etcdError("requestTooManyRequests");

    if (data.length > entryBytesMax) {
      const isExempt = ownFields.has(field) && data.length <= ownBytesMax;
      if (!isExempt) return etcdError("requestTooLarge");
    }

    const isFull = this.pending.full || this.#queuedBytes + data.length > queuedBytesMax;
    return isFull ? etcdError("requestTooManyRequests") : undefined;
  }

  /**
   * Schedules the queued proposals for the next batch, normally at the end of this turn. They stay queued if the log
   * cannot accept them.
   */
  schedule(): void {
    if (this.#isScheduled || this.#queue.length === 0) return;

    this.#isScheduled = true;
    this.#parts.replicatedLog.withNextBatch(() => this.#flush());
  }

  /** Retries the queued proposals. Call it every `tickMs`. */
  tick(): void {
    this.#afterPause.tick();
    this.schedule();
  }

  /** Fails timed-out requests with the error from `errorOf`, and returns their count. */
  expire(errorOf: (request: TimedOutRequest) => Error): number {
    let queued: Set<bigint> | undefined;
    const nowMs = this.#parts.clock.nowMs();

    const count = this.pending.expire(nowMs, ({ id, field, startedMs }) => {
      if (field !== undefined) this.#parts.responseTimes.observe(field, false, nowMs - startedMs);
      queued ??= new Set(this.#queue.map((waiting) => waiting.id));
      return errorOf({ startedMs, wasProposed: !queued.has(id) });
    });

    // Remove the timed-out proposals from the queue. Without a leader nothing else drains it, and client retries would
    // keep growing it.
    if (count > 0) this.#replaceQueue(this.#queue.filter(({ id }) => this.pending.has(id)));
    return count;
  }

  #replaceQueue(queue: Proposal[]): void {
    this.#queue = queue;
    this.#queuedBytes = 0;
    for (const { data } of queue) this.#queuedBytes += data.length;
  }

  /** Submits the queue in batches. Whatever the log does not accept stays queued, in order. */
  #flush(): void {
    this.#isScheduled = false;
    const { clock, replicatedLog, leader, commitScheduler } = this.#parts;
    if (this.#queue.length === 0 || leader.id === 0n || commitScheduler.overloaded) return;

    const queue = this.#queue;
    const isAfterPause = this.#afterPause.isOpen();
    const isLate = isAfterPause || clock.nowMs() - this.#queuedSinceMs > promptMs;
    // Replace the queue first: the callback of a failed proposal may propose again synchronously.
    this.#replaceQueue(isAfterPause ? this.#hold(queue) : []);
    const wanted = queue.filter((proposal) => this.#isWanted(proposal, isLate));

    for (let from = 0; from < wanted.length; ) {
      const to = endOfBatch(wanted, from);
      const batch = wanted.slice(from, to);
      const result = replicatedLog.propose(batch.map(dataOf), wanted[from]!.term, this.#submissionOf(batch));

      // Callbacks may have queued new proposals meanwhile. Keep the unsubmitted ones ahead of them.
      if (result !== "accepted") return this.#replaceQueue(wanted.slice(from).concat(this.#queue));
      from = to;
    }
  }

  /** Removes and returns the proposals from the first that is not released yet, and releases them after `holdMs`. */
  #hold(queue: Proposal[]): Proposal[] {
    const first = queue.findIndex((proposal) => !this.#released.has(proposal));
    if (first < 0) return [];

    if (!this.#isHolding) {
      const held = queue.slice(first);
      this.#isHolding = true;
      this.#parts.clock.setTimer(holdMs, () => {
        this.#isHolding = false;
        for (const proposal of held) this.#released.add(proposal);
        this.schedule();
      });
    }
    return queue.splice(first);
  }

  #submissionOf(batch: readonly Proposal[]): Submission {
    return {
      hasRequestId: batch.some(({ hasRequestId }) => hasRequestId === true),
      isPending: () => batch.some(({ id }) => this.pending.has(id)),
      takeForResend: () => this.#takeForResend(batch),
      repeat: () => this.#repeat(batch),
    };
  }

  /**
   * Returns the data of the proposals to resend. Those whose client has stopped waiting are left out but stay pending,
   * because their first copy may still commit.
   */
  #takeForResend(batch: readonly Proposal[]): Uint8Array[] {
    const awaited = batch.filter(({ id, isAwaited }) => this.pending.has(id) && isAwaited?.(true) !== false);
    this.#parts.repeats.inc(awaited.length);
    return awaited.map(dataOf);
  }

  /** Puts the proposals of a lost batch at the front of the queue. */
  #repeat(batch: readonly Proposal[]): void {
    // A proposal from a leader-only task is valid only in its own term, so fail it instead of repeating it.
    for (const { id, term } of batch) if (term !== undefined) this.#fail(id, "leaderChanged");

    const wanted = batch.filter((proposal) => this.#isWanted(proposal, true));
    if (wanted.length === 0) return;

    this.#parts.repeats.inc(wanted.length);
    this.#queue = wanted.concat(this.#queue);
    for (const { data } of wanted) this.#queuedBytes += data.length;

    // A resubmitted proposal always counts as late, so it is dropped if its client cancels before the next flush.
    this.#queuedSinceMs = Number.NEGATIVE_INFINITY;
    this.schedule();
  }

  /**
   * Returns whether a proposal should still be submitted, and fails it if not. Call it only if no copy of the proposal
   * can commit.
   */
  #isWanted({ id, isWanted, isAwaited, hasRequestId }: Proposal, isLate: boolean): boolean {
    if (!this.pending.has(id)) return false;

    if (isWanted?.() === false) {
      this.#fail(id, "leaderChanged");
      return false;
    }

    if (hasRequestId === true && this.#parts.replicatedLog.checksRequestIds !== true) {
      this.#fail(id, "requestIdUnsupported");
      return false;
    }

    if (isAwaited?.(isLate) === false) {
      this.#afterPause.extend();
      this.#fail(id, "canceled");
      return false;
    }
    return true;
  }

  #fail(id: bigint, code: "leaderChanged" | "canceled" | "requestIdUnsupported"): void {
    this.pending.settle(id, { error: etcdError(code), response: undefined });
  }
}

function dataOf({ data }: Proposal): Uint8Array {
  return data;
}

/**
 * Returns the exclusive end index of the batch that starts at `from`. All proposals of a batch have the same `term`.
 */
function endOfBatch(proposals: readonly Proposal[], from: number): number {
  const first = proposals[from]!;
  const endMax = Math.min(proposals.length, from + batchCountMax);
  let sizeBytes = first.data.length;

  for (let at = from + 1; at < endMax; at++) {
    const next = proposals[at]!;
    sizeBytes += next.data.length;
    if (sizeBytes > batchBytesMax || next.term !== first.term) return at;
  }
  return endMax;
}
