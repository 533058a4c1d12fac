/**
 * The state and the request path of a member, which all its other components use. All writes go through `propose` and the replicated
 * log. Reads either wait for `linearizableRead` or access the state directly. `Member` adds the cluster and the lifecycle.
 *
 * Invariants: each entry is applied once, in index order; a proposal succeeds only after its entry is committed and applied; a
 * linearizable read sees every write that was acknowledged before the read started.
 */

import { type EtcdError, Request, type ResponseHeader, wrapInternalRequest } from "@etcd-ts/proto";
import type { DirectoryLock } from "../ports/index.ts";
import type { Alarms } from "../state/alarm/index.ts";
import { encodeExtension, type RequestField, type Setting, snapshotPrefixesOf } from "../state/apply/index.ts";
import { type Auth, nobody, type Requester, rootName } from "../state/auth/index.ts";
import { chooseLeaseId, type Lessor } from "../state/lease/index.ts";
import type { Membership } from "../state/membership/index.ts";
import type { MvccStore } from "../state/mvcc/index.ts";
import type { WatchHub } from "../state/mvcc/watch/index.ts";
import { type QuotaStore, UsageScanner } from "../state/quota/index.ts";
import { isReadAlike, type V2Store, v2Methods } from "../state/v2/index.ts";
import { createLeaderHint, type LeaderHint } from "./election/leader-hint.ts";
import { Lifetime } from "./lifetime.ts";
import { MemberEvents } from "./member-events.ts";
import { createCounters, type MemberCounters } from "./member-metrics.ts";
import { type LocalPorts, type MemberOptions, requestTimeoutMs } from "./member-options.ts";
import { memoryBudgets } from "./memory-budgets.ts";
import type { LeaderView, OpenedLog, ReplicatedLog } from "./replicated-log.ts";
import { Admission } from "./requests/admission.ts";
import { CommitScheduler, commitSchedule } from "./requests/commit-scheduler.ts";
import { EntryApplier } from "./requests/entry-applier.ts";
import { createIndexMarkerSharing } from "./requests/index-marker-sharing.ts";
import type { ProposalDone, RequestIds } from "./requests/pending-requests.ts";
import { type IsAwaited, Proposer, type RequestDone } from "./requests/proposer.ts";
import { Quota } from "./requests/backend-quota.ts";
import { QuotaUsage } from "./requests/quota-usage.ts";
import type { ReadDone } from "./requests/read-queue.ts";
import { ReadRounds } from "./requests/read-rounds.ts";
import { type ClusterReleases, refusalForFirstRelease, refusalOfExtension } from "./requests/release-refusals.ts";
import { declareApplyTimes, declareResponseTimes, type RequestTimes } from "./requests/request-times.ts";
import { refusalOfV2 } from "./requests/v2-refusal.ts";
import { StateReader } from "./snapshot/state-reader.ts";
import type { MemberState } from "./start/member-state.ts";
import type { Identity } from "./start/open-storage.ts";

/** Maximum number of pending proposals, and separately of pending linearizable reads. */
const waitingMax = 100_000;

/** The ports, settings and opened state from which a member is created. */
export interface MemberStart {
  readonly ports: LocalPorts;
  readonly options: MemberOptions;
  readonly identity: Identity;
  /** The lock of the data directory, released when the member stops. */
  readonly lock: DirectoryLock;
  readonly state: MemberState;
  readonly ids: RequestIds;
  /** Called once if the member stops serving because its WAL or store failed. */
  onFatal(error: Error): void;
  /** Called once if the member stops serving because it was removed from the cluster. */
  onRemoved(): void;
}

/** Accepts proposals and reads, applies committed entries, and exposes the replicated state. */
export class MemberCore {
  readonly ports: LocalPorts;
  readonly options: MemberOptions;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly events = new MemberEvents();
  readonly lifetime = new Lifetime();
  readonly counters: MemberCounters;
  readonly state: MemberState;
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly alarms: Alarms;
  readonly membership: Membership;
  readonly watchHub: WatchHub;
  readonly v2: V2Store;
  readonly auth: Auth;
  /** Prefix quotas and rate limits. `quota` is that of the whole store. */
  readonly quotas: QuotaStore;
  readonly quota: Quota;
  readonly quotaUsage: QuotaUsage;
  readonly usage: UsageScanner;
  readonly commitScheduler: CommitScheduler;
  /** Reads a consistent view of the state at one index while the member keeps applying entries. */
  readonly stateReader: StateReader;
  /** The checks and observers that every client request passes, on every API. */
  readonly admission = new Admission();
  readonly ids: RequestIds;
  /** A random ID of this process, which distinguishes its peer messages from those before a restart. */
  readonly session: bigint;
  readonly replicatedLog: ReplicatedLog;
  readonly network: OpenedLog["network"];
  readonly readEarlier: OpenedLog["readEarlier"];
  readonly leader: LeaderView;
  readonly proposer: Proposer;
  readonly reads: ReadRounds;
  readonly applier: EntryApplier;
  protected readonly shareIndexMarker: () => void;
  readonly #releases: ClusterReleases;
  readonly #leaderHint: LeaderHint;

  /** `openLog` may use the fields that are declared before `replicatedLog` at once, and the others once the member runs. */
  constructor({ ports, options, identity, state, ids }: MemberStart, openLog: (member: MemberCore) => OpenedLog) {
    const { clock, log, random, metrics } = ports;
    this.ports = ports;
    this.options = options;
    this.memberId = identity.memberId;
    this.clusterId = identity.clusterId;
    const counters = createCounters(metrics);
    this.counters = counters;
    this.state = state;
    this.store = state.store;
    this.lessor = state.lessor;
    this.alarms = state.alarms;
    this.membership = state.membership;
    this.watchHub = state.watchHub;
    this.v2 = state.v2;
    this.auth = state.auth;
    this.quotas = state.quotas;
    this.quotaUsage = new QuotaUsage(state.backend);
    this.quota = new Quota({ quotaBytes: options.quotaBackendBytes, usedBytes: () => this.quotaUsage.bytes });
    this.usage = new UsageScanner(state.store, clock);
    const commitScheduler = this.#createCommitScheduler();
    this.commitScheduler = commitScheduler;
    const snapshotSeconds = counters.snapshotSendSeconds;
    this.stateReader = new StateReader({ ...state, commitScheduler, clock, snapshotSeconds });
    this.ids = ids;
    this.session = random.uint64();
    const opened = openLog(this);
    const { replicatedLog, network } = opened;
    const { leader } = replicatedLog;
    this.replicatedLog = replicatedLog;
    this.network = network;
    this.readEarlier = opened.readEarlier;
    this.leader = leader;
    const { lifetime } = this;
    const limits = { timeoutMs: requestTimeoutMs(options), countMax: waitingMax };
    const responseTimes = declareResponseTimes(metrics);
    this.proposer = new Proposer(
      { clock, replicatedLog, lifetime, leader, commitScheduler, responseTimes, repeats: counters.proposalsRepeated },
      { ...limits, entryBytesMax: options.maxRequestBytes },
    );
    this.reads = new ReadRounds({ clock, replicatedLog, lifetime, counters, nonce: this.session }, limits);
    this.applier = this.#createApplier(opened, responseTimes);
    this.shareIndexMarker = createIndexMarkerSharing(state.v2, (request, done) => this.#addV2(request, done));
    this.#releases = { memberId: this.memberId, membership: state.membership, network, log };
    this.#leaderHint = createLeaderHint(options.version);
  }

  #createCommitScheduler(): CommitScheduler {
    const { ports, state, counters, events } = this;
    const stagedBytesMax = Math.min(commitSchedule.stagedBytesMax, memoryBudgets(ports.memory?.limitBytes).stagedBytes);
    const callbacks = { onCommitted: events.backendCommitted.emit, onFatal: events.failed.emit };
    return new CommitScheduler(
      { backend: state.backend, clock: ports.clock, durationSeconds: counters.commitSeconds, ...callbacks },
      { ...commitSchedule, stagedBytesMax },
    );
  }

  #createApplier(opened: OpenedLog, responseTimes: RequestTimes): EntryApplier {
    const { ports, options, state, counters, events, lifetime, reads, commitScheduler } = this;
    return new EntryApplier({
      state,
      clock: ports.clock,
      events,
      lifetime,
      opened,
      pending: this.proposer.pending,
      reads,
      commitScheduler,
      warningApplyMs: options.warningApplyMs,
      slowApplies: counters.slowApplies,
      applyTimes: declareApplyTimes(ports.metrics),
      responseTimes,
      beforeEntry: () => this.beforeEntry(),
    });
  }

  /** Starts work that must finish before the next entry is applied; returns undefined if there is none. */
  protected beforeEntry(): Promise<void> | undefined {
    return undefined;
  }

  /** Whether the cluster takes its data from elsewhere, so that it must not expire, compact or back up anything itself. */
  get isReadOnly(): boolean {
    return false;
  }

  /** The key prefixes of the records of extensions that snapshot files carry. */
  get snapshotPrefixes(): readonly string[] {
    return snapshotPrefixesOf(this.ports.extensions);
  }

  /** The leader's member ID, or 0n if there is no leader. */
  get leaderId(): bigint {
    return this.leader.id;
  }

  /** When the current leader was first seen, in Unix milliseconds; undefined if there is no leader. */
  get leaderSinceMs(): number | undefined {
    return this.leader.sinceMs;
  }

  get isLeader(): boolean {
    return this.leader.isSelf;
  }

  get isLearner(): boolean {
    return this.membership.member(this.memberId)?.isLearner ?? false;
  }

  /** The fatal error that stopped the member, if any. */
  get failure(): Error | undefined {
    return this.lifetime.failure;
  }

  /** Whether a shutdown of the member has started. */
  get stopping(): boolean {
    return this.lifetime.isStopping;
  }

  /** The current Raft term of this member. */
  get term(): number {
    return this.leader.term;
  }

  /** Returns a response header for a store revision. Pass 0 to omit the revision. */
  header(revision: number): ResponseHeader {
    const leaderId = this.#leaderHint(this.leaderId);
    return { clusterId: this.clusterId, memberId: this.memberId, revision, raftTerm: this.term, leaderId };
  }

  /**
   * Proposes an encoded request. `done` is called once, when the request is applied, is rejected or times out. Authorization is
   * not checked here: the entry records the requester, and every member checks it at apply time (`state/auth/authorizer.ts`).
   */
  propose<Field extends RequestField>(
    field: Field,
    raw: Uint8Array,
    done: RequestDone<Field>,
    { username, authRevision }: Requester = nobody,
    isAwaited?: IsAwaited,
  ): void {
    const refusal = refusalForFirstRelease(field, this.#releases);
    if (refusal !== undefined) return done(refusal);
    const id = this.ids.next();
    const data = wrapInternalRequest({ headerId: id, username, authRevision, field, raw });
    this.proposer.add({ id, field, data, isAwaited }, done as ProposalDone);
  }

  /** Returns an error that names a member which cannot apply extension requests of this kind; undefined if all can. */
  refusalOfExtension(kind: string): EtcdError | undefined {
    return refusalOfExtension(kind, this.#releases);
  }

  /** Proposes a new value of a replicated setting. Fails at once if a member cannot apply it. */
  proposeSetting<Value>(
    { kind, codec }: Setting<Value>,
    { value, by }: { readonly value: Value; readonly by: Requester },
    done: (error: Error | undefined) => void,
  ): void {
    const refusal = this.refusalOfExtension(kind);
    if (refusal !== undefined) return done(refusal);
    this.propose("extension", encodeExtension(kind, codec.encode(value)), (error) => done(error), by);
  }

  /** Proposes a request that is valid only in this leader's term. If leadership is lost before submission, it is dropped, not forwarded. */
  proposeWhileLeading(field: RequestField, raw: Uint8Array, done: (error: Error | undefined) => void = () => {}): void {
    const { leader, ids } = this;
    const { term } = leader;
    const isWanted = () => leader.isSelf && leader.term === term;
    const id = ids.next();
    const { isEnabled, revision } = this.auth.store;
    const by = isEnabled ? { username: rootName, authRevision: revision } : nobody;
    const data = wrapInternalRequest({ headerId: id, ...by, field, raw });
    this.proposer.add({ id, field, data, isWanted, term }, done);
  }

  /**
   * Proposes a v2 request under a new ID, without the wrapper of v3 requests. Writes may be rejected in a mixed cluster
   * (`v2-refusal.ts`).
   */
  proposeV2(request: Request, done: RequestDone<"v2">, isAwaited?: IsAwaited): void {
    const { membership, memberId, v2 } = this;
    const failure = refusalOfV2(request, { membership, memberId, v2, network: this.network });
    if (failure !== undefined) return done(undefined, { failure });
    // The marker must precede the first write in the log.
    if (!v2.hasKeys) this.shareIndexMarker();
    this.#addV2(request, done, isAwaited);
  }

  #addV2(request: Request, done: RequestDone<"v2">, isAwaited?: IsAwaited): void {
    const id = this.ids.next();
    const own = { ...request, id };
    const known = isReadAlike(own) ? own : undefined;
    // Expiring v2 keys is the leader's task.
    const term = own.method === v2Methods.sync && this.isLeader ? this.term : undefined;
    // The listener has already limited the body size, as etcd does. The lower limit for v3 entries does not apply.
    this.proposer.add(
      { id, data: Request.encode(own), request: known, term, isAwaited },
      done as ProposalDone,
      Number.POSITIVE_INFINITY,
    );
  }

  /** Calls `done` once the state reflects every write acknowledged before this call, or with an error. */
  linearizableRead(done: ReadDone): void {
    this.reads.add(done);
  }

  /** Like `linearizableRead`, but does not wait for a large entry of this term that is being applied. For renewals and probes. */
  confirmQuorum(done: ReadDone): void {
    this.reads.addUrgent(done);
  }

  /** Returns a random lease ID that is not in use. */
  chooseLeaseId(): bigint {
    return chooseLeaseId(this.ports.random, (id) => this.lessor.exists(id));
  }

  /** Whether this member can serve requests: it has a leader, has not failed and is not shutting down. */
  get serving(): boolean {
    return !this.lifetime.isOver && this.leaderId !== 0n;
  }

  /** Runs a callback at the end of the event-loop turn. Use it to split up long-running work. */
  endOfTurn(run: () => void): void {
    this.ports.clock.endOfTurn(run);
  }

  /** Index of the last applied entry. */
  get appliedIndex(): number {
    return this.applier.appliedIndex;
  }

  /** The number of pending proposals of this member. */
  get pendingCount(): number {
    return this.proposer.pending.count;
  }

  /** The total and in-use size of the live store. */
  get sizes(): { sizeBytes: number; sizeInUseBytes: number } {
    const { sizeBytes, sizeInUseBytes } = this.state.backend;
    return { sizeBytes, sizeInUseBytes };
  }
}
