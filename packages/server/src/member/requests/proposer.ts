/**
 * Collects the proposals of one event-loop turn and hands them to the consensus core together: one log append and one sync
 * for all of them. While there is no leader, or the store's disk is behind, proposals wait here.
 *
 * Bounds: as many as may be pending, and `queuedBytesMax` of those not yet handed over; one that was given up is forgotten.
 * A follower sends each batch to its leader as one message, so a batch has at most `batchCountMax` entries and
 * `batchBytesMax`, or one entry that is larger.
 */
import { etcdError } from "@etcd-ts/proto";
import type { AppliedResponses, RequestField } from "../../apply/index.ts";
import type { Clock } from "../../ports/index.ts";
import type { CurrentLeader } from "../election/current-leader.ts";
import type { TimedOutRequest } from "../election/leader-history.ts";
import type { Lifetime } from "../lifetime.ts";
import type { CommitScheduler } from "./commit-scheduler.ts";
import { PendingRequests, type ProposalDone, type ProposedV2 } from "./pending-requests.ts";
import type { RaftDriver } from "./raft-driver.ts";
import type { RequestTimes } from "./request-times.ts";

/** Most bytes that leaders of etcd put into one message. */
const batchBytesMax = 1024 * 1024;
const batchCountMax = 4_096;
const queuedBytesMax = 256 * 1024 * 1024;
/** Committed entries that may wait to be applied before proposals are refused; etcd's figure. */
const applyLagMax = 5_000;
/** Requests that a member makes itself. They may take `ownBytesMax` whatever the limit: without them it would not start, nor expire leases. */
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

/** Called once with the outcome of a request: the error, or else the response, which is undefined for requests that have none. */
export type RequestDone<Field extends RequestField> = (
  error: Error | undefined,
  response?: AppliedResponses[Field],
) => void;

/** Puts an encoded request into the log, and calls `done` once it is applied or given up. */
export type Propose = <Field extends RequestField>(field: Field, raw: Uint8Array, done: RequestDone<Field>) => void;

/** Collaborators of the proposer: a clock, and the driver of the consensus core that takes the batches. */
export interface ProposerParts {
  readonly clock: Pick<Clock, "nowMs">;
  readonly driver: Pick<RaftDriver, "run" | "withNextBatch" | "countProposal" | "applyLag">;
  readonly lifetime: Pick<Lifetime, "isOver">;
  readonly leader: Pick<CurrentLeader, "id">;
  readonly commitScheduler: Pick<CommitScheduler, "overloaded">;
  /** Receives the requests of v3 that waited too long. */
  readonly answerTimes: Pick<RequestTimes, "observe">;
}

/** Limits of what waits, and of one entry. */
export interface ProposerOptions {
  readonly timeoutMs: number;
  readonly countMax: number;
  readonly entryBytesMax: number;
}

/** A request to be proposed. */
export interface Proposal {
  readonly id: bigint;
  /** Of requests of v3: what they ask for. */
  readonly field?: RequestField;
  readonly data: Uint8Array;
  /** Asked when it is handed over: what is not wanted any more is given up. Absent: always wanted. */
  readonly isWanted?: (() => boolean) | undefined;
  /** Of v2, where reading `data` would give the same. */
  readonly request?: ProposedV2["request"] | undefined;
}

/** Queues requests for the log, hands them to the consensus core in batches, and keeps them until they are applied. */
export class Proposer {
  /** Requests that were taken and are not applied yet. */
  readonly pending: PendingRequests;
  readonly #parts: ProposerParts;
  readonly #entryBytesMax: number;
  #queue: Proposal[] = [];
  #queuedBytes = 0;
  #scheduled = false;

  constructor(parts: ProposerParts, options: ProposerOptions) {
    this.#parts = parts;
    this.#entryBytesMax = options.entryBytesMax;
    this.pending = new PendingRequests(options);
  }

  /**
   * Queues a request for the end of this turn; `done` is called once, when it is applied or given up. It is refused at once when the
   * member has ended, the entry is too large, or too much waits; also when applying lags far behind, which would only grow the lag.
   */
  add(proposal: Proposal, done: ProposalDone, entryBytesMax: number = this.#entryBytesMax): void {
    const { clock, driver, lifetime } = this.#parts;
    const { id, field, data, request } = proposal;
    if (lifetime.isOver) return done(etcdError("stopped"), undefined);
    if (driver.applyLag > applyLagMax) return done(etcdError("requestTooManyRequests"), undefined);
    if (data.length > entryBytesMax && (data.length > ownBytesMax || !ownFields.has(field)))
      return done(etcdError("requestTooLarge"), undefined);
    if (this.pending.full || this.#queuedBytes + data.length > queuedBytesMax) {
      return done(etcdError("requestTooManyRequests"), undefined);
    }
    const v2 = request === undefined ? undefined : { data, request };
    this.pending.add(id, { done, nowMs: clock.nowMs(), field, v2 });
    this.#queue.push(proposal);
    this.#queuedBytes += data.length;
    driver.countProposal();
    this.schedule();
  }

  /** Hands over what is queued with the next batch, as a rule at the end of this turn, if the core can take it. */
  schedule(): void {
    if (this.#scheduled || this.#queue.length === 0) return;
    this.#scheduled = true;
    this.#parts.driver.withNextBatch(() => this.#flush());
  }

  /** Fails the requests that waited too long, with the error that `errorOf` returns, and returns how many those were. */
  expire(errorOf: (request: TimedOutRequest) => Error): number {
    let queued: Set<bigint> | undefined;
    const nowMs = this.#parts.clock.nowMs();
    const count = this.pending.expire(nowMs, ({ id, field, startedMs }) => {
      if (field !== undefined) this.#parts.answerTimes.observe(field, false, nowMs - startedMs);
      queued ??= new Set(this.#queue.map((waiting) => waiting.id));
      return errorOf({ startedMs, wasProposed: !queued.has(id) });
    });
    // Without a leader nothing else takes them out of the queue, while their clients go on trying.
    if (count > 0) this.#keep(this.#queue.filter(({ id }) => this.pending.has(id)));
    return count;
  }

  #keep(queue: Proposal[]): void {
    this.#queue = queue;
    this.#queuedBytes = 0;
    for (const { data } of queue) this.#queuedBytes += data.length;
  }

  #flush(): void {
    this.#scheduled = false;
    const { driver, leader, commitScheduler } = this.#parts;
    if (this.#queue.length === 0 || leader.id === 0n || commitScheduler.overloaded) return;
    const queue = this.#queue;
    // Emptied first: whoever is given up may propose again at once.
    this.#keep([]);
    const wanted = queue.filter((proposal) => this.#isWanted(proposal));
    for (let from = 0; from < wanted.length; ) {
      const to = endOfBatch(wanted, from);
      const batch: Uint8Array[] = [];
      for (let i = from; i < to; i++) batch.push(wanted[i]!.data);
      const result = driver.run((node) => node.proposeBatch(batch));
      if (result !== "accepted") return this.#keep(wanted.slice(from).concat(this.#queue));
      from = to;
    }
  }

  #isWanted({ id, isWanted }: Proposal): boolean {
    if (!this.pending.has(id)) return false;
    if (isWanted === undefined || isWanted()) return true;
    this.pending.settle(id, { error: etcdError("leaderChanged"), response: undefined });
    return false;
  }
}

/** Returns the index behind the last proposal of the batch that begins at `from`. */
function endOfBatch(proposals: readonly Proposal[], from: number): number {
  let to = from + 1;
  let sizeBytes = proposals[from]!.data.length;
  for (; to < proposals.length && to - from < batchCountMax; to++) {
    sizeBytes += proposals[to]!.data.length;
    if (sizeBytes > batchBytesMax) break;
  }
  return to;
}
