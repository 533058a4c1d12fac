/**
 * Applies committed entries in index order: requests go to the state machine, membership changes go to the membership
 * and the Raft core, and a new leader's empty entry only advances the applied index. A request proposed on this member
 * is completed with its outcome.
 *
 * Invariant: `appliedIndex` grows by one per entry. Replaying an entry that the store already contained at startup
 * changes only state outside the store (the Raft core's membership).
 */

import { EtcdError } from "@etcd-ts/proto";
import {
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  emptyConfState,
  removesLastVoter,
} from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import type { Slices } from "../../lib/slices.ts";
import { waitMs } from "../../lib/wait.ts";
import type { Clock, Counter } from "../../ports/index.ts";
import {
  type AppliedRequest,
  decodeCommittedChange,
  describeEntry,
  tryReadLogRequest,
  UnknownRequestError,
  withLearnerLimit,
} from "../../state/apply/index.ts";
import type { Lifetime } from "../lifetime.ts";
import type { MemberEvents } from "../member-events.ts";
import type { OpenedLog } from "../replicated-log.ts";
import type { HeaderWithId, RequestIdHistory } from "../request-ids/request-id-history.ts";
import type { MemberState } from "../start/member-state.ts";
import type { CommitScheduler } from "./commit-scheduler.ts";
import { writeConfState } from "./conf-state-record.ts";
import type { PendingRequests } from "./pending-requests.ts";
import type { ReadRounds } from "./read-rounds.ts";
import { wasRefused, writeRefused } from "./refused-changes.ts";
import type { RequestTimes } from "./request-times.ts";

/** Dependencies of `EntryApplier`: the state that entries modify, and the components to notify afterwards. */
export interface EntryApplierParts {
  readonly state: MemberState;
  readonly clock: Clock;
  readonly events: MemberEvents;
  readonly lifetime: Lifetime;
  readonly opened: OpenedLog;
  /** The learner limit for the entries of members that do not put theirs into the log. */
  readonly maxLearners: number;
  /** The apply duration above which an entry is logged as slow and counted in `slowApplies`. */
  readonly warningApplyMs: number;
  readonly slowApplies: Counter;
  /** Records the apply duration of every request. */
  readonly applyTimes: Pick<RequestTimes, "observe">;
  /** Records the latency from proposal to response, for requests proposed on this member. */
  readonly responseTimes: Pick<RequestTimes, "observe">;
  /** This member's proposals that are waiting to be applied. */
  readonly pending: Pick<PendingRequests, "requestOf" | "settle">;
  readonly idHistory: Pick<RequestIdHistory, "startAt" | "record">;
  readonly commitScheduler: Pick<CommitScheduler, "staged">;
  readonly reads: ReadRounds;
  /** Starts work that must finish before the next entry is applied; returns undefined if there is none. */
  beforeEntry?(): Promise<void> | undefined;
}

/** Applies committed entries and completes the matching local proposals. */
export class EntryApplier {
  readonly #parts: EntryApplierParts;
  #appliedIndex = 0;
  #confState: ConfState = emptyConfState();
  #paused: Promise<void> | undefined;
  /**
   * Whether the shutdown left entries unapplied until the next start. The log may still deliver later entries before it
   * stops.
   */
  #hasAbandoned = false;

  constructor(parts: EntryApplierParts) {
    this.#parts = parts;
  }

  /** Index of the last entry that was applied. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /**
   * A promise that exists while `beforeEntry` or a large entry delays the rest of a batch. It resolves when the batch
   * is applied, and `apply` must not be called until then.
   */
  get paused(): Promise<void> | undefined {
    return this.#paused;
  }

  /** The Raft ConfState after the last applied entry, as recorded in snapshots. */
  get confState(): ConfState {
    return this.#confState;
  }

  /** Resets the applied index and ConfState to those of the snapshot that the log starts from. */
  startAt(index: number, confState: ConfState): void {
    assert(this.#paused === undefined, "no snapshot is installed in the middle of a batch");
    assert(index >= this.#appliedIndex, "a snapshot never takes the applied index back");
    this.#appliedIndex = index;
    this.#confState = confState;
    this.#parts.idHistory.startAt(index);
  }

  /**
   * Applies the next committed entries. Then flushes watch events, schedules a backend commit, releases the reads that
   * waited for these entries, and starts a Raft snapshot if one is due.
   */
  apply(entries: readonly Entry[]): void {
    assert(this.#paused === undefined, "a batch is applied only after the one before it");
    if (!this.#hasAbandoned) this.#applyFrom(entries, 0);
  }

  /** Like `apply`, but starts at position `first`. The entries before that position have just been applied. */
  #applyFrom(entries: readonly Entry[], first: number): void {
    const { machine, membership, watchHub } = this.#parts.state;
    const { commitScheduler, reads, opened, events } = this.#parts;
    const membersBefore = membership.members;

    try {
      this.#applyAll(entries, first);
    } catch (error) {
      if (!(error instanceof UnknownRequestError)) throw error;
      events.failed.emit(
        new Error(
          `entry ${this.#appliedIndex + 1} of the log is ${error.message}, which this release cannot apply. ` +
            "Skipping it would make this member diverge from the cluster: " +
            "upgrade this member, or remove it from the cluster",
        ),
      );
    }

    // Staging once per batch is enough: a backend commit cannot start before this event-loop turn ends.
    machine.stage();
    if (membership.members !== membersBefore) events.membersChanged.emit(membersBefore);

    watchHub.flush();
    commitScheduler.staged();
    reads.release(this.#appliedIndex);
    opened.onApplied(this.#appliedIndex, () => this.#confState);

    // For a paused or failed batch, the event lists only the entries that were applied.
    const isWhole = entries.at(-1)?.index === this.#appliedIndex;
    events.entriesApplied.emit(isWhole ? entries : entries.filter(({ index }) => index <= this.#appliedIndex));
  }

  /**
   * Applies the entries from position `first` on. Returns early, with `paused` set, if an entry must wait or takes
   * several slices.
   */
  #applyAll(entries: readonly Entry[], first: number): void {
    const { clock, pending, events } = this.#parts;
    const { machine, store } = this.#parts.state;
    let startMs = clock.nowMs();

    for (let at = first; at < entries.length; at++) {
      const entry = entries[at]!;
      assert(entry.index === this.#appliedIndex + 1 || this.#appliedIndex === 0, "entries are applied in order");

      const work = this.#parts.beforeEntry?.();
      if (work !== undefined) return this.#pause(work, entries.slice(at));

      // After a restart the log is replayed from its last snapshot, which may be older than the store.
      const isReplayed = entry.index <= store.appliedIndex;
      let applied: AppliedRequest | undefined;

      if (entry.type !== EntryType.normal) {
        this.#changeMembership(entry, isReplayed);
      } else if (entry.data.length === 0) {
        events.emptyEntryApplied.emit();
      } else if (isReplayed) {
        this.#recordReplayed(entry);
      } else {
        const begun = machine.begin(entry, pending);
        const hasMoreSlices = !("outcome" in begun);
        if (hasMoreSlices) {
          this.#paused = this.#applySlices(entries.slice(at), begun, startMs);
          return;
        }
        applied = begun;
      }

      startMs = this.#complete(entry, applied, startMs);
    }
  }

  /**
   * Applies the first entry in steps (slices), and yields to the event loop between them. The turn that runs the last
   * slice also applies the remaining entries, so no backend commit falls between two entries of a batch.
   */
  async #applySlices(entries: readonly Entry[], slices: Slices<AppliedRequest>, startMs: number): Promise<void> {
    const { clock, reads, opened } = this.#parts;
    const entry = entries[0]!;
    let step: IteratorResult<undefined, AppliedRequest>;

    do {
      // Release urgent reads only while applying an entry of the current term. A previous leader's lease revocations
      // may still be queued behind an entry of an older term.
      if (entry.term === opened.replicatedLog.leader.term) reads.releaseUrgent();
      await waitMs(clock, 0);
      step = slices.next();
    } while (step.done !== true);

    this.#paused = undefined;
    this.#complete(entry, step.value, startMs);

    // A stopping member abandons the rest of the batch, but still schedules this entry's backend commit, flushes its
    // watch events and releases its reads.
    this.#resume(() => this.#applyFrom(this.#abandonIfStopping() ? [entry] : entries, 1));
    return this.paused;
  }

  /** Records the request ID of an entry whose effect the store already contains. */
  #recordReplayed({ index, data }: Entry): void {
    const request = tryReadLogRequest(data);
    const hasRequestId = request !== undefined && "name" in request && request.name !== undefined;
    if (hasRequestId) this.#parts.idHistory.record(index, request as HeaderWithId, undefined);
  }

  /**
   * Settles the entry's proposal, advances the applied index and records the metrics. Returns the end time, at which
   * the next entry starts.
   */
  #complete(entry: Entry, applied: AppliedRequest | undefined, startMs: number): number {
    const { clock, pending, applyTimes, responseTimes, warningApplyMs } = this.#parts;
    const { store } = this.#parts.state;

    // Record the result first, because the proposal's callback modifies the response.
    const view = applied?.view;
    if (view?.name !== undefined) this.#parts.idHistory.record(entry.index, view as HeaderWithId, applied);

    const proposedMs = applied && pending.settle(applied.id, applied.outcome);
    if (entry.index > store.appliedIndex) store.setApplied(entry.index, entry.term);
    this.#appliedIndex = entry.index;

    const endMs = clock.nowMs();
    if (applied !== undefined) {
      const { error } = applied.outcome;
      applyTimes.observe(applied.kind, error === undefined || isCompacted(error), endMs - startMs);
      if (proposedMs !== undefined) responseTimes.observe(applied.kind, true, endMs - proposedMs);
    }

    if (endMs - startMs > warningApplyMs) this.#reportSlow(entry, endMs - startMs);
    return endMs;
  }

  #reportSlow(entry: Entry, tookMs: number): void {
    const { state, slowApplies, warningApplyMs } = this.#parts;

    slowApplies.inc();
    state.log.warn("apply request took too long", {
      took: `${tookMs.toFixed(3)}ms`,
      "expected-duration": `${warningApplyMs}ms`,
      prefix: "",
      request: entry.type === EntryType.normal ? describeEntry(entry.data) : "conf_change",
      "raft-index": entry.index,
    });
  }

  /** Applies the rest of a batch once `work` is done. */
  #pause(work: Promise<void>, rest: readonly Entry[]): void {
    this.#paused = work.then(() => {
      this.#paused = undefined;
      if (!this.#abandonIfStopping()) this.#resume(() => this.apply(rest));
      return this.paused;
    });
  }

  /** Continues a batch after a pause. */
  #resume(applyRest: () => void): void {
    const { replicatedLog } = this.#parts.opened;
    if (replicatedLog.resumeBatch === undefined) applyRest();
    else replicatedLog.resumeBatch(applyRest);
  }

  /**
   * Returns whether the rest of a paused batch is left to the next start: the member is stopping, and the log has no
   * `resumeBatch`.
   */
  #abandonIfStopping(): boolean {
    this.#hasAbandoned ||= this.#parts.lifetime.isOver && this.#parts.opened.replicatedLog.resumeBatch === undefined;
    return this.#hasAbandoned;
  }

  /**
   * Applies a membership change to the state and to the Raft core. A replayed change goes only to the core, which is
   * not persistent.
   */
  #changeMembership(entry: Entry, isReplayed: boolean): void {
    const { backend, machine } = this.#parts.state;
    const { opened, pending, maxLearners } = this.#parts;

    const committed = decodeCommittedChange(entry);
    const outcome = isReplayed ? undefined : machine.apply(withLearnerLimit(entry, maxLearners)).outcome;
    if (outcome?.error !== undefined) writeRefused(backend, entry.index);

    // A rejected change must not take effect in the Raft core either. The core treats node ID 0 as a no-op.
    // Nor can the core apply the removal of the last voter, which not every leader refuses.
    const isRefused = wasRefused(backend, entry.index) || removesLastVoter(committed.raft, this.#confState);
    this.#confState = opened.applyConfChange(isRefused ? withoutNodes(committed.raft) : committed.raft);
    if (!isReplayed) writeConfState(backend, this.#confState);

    if (outcome !== undefined) pending.settle(committed.id, outcome);
  }
}

/** Returns whether the error is "compacted", which the metrics count as a success, as in etcd. */
function isCompacted(error: Error): boolean {
  return error instanceof EtcdError && error.code === "compacted";
}

function withoutNodes(change: ConfChangeV2): ConfChangeV2 {
  return { ...change, changes: change.changes.map((single) => ({ ...single, nodeId: 0n })) };
}
