/**
 * One etcd member: `MemberCore`, its replication, and its background services. `features/full-member.ts` adds the optional features.
 * Nothing runs before `run`.
 */

import { CompactionRequest, etcdError } from "@etcd-ts/proto";
import type { BasicStatus } from "@etcd-ts/raft";
import { assert } from "../lib/assert.ts";
import type { PeerRequest, PeerResponse, Timer } from "../ports/index.ts";
import { PeerReport, type ReportSection, requestSection, type SectionResult } from "./cluster/peer-report.ts";
import { CorruptionMonitor } from "./integrity/corruption-monitor.ts";
import { AutoCompactor } from "./leader/auto-compactor.ts";
import { LeaderTasks } from "./leader/leader-tasks.ts";
import { MemberCore, type MemberStart } from "./member-core.ts";
import { declareGauges } from "./member-metrics.ts";
import { electionTicks } from "./member-options.ts";
import type { LogConsumer } from "./replicated-log.ts";
import type { ClusterOperations, CreateReplication, Replication } from "./replication.ts";
import { ApplyMonitor } from "./requests/apply-monitor.ts";
import { CommitMonitor } from "./requests/commit-monitor.ts";
import { SpaceAlarm } from "./requests/space-alarm.ts";
import { SpaceManager } from "./space/space-manager.ts";
import { spaceSection } from "./space/space-report.ts";

/** Background work of a member. Each hook is called on all services, in the order in which they were added. */
export interface Service {
  /** Called when the member begins to run. There may be no leader yet. */
  start?(): void;
  /** Called once the member has caught up, and awaited before it serves clients. A rejection fails the startup. */
  ready?(): Promise<void>;
  /** Called once per heartbeat interval, until the shutdown. */
  tick?(): void;
  /** Handles a peer's request, or returns undefined if the path is not this service's. */
  servePeer?(request: PeerRequest): Promise<PeerResponse> | undefined;
  /** Awaited before a graceful shutdown, after the leadership transfer and while the member still serves. May be called again. Must not reject. */
  handOver?(): Promise<void>;
  /** Called when the shutdown begins, after a leader has transferred its leadership. Entries may still be applied. */
  stop?(): void;
  /** Called after the last entry is applied, and awaited before the store is closed. Must not reject. */
  close?(): Promise<void>;
}

/** Creates a member, which may be of a subclass, from its opened state. */
export type CreateMember<Created extends Member> = (start: MemberStart, replication: CreateReplication) => Created;

/** A cluster member: serves requests, runs its services, and shuts down gracefully. */
export class Member extends MemberCore {
  /** The operations that involve other members. */
  readonly cluster: ClusterOperations;
  /** The quota warning and the automatic maintenance of the store. */
  readonly space: SpaceManager;
  readonly applyMonitor: ApplyMonitor;
  readonly commitMonitor: CommitMonitor;
  /** The report that this member serves to its peers. Features add their sections to it. */
  readonly report = new PeerReport(this);
  readonly #start: MemberStart;
  readonly #replication: Replication;
  readonly #spaceAlarm = new SpaceAlarm(this);
  readonly #services: Service[] = [];
  #ticker: Timer | undefined;

  constructor(start: MemberStart, createReplication: CreateReplication) {
    let opened: ReturnType<CreateReplication> | undefined;
    super(start, (core) => {
      opened = createReplication(core, start);
      return opened;
    });
    const { ports, options, state, events, proposer } = this;
    this.#start = start;
    this.applyMonitor = new ApplyMonitor(ports.log, 3 * electionTicks(options));
    this.space = new SpaceManager(this);
    this.report.provide(spaceSection, () => this.space.report);
    this.#replication = opened!.connect();
    this.cluster = this.#replication.cluster;
    this.commitMonitor = new CommitMonitor(this, this.cluster);
    this.cluster.serve((request) => this.#servePeer(request));
    this.replicatedLog.attach(this.#createConsumer());
    this.addServices([
      this.#createAutoCompactor(),
      new CorruptionMonitor(this, this.#replication.peerHashes),
      new LeaderTasks(this, this.cluster),
      this.space,
      this.commitMonitor,
      this.report,
    ]);
    events.leaderElected.subscribe(() => this.cluster.leaders.elected());
    events.leaderChanged.subscribe(() => proposer.schedule());
    events.backendCommitted.subscribe(() => proposer.schedule());
    events.failed.subscribe((error) => this.fail(error));
    declareGauges(ports.metrics, this);
    state.backend.onCorruption?.(events.failed.emit);
  }

  /** Appends to the list of services, and skips those that are turned off (undefined). */
  protected addServices(services: readonly (Service | undefined)[]): void {
    assert(this.#ticker === undefined, "services are added before the member runs");
    for (const service of services) if (service !== undefined) this.#services.push(service);
  }

  /** Starts the log, the ticker and the services. */
  run(): void {
    assert(this.#ticker === undefined, "a member runs once");
    this.#replication.start();
    this.#tickLater();
    for (const service of this.#services) service.start?.();
  }

  /**
   * Publishes this member's name and client URLs, and resolves once they are applied and the member can serve. Rejects if this
   * member lacks the initial data that the other members were bootstrapped with.
   */
  async published(clientUrls = this.options.advertiseClientUrls): Promise<void> {
    await this.#replication.publish(clientUrls);
    for (const service of this.#services) if (service.ready !== undefined) await service.ready();
  }

  /** Returns whether the quota admits a request of this cost. If it does not, raises the NOSPACE alarm. */
  admits(costBytes: number): boolean {
    if (this.quota.admits(costBytes)) return true;
    this.#spaceAlarm.raise();
    return false;
  }

  /** Returns the leader, the term and the log indexes, for the Status RPC and metrics. */
  raftStatus(): BasicStatus {
    return this.#replication.status();
  }

  /** Requests one section of another member's report. Never rejects. */
  reportOf<Value>(memberId: bigint, section: ReportSection<Value>): Promise<SectionResult<Value>> {
    const send = (request: PeerRequest) => (this.cluster.relay ?? this.network).request!(memberId, request);
    return requestSection(section, { clusterId: this.clusterId, memberId, send });
  }

  /** Defragments the store, and resolves when the new file has replaced the old one. */
  defragment(): Promise<void> {
    return this.space.defragment();
  }

  /** Transfers leadership if this member is the leader. Call it before disconnecting clients, so that they find a leader elsewhere. */
  async handOver(): Promise<void> {
    if (this.failure !== undefined) return;
    await this.cluster.leadership.transferToSuccessor();
    for (const service of this.#services) if (service.handOver !== undefined) await service.handOver();
  }

  /** Shuts down gracefully: transfers leadership, rejects new requests, commits staged writes and closes the files. */
  async stop(): Promise<void> {
    const { lifetime, commitScheduler, state } = this;
    if (lifetime.isStopping) return;
    await this.handOver();
    lifetime.isStopping = true;
    this.#ticker?.cancel();
    for (const service of this.#services) service.stop?.();
    await this.#replication.stop();
    if (state.store.isWriteSuspended) await this.applier.paused?.catch((error: Error) => this.fail(error));
    this.#failWaiting();
    for (const service of this.#services) if (service.close !== undefined) await service.close();
    state.watchHub.close();
    state.store.close();
    // Ignore a failed commit: the writes are still in the log, and `onFatal` has reported the error.
    if (this.failure === undefined) await commitScheduler.commit().catch(() => {});
    commitScheduler.stop();
    await this.#replication.close();
    await state.backend.close();
    await this.#start.lock.release();
  }

  /** Stops serving after a WAL or store error. Only the first call has an effect. Files stay open until `stop`. */
  fail(error: Error): void {
    const { lifetime, ports, replicatedLog } = this;
    if (lifetime.failure !== undefined) return;
    lifetime.failure = error;
    ports.log.error("member stopped serving", { error: error.message });
    replicatedLog.stop();
    this.#failWaiting();
    this.#start.onFatal(error);
  }

  #servePeer(request: PeerRequest): Promise<PeerResponse> | undefined {
    for (const service of this.#services) {
      const response = service.servePeer?.(request);
      if (response !== undefined) return response;
    }
    return undefined;
  }

  #failWaiting(): void {
    this.proposer.pending.failAll(() => etcdError("stopped"));
    this.reads.failAll(() => etcdError("stopped"));
  }

  #tickLater(): void {
    const { ports, replicatedLog, reads, counters } = this;
    const { leaders } = this.cluster;
    this.#ticker = ports.clock.setTimer(this.options.heartbeatMs, () => {
      this.#tickLater();
      replicatedLog.tick();
      reads.tick();
      leaders.tick();
      this.applyMonitor.tick(this.appliedIndex, this.store.isWriteSuspended ? 0 : replicatedLog.applyLag);
      this.#replication.tick();
      if (this.leaderId !== 0n) this.shareIndexMarker();
      this.proposer.schedule();
      counters.proposalsFailed.inc(this.proposer.expire((request) => leaders.timeoutError(request)));
      for (const service of this.#services) service.tick?.();
    });
  }

  /** Routes the output of the replicated log to the components that handle it. */
  #createConsumer(): LogConsumer {
    const { applier, reads, proposer } = this;
    return {
      appliedIndex: () => applier.appliedIndex,
      apply: (entries) => applier.apply(entries),
      paused: () => applier.paused,
      confirmReads: (states) => {
        reads.confirm(states);
        reads.release(applier.appliedIndex);
      },
      installSnapshot: this.#replication.installSnapshot,
      hasPendingProposals: () => proposer.pending.count > 0,
    };
  }

  #createAutoCompactor(): AutoCompactor {
    const { clock, log } = this.ports;
    return new AutoCompactor(
      {
        clock,
        log,
        currentRevision: () => this.store.currentRevision,
        isLeader: () => this.isLeader && !this.isReadOnly,
        compact: (revision, done) =>
          this.proposeWhileLeading("compaction", CompactionRequest.encode({ revision, physical: false }), done),
      },
      this.options.autoCompaction,
    );
  }
}
