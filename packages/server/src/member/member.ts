/**
 * One etcd member, as seen by the API layer. All writes go through `propose` and the replicated log. Reads either wait for
 * `linearizableRead` or access the state directly. `create-member.ts` creates and wires the components.
 *
 * Invariants: each entry is applied once, in index order; a proposal succeeds only after its entry is committed and applied; a
 * linearizable read sees every write that was acknowledged before the read started.
 */
import { type EtcdError, etcdError, Request, type ResponseHeader, wrapInternalRequest } from "@etcd-ts/proto";
import type { BasicStatus } from "@etcd-ts/raft";
import type { Alarms } from "../alarm/index.ts";
import type { ExtensionKind, RequestField } from "../apply/index.ts";
import { type Auth, nobody, type Requester, rootName } from "../auth/index.ts";
import type { BackupStatus } from "../backup/backup-status.ts";
import { chooseLeaseId, type Lessor } from "../lease/index.ts";
import { type ClientTraffic, trackTraffic } from "../limits/client-traffic.ts";
import type { Overload } from "../limits/create-overload.ts";
import { limitPendingWrites } from "../limits/proposal-budget.ts";
import type { Membership } from "../membership/index.ts";
import type { MvccStore } from "../mvcc/index.ts";
import type { WatchHub } from "../mvcc/watch/index.ts";
import type { Timer } from "../ports/index.ts";
import { type QuotaStore, UsageScanner } from "../quota/index.ts";
import type { Replica } from "../replica/replica.ts";
import { isReadAlike, type V2Store, v2Methods } from "../v2/index.ts";
import { createLeaderHint, type LeaderHint } from "./election/leader-hint.ts";
import { electionTicks, type MemberOptions } from "./member-options.ts";
import type { InnerParts, OuterParts } from "./member-parts.ts";
import type { ClusterOperations } from "./replication.ts";
import { Admission } from "./requests/admission.ts";
import { ApplyMonitor } from "./requests/apply-monitor.ts";
import { refusalOfExtension } from "./requests/extension-refusal.ts";
import { type FirstReleaseSurroundings, refusalForFirstRelease } from "./requests/first-release-refusal.ts";
import { createIndexMarkerSharing } from "./requests/index-marker-sharing.ts";
import type { ProposalDone } from "./requests/pending-requests.ts";
import type { Proposer, RequestDone } from "./requests/proposer.ts";
import type { Quota } from "./requests/quota.ts";
import type { ReadDone } from "./requests/read-queue.ts";
import { refusalOfV2 } from "./requests/v2-refusal.ts";
import type { StateReader } from "./snapshot/state-reader.ts";
import type { SpaceKeeper } from "./space/space-keeper.ts";

/** A cluster member: accepts proposals and reads, exposes the replicated state, and shuts down gracefully. */
export class Member {
  readonly options: MemberOptions;
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly alarms: Alarms;
  readonly membership: Membership;
  readonly watchHub: WatchHub;
  readonly v2: V2Store;
  readonly auth: Auth;
  readonly quota: Quota;
  /** Reads a consistent view of the state at one index while the member keeps applying entries. */
  readonly stateReader: StateReader;
  /** The checks and observers that every client request passes, on every API. */
  readonly admission = new Admission();
  /** Prefix quotas and rate limits. `quota` is that of the whole store. */
  readonly quotas: QuotaStore;
  readonly traffic: ClientTraffic;
  readonly usage: UsageScanner;
  readonly applyMonitor: ApplyMonitor;
  readonly #proposer: Proposer;
  readonly #surroundings: FirstReleaseSurroundings;
  readonly #leaderHint: LeaderHint;
  readonly #shareIndexMarker: () => void;
  readonly #parts: InnerParts;
  readonly #outer: () => OuterParts;
  #ticker: Timer | undefined;

  /** Only `createMember`, which wires the components, should call this. */
  constructor(parts: InnerParts, outer: () => OuterParts) {
    const { options, state, quota, stateReader } = parts;
    this.#proposer = parts.proposer;
    this.#parts = parts;
    this.#outer = outer;
    this.#shareIndexMarker = createIndexMarkerSharing(state.v2, (request, done) => this.#addV2(request, done));
    this.#surroundings = { membership: state.membership, network: parts.network, log: parts.ports.log };
    this.#leaderHint = createLeaderHint(options.version);
    this.options = options;
    this.store = state.store;
    this.lessor = state.lessor;
    this.alarms = state.alarms;
    this.membership = state.membership;
    this.watchHub = state.watchHub;
    this.v2 = state.v2;
    this.auth = state.auth;
    this.quota = quota;
    this.quotas = state.quotas;
    this.traffic = trackTraffic(this.admission, state, { ...parts.ports, queue: parts.overload.memory.queue });
    limitPendingWrites(this.admission, { memory: parts.overload.memory, proposals: parts.proposer.pending });
    this.usage = new UsageScanner(state.store, parts.ports.clock);
    this.stateReader = stateReader;
    this.applyMonitor = new ApplyMonitor(parts.ports.log, 3 * electionTicks(options));
  }

  /** The operations that involve other members. */
  get cluster(): ClusterOperations {
    return this.#outer().replication.cluster;
  }

  /** The status and the promotion of a replica cluster. */
  get replica(): Replica {
    return this.#outer().replica;
  }

  get memberId(): bigint {
    return this.#parts.identity.memberId;
  }

  get clusterId(): bigint {
    return this.#parts.identity.clusterId;
  }

  /** The leader's member ID, or 0n if there is no leader. */
  get leaderId(): bigint {
    return this.#parts.leader.id;
  }

  /** When the current leader was first seen, in Unix milliseconds; undefined if there is no leader. */
  get leaderSinceMs(): number | undefined {
    return this.#parts.leader.sinceMs;
  }

  get isLeader(): boolean {
    return this.#parts.leader.isSelf;
  }

  get isLearner(): boolean {
    return this.membership.member(this.memberId)?.isLearner ?? false;
  }

  /** The fatal error that stopped the member, if any. */
  get failure(): Error | undefined {
    return this.#parts.lifetime.failure;
  }

  /** Whether a shutdown of the member has started. */
  get stopping(): boolean {
    return this.#parts.lifetime.isStopping;
  }

  /** The current Raft term of this member. */
  get term(): number {
    return this.#parts.leader.term;
  }

  /** Starts the log, the ticker and the background tasks. */
  run(): void {
    const { replication, autoCompactor, corruptionMonitor } = this.#outer();
    replication.start();
    this.#tickLater();
    autoCompactor.start();
    corruptionMonitor.start();
    this.space.start();
    this.overload.memory.start();
  }

  /**
   * Publishes this member's name and client URLs, and resolves once they are applied and the member can serve. Rejects if this
   * member lacks the initial data that the other members were bootstrapped with.
   */
  async published(clientUrls = this.options.advertiseClientUrls): Promise<void> {
    await this.#outer().replication.publish(clientUrls);
    await this.replica.ready();
    await this.#outer().backup?.start();
  }

  /** Returns a response header for a store revision. Pass 0 to omit the revision. */
  header(revision: number): ResponseHeader {
    const leaderId = this.#leaderHint(this.leaderId);
    return { clusterId: this.clusterId, memberId: this.memberId, revision, raftTerm: this.term, leaderId };
  }

  /**
   * Proposes an encoded request. `done` is called once, when the request is applied, is rejected or times out. Authorization is
   * not checked here: the entry records the requester, and every member checks it at apply time (`auth/authoriser.ts`).
   */
  propose<Field extends RequestField>(
    field: Field,
    raw: Uint8Array,
    done: RequestDone<Field>,
    { username, authRevision }: Requester = nobody,
  ): void {
    const refusal = refusalForFirstRelease(field, this.#surroundings);
    if (refusal !== undefined) return done(refusal);
    const id = this.#parts.ids.next();
    const data = wrapInternalRequest({ headerId: id, username, authRevision, field, raw });
    this.#proposer.add({ id, field, data }, done as ProposalDone);
  }

  /** Returns an error that names a member which cannot apply extension requests of this kind; undefined if all can. */
  refusalOfExtension(kind: ExtensionKind): EtcdError | undefined {
    return refusalOfExtension(kind, { ...this.#surroundings, memberId: this.memberId });
  }

  /** Proposes a request that is valid only in this leader's term. If leadership is lost before submission, it is dropped, not forwarded. */
  proposeWhileLeading(field: RequestField, raw: Uint8Array, done: (error: Error | undefined) => void = () => {}): void {
    const { leader, ids } = this.#parts;
    const { term } = leader;
    const isWanted = () => leader.isSelf && leader.term === term;
    const id = ids.next();
    const { isEnabled, revision } = this.auth.store;
    const by = isEnabled ? { username: rootName, authRevision: revision } : nobody;
    const data = wrapInternalRequest({ headerId: id, ...by, field, raw });
    this.#proposer.add({ id, field, data, isWanted, term }, done);
  }

  /**
   * Proposes a v2 request under a new ID, without the wrapper of v3 requests. Writes may be rejected in a mixed cluster
   * (`v2-refusal.ts`).
   */
  proposeV2(request: Request, done: RequestDone<"v2">): void {
    const { membership, memberId, v2 } = this;
    const failure = refusalOfV2(request, { membership, memberId, v2, network: this.#parts.network });
    if (failure !== undefined) return done(undefined, { failure });
    // The marker must precede the first write in the log.
    if (!v2.hasKeys) this.#shareIndexMarker();
    this.#addV2(request, done);
  }

  #addV2(request: Request, done: RequestDone<"v2">): void {
    const id = this.#parts.ids.next();
    const own = { ...request, id };
    const known = isReadAlike(own) ? own : undefined;
    // Expiring v2 keys is the leader's task.
    const term = own.method === v2Methods.sync && this.isLeader ? this.term : undefined;
    // The listener has already limited the body size, as etcd does. The lower limit for v3 entries does not apply.
    this.#proposer.add(
      { id, data: Request.encode(own), request: known, term },
      done as ProposalDone,
      Number.POSITIVE_INFINITY,
    );
  }

  /** Calls `done` once the state reflects every write acknowledged before this call, or with an error. */
  linearizableRead(done: ReadDone): void {
    this.#parts.reads.add(done);
  }

  /** Like `linearizableRead`, but does not wait for a large entry of this term that is being applied. For renewals and probes. */
  confirmQuorum(done: ReadDone): void {
    this.#parts.reads.addUrgent(done);
  }

  /** Returns a random lease ID that is not in use. */
  chooseLeaseId(): bigint {
    return chooseLeaseId(this.#parts.ports.random, (id) => this.lessor.exists(id));
  }

  /** Whether this member can serve requests: it has a leader, has not failed and is not shutting down. */
  get serving(): boolean {
    return !this.#parts.lifetime.isOver && this.leaderId !== 0n;
  }

  /** Runs a callback at the end of the event-loop turn. Use it to split up long-running work. */
  endOfTurn(run: () => void): void {
    this.#parts.ports.clock.endOfTurn(run);
  }

  /** Returns whether the quota admits a request of this cost. If it does not, raises the NOSPACE alarm. */
  admits(costBytes: number): boolean {
    if (this.quota.admits(costBytes)) return true;
    this.#outer().spaceAlarm.raise();
    return false;
  }

  /** Index of the last applied entry. */
  get appliedIndex(): number {
    return this.#parts.applier.appliedIndex;
  }

  /** The number of pending proposals of this member. */
  get pendingCount(): number {
    return this.#proposer.pending.count;
  }

  /** Returns the leader, the term and the log indexes, for the Status RPC and metrics. */
  raftStatus(): BasicStatus {
    return this.#outer().replication.status();
  }

  /** Defragments the store, and resolves when the new file has replaced the old one. */
  defragment(): Promise<void> {
    return this.space.defragment();
  }

  /** The quota warning and the automatic maintenance of the store. */
  get space(): SpaceKeeper {
    return this.#outer().space;
  }

  /** The scheduler of reads and the memory limit, which all APIs share. */
  get overload(): Overload {
    return this.#parts.overload;
  }

  /** The total and in-use size of the live store. */
  get sizes(): { sizeBytes: number; sizeInUseBytes: number } {
    const { sizeBytes, sizeInUseBytes } = this.#parts.state.backend;
    return { sizeBytes, sizeInUseBytes };
  }

  /** Returns the state of continuous backup; undefined if it is off. */
  backupStatus(): BackupStatus | undefined {
    return this.#outer().backup?.status();
  }

  /** Transfers leadership if this member is the leader. Call it before disconnecting clients, so that they find a leader elsewhere. */
  async handOver(): Promise<void> {
    if (this.failure === undefined) await this.cluster.leadership.transferToSuccessor();
  }

  /** Shuts down gracefully: transfers leadership, rejects new requests, commits staged writes and closes the files. */
  async stop(): Promise<void> {
    const { lifetime, commitScheduler, lock, state } = this.#parts;
    if (lifetime.isStopping) return;
    await this.handOver();
    lifetime.isStopping = true;
    this.#ticker?.cancel();
    const { replication, autoCompactor, corruptionMonitor, leaderTasks } = this.#outer();
    for (const part of [autoCompactor, corruptionMonitor, leaderTasks, this.space, this.overload.memory]) part.stop();
    this.replica.leaderChanged();
    await replication.stop();
    if (state.store.isWriteSuspended) await this.#parts.applier.paused?.catch((error: Error) => this.fail(error));
    this.#failWaiting();
    await this.#outer().backup?.stop();
    state.watchHub.close();
    state.store.close();
    // Ignore a failed commit: the writes are still in the log, and `onFatal` has reported the error.
    if (this.failure === undefined) await commitScheduler.commit().catch(() => {});
    commitScheduler.stop();
    await replication.close();
    await state.backend.close();
    await lock.release();
  }

  /** Stops serving after a WAL or store error. Only the first call has an effect. Files stay open until `stop`. */
  fail(error: Error): void {
    const { lifetime, ports, replicatedLog, onFatal } = this.#parts;
    if (lifetime.failure !== undefined) return;
    lifetime.failure = error;
    ports.log.error("member stopped serving", { error: error.message });
    replicatedLog.stop();
    this.#failWaiting();
    onFatal(error);
  }

  #failWaiting(): void {
    this.#proposer.pending.failAll(() => etcdError("stopped"));
    this.#parts.reads.failAll(() => etcdError("stopped"));
  }

  #tickLater(): void {
    const { ports, replicatedLog, reads, counters } = this.#parts;
    const { replication } = this.#outer();
    const { leaders } = this.cluster;
    this.#ticker = ports.clock.setTimer(this.options.heartbeatMs, () => {
      this.#tickLater();
      replicatedLog.tick();
      reads.tick();
      leaders.tick();
      this.applyMonitor.tick(this.appliedIndex, this.store.isWriteSuspended ? 0 : replicatedLog.applyLag);
      replication.tick();
      if (this.leaderId !== 0n) this.#shareIndexMarker();
      this.#proposer.schedule();
      counters.proposalsFailed.inc(this.#proposer.expire((request) => leaders.timeoutError(request)));
    });
  }
}
