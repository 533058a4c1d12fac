/**
 * The replicated state of a replica cluster, and the applier of its `ReplicaCommand`s.
 *
 * The primary's entries run through a second `StateMachine` over the same keys, leases, users and v2 tree, but with the
 * primary's membership and alarms and at the primary's indexes. So they have the same results as on the primary,
 * revisions and v2 indexes included.
 *
 * Invariants: a run that does not continue from the recorded position changes nothing, and any command may be proposed
 * twice. The state is always one that the primary had, also while a checkpoint is being loaded. Promotion is final.
 */

import { type EtcdError, etcdError, Request, replicapb } from "@etcd-ts/proto";
import type { EntryType } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { buckets } from "../../ports/index.ts";
import { Alarms } from "../../state/alarm/index.ts";
import {
  type CoreState,
  type Extension,
  type ExtensionState,
  type Extensions,
  StateMachine,
  withLearnerLimit,
} from "../../state/apply/index.ts";
import type { Requester } from "../../state/auth/index.ts";
import { Membership, UnknownMemberError } from "../../state/membership/index.ts";
import { bumpedRevisionMax } from "../../state/mvcc/index.ts";
import {
  indexMarkerPath,
  namespaces,
  recordAddedMember,
  recordAttributes,
  recordClusterVersion,
  v2Methods,
} from "../../state/v2/index.ts";
import { recordBranch } from "../backup/index.ts";
import { deletePrimaryBuckets, partKey, primaryBuckets, stateKey } from "./replica-records.ts";

type ReplicaRecord = Readonly<replicapb.ReplicaRecord>;

/** Applies the log entries of kind `replica`. */
export class ReplicaMachine implements ExtensionState {
  /** Called after the `ReplicaRecord` has changed. */
  onChanged: () => void = () => {};
  /** The number of applied commands that requested a refresh since this process started. */
  refreshCount = 0;
  readonly #state: CoreState;
  readonly #extensions: Extensions;
  #record: ReplicaRecord | undefined;
  #refusal: EtcdError | undefined;
  #primaryAlarms: Alarms | undefined;
  #primary: StateMachine | undefined;

  constructor(state: CoreState, extensions: Extensions) {
    this.#state = state;
    this.#extensions = extensions;
    this.reload();
  }

  /** The replicated `ReplicaRecord`; undefined if the cluster has never been a replica. */
  get record(): ReplicaRecord | undefined {
    return this.#record;
  }

  /** The error that rejects client writes while the cluster is an unpromoted replica; otherwise undefined. */
  get readOnlyRefusal(): EtcdError | undefined {
    return this.#refusal;
  }

  /** Whether a loaded checkpoint must be installed before the next entry. */
  get blocksEntries(): boolean {
    return this.#record?.isInstallDue === true;
  }

  /** Whether the cluster has never had a v3 key, and has no v2 keys or users, so that it may become a replica. */
  get isEmpty(): boolean {
    const { store, v2, auth } = this.#state;
    return store.currentRevision === 1 && !v2.hasKeys && auth.store.userNames().length === 0;
  }

  /** Reads the `ReplicaRecord` again, after the backend's content was replaced. */
  reload(): void {
    const stored = this.#state.backend.get(buckets.meta, stateKey());
    this.#primary = undefined;
    this.#primaryAlarms?.reload();
    this.#set(stored && replicapb.ReplicaRecord.decode(stored));
  }

  /**
   * Applies a `ReplicaCommand`. If the command is invalid in the current state, throws an `EtcdError` on every member.
   */
  apply(payload: Uint8Array, by: Requester): void {
    const { load, part, install, run, check, promote, bumpRevision, refresh } =
      replicapb.ReplicaCommand.decode(payload);
    if (this.#record?.isPromoted === true) throw etcdError("notReplica");
    if (this.#record === undefined && (promote || !this.isEmpty)) throw etcdError("notReplica");
    assert(!this.blocksEntries, "a loaded checkpoint is installed before the next command");

    const record = this.#record ?? replicapb.ReplicaRecord.create();
    if (refresh) this.refreshCount++;

    if (promote) this.#promote(record, { by, bumpRevision });
    else if (run !== undefined) this.#applyRun(record, run);
    else if (part !== undefined) this.#addPart(record, part);
    else if (load !== undefined) this.#store({ ...this.#withoutParts(record), loading: load });
    else if (install) this.#store({ ...record, isInstallDue: record.loading !== undefined });
    else if (check === undefined) this.#store(record);
    else if (check.problem !== "") this.#store({ ...record, problem: check.problem });
    else this.#store({ ...record, ...check, checkCount: record.checkCount + 1 });
  }

  #addPart(record: ReplicaRecord, { number, content }: replicapb.ReplicaPart): void {
    // If a part is missing, abandon the load, so that an incomplete checkpoint cannot be installed.
    if (record.loading === undefined || number !== record.partCount) return this.#store(this.#withoutParts(record));
    this.#state.backend.put(buckets.meta, partKey(number), Uint8Array.from(content));
    this.#store({ ...record, partCount: number + 1 });
  }

  #withoutParts(record: ReplicaRecord): ReplicaRecord {
    for (let number = 0; number < record.partCount; number++) this.#state.backend.delete(buckets.meta, partKey(number));
    return { ...record, loading: undefined, partCount: 0 };
  }

  #applyRun(record: ReplicaRecord, { entries, reached: end }: replicapb.ReplicaRun): void {
    const { position, source } = record;
    if (source === undefined || position === undefined || end === undefined || record.isDiverged) return;
    if (end.index - entries.length > position.index || end.index <= position.index) return;

    this.#primary ??= this.#createPrimary();
    let { index } = position;
    try {
      for (const { type, data } of entries.slice(entries.length - (end.index - index))) {
        const entry = { type: type as EntryType, data, index: index + 1, term: 0 };
        this.#primary.apply(withLearnerLimit(entry, source.maxLearners));
        index++;
      }
    } catch (error) {
      // Record how far the run got, because an entry from a newer release stops the member. After the member is
      // upgraded, the run continues from that position. An unknown member shows that the primary had another limit.
      const isDiverged = error instanceof UnknownMemberError;
      this.#store({ ...record, position: { ...position, index }, isDiverged });
      if (isDiverged) return;
      throw error;
    }

    const revision = this.#state.store.currentRevision;
    const isDiverged = end.revision !== 0 && end.revision !== revision;
    this.#store({ ...this.#withoutParts(record), position: { ...end, revision }, isDiverged });
  }

  #createPrimary(): StateMachine {
    const backend = primaryBuckets(this.#state.backend);
    this.#primaryAlarms ??= new Alarms({ backend, metrics: this.#state.metrics });
    const membership = new Membership({ backend });
    const state = { ...this.#state, membership, alarms: this.#primaryAlarms };
    return new StateMachine(state, this.#extensions, { isForeign: true });
  }

  #promote(record: ReplicaRecord, { by, bumpRevision }: { by: Requester; bumpRevision: number }): void {
    const state = this.#state;
    const denial = state.auth.authorizer.refusalUnlessRoot(by);
    if (denial !== undefined) throw etcdError(denial);
    if (record.source === undefined || record.position === undefined) throw etcdError("replicaLoading");

    const { index, revision } = record.position;
    const { timeline } = record.source;
    if (bumpRevision < 0 || revision + bumpRevision > bumpedRevisionMax) throw etcdError("invalidRevisionBump");

    if (bumpRevision > 0) {
      state.watchHub.flush();
      state.store.bumpRevision(bumpRevision);
      state.watchHub.restored();
    }

    for (const request of [...this.#ownMemberRecords(), recordBranch({ timeline, index, revision })])
      state.v2.apply(request);
    deletePrimaryBuckets(state.backend);
    this.#primary = undefined;
    this.#primaryAlarms?.reload();
    this.#store({ ...this.#withoutParts(record), isPromoted: true, problem: "" });
    state.log.info("promoted the replica; the cluster accepts writes", {
      "parent-timeline": timeline,
      revision,
      "revision-bump": bumpRevision,
    });
  }

  /** Returns the requests that replace the primary's members in the v2 tree with this cluster's. */
  #ownMemberRecords(): Request[] {
    const { v2, membership } = this.#state;
    const membersPath = `${namespaces.members}/members`;
    const { members, clusterVersion } = membership;
    const stale = [membersPath, `${namespaces.members}/removed_members`, indexMarkerPath];
    const deletions = stale
      .filter((path) => v2.peek(path) !== undefined)
      .map((path) => Request.create({ method: v2Methods.delete, path, recursive: true }));
    if (v2.peek(membersPath) === undefined) return deletions;

    return [
      ...deletions,
      ...members.flatMap((member) => [recordAddedMember(member), recordAttributes(member)]),
      ...(clusterVersion === undefined ? [] : [recordClusterVersion(clusterVersion)]),
    ];
  }

  #store(record: ReplicaRecord): void {
    assert(this.#record?.isPromoted !== true, "promotion is final");
    assert(
      (record.position?.index ?? 0) >= (this.#record?.position?.index ?? 0),
      "only a checkpoint moves a replica back",
    );
    this.#state.backend.put(buckets.meta, stateKey(), replicapb.ReplicaRecord.encode(record));
    this.#set(record);
  }

  #set(record: ReplicaRecord | undefined): void {
    this.#record = record;
    const isReadOnly = record !== undefined && !record.isPromoted;
    this.#refusal = isReadOnly ? (this.#refusal ?? etcdError("readOnlyReplica")) : undefined;
    this.onChanged();
  }
}

/** The descriptor of a replica cluster's state. */
export const replicaExtension: Extension<ReplicaMachine> = {
  kinds: ["replica"],
  keyPrefix: "replica/",
  scope: "cluster",
  // The record survives a restore, so that a restored promoted cluster still ignores `--replica-of`.
  survivesRestore: true,
  authorizesItself: true,
  fence: {
    isInUse: (machine) => machine.readOnlyRefusal !== undefined,
    lack: "be part of a replica cluster",
    remedy: "promote the replica",
    snapshotRefusal: "the cluster is a replica, and the member is not known to support that: upgrade that member",
  },
  open: (core, extensions) => new ReplicaMachine(core, extensions),
};
