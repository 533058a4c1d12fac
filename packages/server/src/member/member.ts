/**
 * One etcd member, as the APIs see it. Everything that changes state goes through `propose` and the log; everything that reads goes
 * through `linearizableRead` or straight to the state. `create-member.ts` makes the parts that do the work and connects them.
 *
 * Invariants: an entry is applied once, in index order; an answer to a proposal is given only after its entry was committed and
 * applied; a linearizable read sees every write that was answered before it was asked for.
 */
import { etcdError, Request, type ResponseHeader, wrapInternalRequest } from "@etcd-ts/proto";
import type { BasicStatus } from "@etcd-ts/raft";
import type { Alarms } from "../alarm/index.ts";
import type { RequestField } from "../apply/index.ts";
import { type Auth, nobody, type Requester, rootName } from "../auth/index.ts";
import { chooseLeaseId, type Lessor } from "../lease/index.ts";
import type { Membership, ReadonlyMember } from "../membership/index.ts";
import type { MvccStore } from "../mvcc/index.ts";
import type { WatchHub } from "../mvcc/watch/index.ts";
import type { Timer } from "../ports/index.ts";
import { isReadAlike, type V2Store } from "../v2/index.ts";
import type { MemberCluster } from "./cluster/member-cluster.ts";
import { publishSelf } from "./cluster/publish.ts";
import { createLeaderHint, type LeaderHint } from "./election/leader-hint.ts";
import type { MemberOptions } from "./member-options.ts";
import type { InnerParts, OuterParts } from "./member-parts.ts";
import { type FirstReleaseSurroundings, refusalForFirstRelease } from "./requests/first-release-refusal.ts";
import { createIndexMarkerSharing } from "./requests/index-marker-sharing.ts";
import type { ProposalDone } from "./requests/pending-requests.ts";
import type { Proposer, RequestDone } from "./requests/proposer.ts";
import type { Quota } from "./requests/quota.ts";
import type { ReadDone } from "./requests/read-queue.ts";
import { refusalOfV2 } from "./requests/v2-refusal.ts";
import type { StateReader } from "./snapshot/state-reader.ts";
import { bootstrapPeers } from "./start/bootstrap-peers.ts";

/** One member: takes proposals and reads, shows the replicated state, and ends in order. */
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
  /** Reads the state as of one index while the member goes on. */
  readonly stateReader: StateReader;
  readonly #proposer: Proposer;
  readonly #surroundings: FirstReleaseSurroundings;
  readonly #leaderHint: LeaderHint;
  readonly #shareIndexMarker: () => void;
  readonly #parts: InnerParts;
  readonly #outer: () => OuterParts;
  #ticker: Timer | undefined;

  /** To be called by `createMember`, which connects the parts. */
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
    this.stateReader = stateReader;
  }

  /** This member's dealings with the others. */
  get cluster(): MemberCluster {
    return this.#outer().cluster;
  }

  get memberId(): bigint {
    return this.#parts.storage.identity.memberId;
  }

  get clusterId(): bigint {
    return this.#parts.storage.identity.clusterId;
  }

  /** The leader's id, 0n while there is none. */
  get leaderId(): bigint {
    return this.#parts.leader.id;
  }

  /** When the present leader was first seen, in milliseconds since 1970; undefined while there is none. */
  get leaderSinceMs(): number | undefined {
    return this.#parts.leader.sinceMs;
  }

  get isLeader(): boolean {
    return this.#parts.leader.isSelf;
  }

  get isLearner(): boolean {
    return this.membership.member(this.memberId)?.isLearner ?? false;
  }

  /** Why the member stopped serving, if it did. */
  get failure(): Error | undefined {
    return this.#parts.lifetime.failure;
  }

  /** Whether the member was told to stop. */
  get stopping(): boolean {
    return this.#parts.lifetime.isStopping;
  }

  /** The raft term that this member is in. */
  get term(): number {
    return this.#parts.leader.term;
  }

  /**
   * Starts ticking and, on a member that is alone, stands for election at once. `founders` are the first members of a
   * cluster whose log is still empty, `known` are those to talk to.
   */
  run(bootstrapMembers: readonly ReadonlyMember[], known: readonly ReadonlyMember[]): void {
    const { driver, node } = this.#parts;
    const { autoCompactor, corruptionMonitor } = this.#outer();
    this.cluster.start(known);
    const peers = bootstrapPeers(bootstrapMembers, this.options);
    driver.run((core) => {
      if (peers.length > 0) core.bootstrap(peers);
    });
    this.#tickLater();
    autoCompactor.start();
    corruptionMonitor.start();
    const { voters } = node.status().confState;
    if (voters.length === 1 && voters[0] === this.memberId) driver.run((core) => core.campaign());
  }

  /**
   * Resolves when this member's name and client URLs are in the membership: it can serve. The URLs are those of its options, or these.
   * Rejects when it lacks what other founders began with.
   */
  async published(clientUrls = this.options.advertiseClientUrls): Promise<void> {
    await this.cluster.checkBootstrapData();
    await publishSelf(this, { clock: this.#parts.ports.clock, clientUrls });
  }

  /** The header of an answer at a store revision; 0 leaves the revision out. */
  header(revision: number): ResponseHeader {
    const leaderId = this.#leaderHint(this.leaderId);
    return { clusterId: this.clusterId, memberId: this.memberId, revision, raftTerm: this.term, leaderId };
  }

  /**
   * Puts an encoded request into the log; `done` is called once, when it was applied or the wait was given up. Nobody is judged here: the
   * entry names its requester, and every member refuses it, or does not, when it is applied (`auth/authoriser.ts`).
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

  /** Proposes what follows from this member's view as leader: dropped, not passed on, when it is deposed before. */
  proposeWhileLeading(field: RequestField, raw: Uint8Array): void {
    const { leader, ids } = this.#parts;
    const { term } = leader;
    const isWanted = () => leader.isSelf && leader.term === term;
    const id = ids.next();
    const { isEnabled, revision } = this.auth.store;
    const by = isEnabled ? { username: rootName, authRevision: revision } : nobody;
    const data = wrapInternalRequest({ headerId: id, ...by, field, raw });
    this.#proposer.add({ id, field, data, isWanted }, () => {});
  }

  /** Puts a request of v2 into the log, under an id of its own. It stands there without the wrapper that requests of v3 have. May be refused. */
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
    // The listener has limited the body already, as etcd does; the limit for entries of v3 is lower and does not count here.
    this.#proposer.add(
      { id, data: Request.encode(own), request: known },
      done as ProposalDone,
      Number.POSITIVE_INFINITY,
    );
  }

  /** Calls back when the state is at least as new as everything answered before this call. */
  linearizableRead(done: ReadDone): void {
    this.#parts.reads.add(done);
  }

  /** A new lease id, which no lease has. */
  chooseLeaseId(): bigint {
    return chooseLeaseId(this.#parts.ports.random, (id) => this.lessor.exists(id));
  }

  /** Whether this member answers requests: it has a leader and its storage works. */
  get serving(): boolean {
    return !this.#parts.lifetime.isOver && this.leaderId !== 0n;
  }

  /** Runs at the end of the event-loop turn: for work cut into slices. */
  endOfTurn(run: () => void): void {
    this.#parts.ports.clock.endOfTurn(run);
  }

  /** Whether the quota has room for a request of this cost, before it is proposed; if not, the NOSPACE alarm is raised. */
  admits(costBytes: number): boolean {
    if (this.quota.admits(costBytes)) return true;
    this.#outer().spaceAlarm.raise();
    return false;
  }

  /** Index of the last applied entry. */
  get appliedIndex(): number {
    return this.#parts.applier.appliedIndex;
  }

  /** Proposals that wait for their outcome. */
  get pendingCount(): number {
    return this.#proposer.pending.count;
  }

  /** The consensus core's state, for Status and metrics. */
  raftStatus(): BasicStatus {
    return this.#parts.node.basicStatus();
  }

  /** Gives free space of the store back; resolves when the smaller file is in its place. Commits wait meanwhile, nothing else does. */
  async defragment(): Promise<void> {
    const { ports, state, commitScheduler, counters } = this.#parts;
    const startedMs = ports.clock.nowMs();
    counters.defragInflight.inc();
    try {
      await commitScheduler.commit();
      await state.backend.defragment();
    } finally {
      counters.defragInflight.dec();
      counters.defragSeconds.observe((ports.clock.nowMs() - startedMs) / 1000);
    }
  }

  /** Size of the live store: in all, in use. */
  get sizes(): { sizeBytes: number; sizeInUseBytes: number } {
    const { sizeBytes, sizeInUseBytes } = this.#parts.state.backend;
    return { sizeBytes, sizeInUseBytes };
  }

  /** Lets another member lead, where this one does and can: before it sends its clients away, so that they find a leader. */
  async handOver(): Promise<void> {
    if (this.failure === undefined) await this.cluster.leadership.giveAway();
  }

  /** Stops: nothing new is taken, what is staged becomes durable, files are closed. */
  async stop(): Promise<void> {
    const { lifetime, driver, commitScheduler, snapshotter, network, storage, state } = this.#parts;
    if (lifetime.isStopping) return;
    await this.handOver();
    lifetime.isStopping = true;
    this.cluster.stop();
    this.#ticker?.cancel();
    const { autoCompactor, corruptionMonitor, leaderTasks } = this.#outer();
    for (const part of [autoCompactor, corruptionMonitor, leaderTasks]) part.stop();
    await snapshotter.giveUp();
    driver.stop();
    await network.close();
    this.#failWaiting();
    state.watchHub.close();
    state.store.close();
    // What could not be committed is still in the log; the failure has been told.
    if (this.failure === undefined) await commitScheduler.commit().catch(() => {});
    commitScheduler.stop();
    await storage.wal.close();
    await state.backend.close();
    await storage.lock.release();
  }

  /** Stops serving because of an error of the log or the store; only the first counts. Files stay open until `stop`. */
  fail(error: Error): void {
    const { lifetime, ports, driver, onFatal } = this.#parts;
    if (lifetime.failure !== undefined) return;
    lifetime.failure = error;
    ports.log.error("member stopped serving", { error: error.message });
    driver.stop();
    this.#failWaiting();
    onFatal(error);
  }

  #failWaiting(): void {
    this.#proposer.pending.failAll(() => etcdError("stopped"));
    this.#parts.reads.failAll(() => etcdError("stopped"));
  }

  #tickLater(): void {
    const { ports, driver, reads, stalls, counters } = this.#parts;
    const { leaders } = this.cluster;
    this.#ticker = ports.clock.setTimer(this.options.heartbeatMs, () => {
      this.#tickLater();
      driver.tick();
      reads.tick();
      leaders.tick();
      stalls.tick();
      if (this.leaderId !== 0n) this.#shareIndexMarker();
      this.#proposer.schedule();
      counters.proposalsFailed.inc(this.#proposer.expire((request) => leaders.timeoutError(request)));
    });
  }
}
