/**
 * Takes committed entries in index order and applies each: requests to the state machine, membership changes to the
 * membership and the consensus core, and the empty entry of a new leader to nothing but the applied index.
 * Whoever proposed an entry here is answered with its outcome.
 *
 * Invariant: `appliedIndex` grows by one with every entry; entries the store already held when it was opened change only what
 * the store does not hold (the core's membership).
 */
import { EtcdError } from "@etcd-ts/proto";
import {
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  emptyConfState,
  type RawNode,
} from "@etcd-ts/raft";
import { decodeCommittedChange, describeEntry, type StateMachine, UnknownRequestError } from "../../apply/index.ts";
import { assert } from "../../lib/assert.ts";
import type { Membership, ReadonlyMember } from "../../membership/index.ts";
import type { MvccStore } from "../../mvcc/index.ts";
import type { WatchHub } from "../../mvcc/watch/index.ts";
import type { Backend, Clock, Counter, Logger } from "../../ports/index.ts";
import type { Snapshotter } from "../snapshot/snapshotter.ts";
import type { CommitScheduler } from "./commit-scheduler.ts";
import { writeConfState } from "./conf-state-record.ts";
import type { PendingRequests } from "./pending-requests.ts";
import type { ReadQueue } from "./read-queue.ts";
import { wasRefused, writeRefused } from "./refused-changes.ts";
import type { RequestTimes } from "./request-times.ts";

/** Collaborators of the applier: the state that entries change, and those that go on once it has changed. */
export interface EntryApplierParts {
  readonly machine: StateMachine;
  readonly store: MvccStore;
  readonly clock: Clock;
  readonly log: Logger;
  /** Entries that take longer to apply than `warningApplyMs` are logged and counted. */
  readonly warningApplyMs: number;
  readonly slowApplies: Counter;
  /** Receives every request that was applied. */
  readonly applyTimes: Pick<RequestTimes, "observe">;
  /** Receives those that were proposed here, once they are answered. */
  readonly answerTimes: Pick<RequestTimes, "observe">;
  readonly node: Pick<RawNode, "applyConfChange">;
  /** Where the membership of the consensus core is kept, and which changes of it were refused. */
  readonly backend: Pick<Backend, "get" | "put">;
  /** Proposals of this member, which wait for their entries. */
  readonly pending: Pick<PendingRequests, "requestOf" | "settle">;
  readonly membership: Pick<Membership, "members">;
  readonly watchHub: Pick<WatchHub, "flush">;
  readonly commitScheduler: Pick<CommitScheduler, "staged">;
  readonly reads: Pick<ReadQueue, "release">;
  readonly snapshotter: Pick<Snapshotter, "applied">;
  /** Called when entries have changed the members, which were `before` until then. */
  onMembersChanged(before: readonly ReadonlyMember[]): void;
  /** An entry without content was applied: what was proposed before it, and is not applied by now, is lost. */
  onEmptyEntry(): void;
  /** This entry cannot be applied, and so none behind it. */
  onFatal(error: Error): void;
}

/** The outcome of an entry with a request, for the metrics. */
interface AppliedEntry {
  /** The field of v3, or the method of v2. */
  readonly request: string;
  readonly isOk: boolean;
  /** When it was proposed, if that was here. */
  readonly proposedMs: number | undefined;
}

/** Applies committed entries, and answers those who proposed them here. */
export class EntryApplier {
  readonly #parts: EntryApplierParts;
  #appliedIndex = 0;
  #confState: ConfState = emptyConfState();

  constructor(parts: EntryApplierParts) {
    this.#parts = parts;
  }

  /** Index of the last entry that was applied. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** The membership after the last applied entry, as snapshots carry it. */
  get confState(): ConfState {
    return this.#confState;
  }

  /** Where the log begins: the snapshot's position and membership. */
  startAt(index: number, confState: ConfState): void {
    this.#appliedIndex = index;
    this.#confState = confState;
  }

  /**
   * Applies the next entries of the log. Then watchers get their events, the store may commit, reads that waited for these entries
   * go on, and a snapshot of the log is begun when it is due.
   */
  apply(entries: readonly Entry[]): void {
    const { machine, membership, watchHub, commitScheduler, reads, snapshotter, onMembersChanged } = this.#parts;
    const before = membership.members;
    try {
      this.#applyAll(entries);
    } catch (error) {
      if (!(error instanceof UnknownRequestError)) throw error;
      this.#parts.onFatal(
        new Error(
          `entry ${this.#appliedIndex + 1} of the log is ${error.message}, which this release cannot apply. Skipping it ` +
            "would make this member diverge from the cluster: upgrade this member, or remove it from the cluster",
        ),
      );
    }
    // A commit of the live store cannot begin before this turn ends, so once for all of them is soon enough.
    machine.stage();
    if (membership.members !== before) onMembersChanged(before);
    watchHub.flush();
    commitScheduler.staged();
    reads.release(this.#appliedIndex);
    snapshotter.applied(this.#appliedIndex, () => this.#confState);
  }

  #applyAll(entries: readonly Entry[]): void {
    const { clock, log, slowApplies, applyTimes, answerTimes, warningApplyMs } = this.#parts;
    let startMs = clock.nowMs();
    for (const entry of entries) {
      assert(entry.index === this.#appliedIndex + 1 || this.#appliedIndex === 0, "entries are applied in order");
      const applied = this.#applyOne(entry);
      this.#appliedIndex = entry.index;
      const endMs = clock.nowMs();
      if (applied !== undefined) {
        const { request, isOk, proposedMs } = applied;
        applyTimes.observe(request, isOk, endMs - startMs);
        if (proposedMs !== undefined) answerTimes.observe(request, true, endMs - proposedMs);
      }
      if (endMs - startMs > warningApplyMs) {
        slowApplies.inc();
        log.warn("apply request took too long", {
          took: `${(endMs - startMs).toFixed(3)}ms`,
          "expected-duration": `${warningApplyMs}ms`,
          prefix: "",
          request: entry.type === EntryType.normal ? describeEntry(entry.data) : "conf_change",
          "raft-index": entry.index,
        });
      }
      startMs = endMs;
    }
  }

  #applyOne(entry: Entry): AppliedEntry | undefined {
    const { machine, store, pending, onEmptyEntry } = this.#parts;
    const { type, data, index, term } = entry;
    const held = index <= store.appliedIndex;
    let applied: AppliedEntry | undefined;
    if (type !== EntryType.normal) this.#changeMembership(entry, held);
    else if (data.length === 0) onEmptyEntry();
    else if (!held) {
      const [id, outcome, request] = machine.apply(entry, pending);
      const isOk = outcome.error === undefined || isCompacted(outcome.error);
      applied = { request, isOk, proposedMs: pending.settle(id, outcome) };
    }
    if (!held) store.setApplied(index, term);
    return applied;
  }

  #changeMembership(entry: Entry, held: boolean): void {
    const { backend, machine, node, pending } = this.#parts;
    const committed = decodeCommittedChange(entry);
    const outcome = held ? undefined : machine.applyChange(committed);
    if (outcome?.error !== undefined) writeRefused(backend, entry.index);
    // A change that was refused must not reach the core either, and node id 0 tells it so.
    const isRefused = wasRefused(backend, entry.index) || removesOnlyVoter(committed.raft, this.#confState);
    this.#confState = node.applyConfChange(isRefused ? withoutNodes(committed.raft) : committed.raft);
    if (!held) writeConfState(backend, this.#confState);
    if (outcome !== undefined) pending.settle(committed.id, outcome);
  }
}

/** Asking for what is compacted counts as a success, as in etcd. */
function isCompacted(error: Error): boolean {
  return error instanceof EtcdError && error.code === "compacted";
}

/**
 * A member may be told to leave though it is the last: it ends as any other that was removed. The core knows no cluster without
 * voters, and would not start again with this entry in its log.
 */
function removesOnlyVoter({ changes }: ConfChangeV2, { voters }: ConfState): boolean {
  if (voters.length !== 1) return false;
  return changes.some(({ type, nodeId }) => type === ConfChangeType.removeNode && nodeId === voters[0]);
}

function withoutNodes(change: ConfChangeV2): ConfChangeV2 {
  return { ...change, changes: change.changes.map((single) => ({ ...single, nodeId: 0n })) };
}
