/**
 * The facade through which features and APIs use a member: its parts, and shortcuts to their common fields. It has no
 * state of its own. `create-member.ts` builds the parts, and the components in this folder take those instead of a
 * `Member`.
 */

import type { EtcdError, Request, ResponseHeader } from "@etcd-ts/proto";
import type { BasicStatus } from "@etcd-ts/raft";
import { assert } from "../lib/assert.ts";
import type { PeerRequest } from "../ports/index.ts";
import type { Alarms } from "../state/alarm/index.ts";
import { type RequestField, type Setting, snapshotPrefixesOf } from "../state/apply/index.ts";
import type { Auth } from "../state/auth/index.ts";
import { chooseLeaseId, type Lessor } from "../state/lease/index.ts";
import type { Membership } from "../state/membership/index.ts";
import type { MvccStore } from "../state/mvcc/index.ts";
import type { WatchHub } from "../state/mvcc/watch/index.ts";
import type { V2Store } from "../state/v2/index.ts";
import { type PeerReport, type ReportSection, requestSection, type SectionResult } from "./cluster/peer-report.ts";
import { createLeaderHint, type LeaderHint } from "./election/leader-hint.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { Lifetime } from "./lifetime.ts";
import type { LocalState } from "./local-state.ts";
import type { MemberCore } from "./member-core.ts";
import type { MemberEvents } from "./member-events.ts";
import type { LocalPorts, MemberOptions } from "./member-options.ts";
import type { LeaderView, OpenedLog } from "./replicated-log.ts";
import type { ClusterOperations, Replication } from "./replication.ts";
import type { Admission } from "./requests/admission.ts";
import type { ApplyMonitor } from "./requests/apply-monitor.ts";
import type { CommitMonitor } from "./requests/commit-monitor.ts";
import type { IsAwaited, RequestDone } from "./requests/proposer.ts";
import type { ReadDone } from "./requests/read-queue.ts";
import type { ProposeOptions, RequestPath, SettingChange } from "./requests/request-path.ts";
import type { StateReader } from "./snapshot/state-reader.ts";
import type { SpaceManager } from "./space/space-manager.ts";
import type { MemberState } from "./start/member-state.ts";

/** The components from which a `Member` is assembled. */
export interface MemberParts {
  readonly core: MemberCore;
  readonly replication: Replication;
  readonly lifecycle: Lifecycle;
  readonly space: SpaceManager;
  readonly report: PeerReport;
  readonly applyMonitor: ApplyMonitor;
  readonly commitMonitor: CommitMonitor;
}

/**
 * A cluster member. Methods without a comment delegate to the method of the same name in `RequestPath` or `Lifecycle`.
 */
export class Member implements MemberCore {
  readonly local: LocalState;
  readonly log: OpenedLog;
  readonly leader: LeaderView;
  readonly requests: RequestPath;
  /** The operations that involve other members. */
  readonly cluster: ClusterOperations;
  /** Manages the quota warning and the automatic maintenance of the store. */
  readonly space: SpaceManager;
  /** The report that this member serves to its peers. Features add their sections to it. */
  readonly report: PeerReport;
  readonly applyMonitor: ApplyMonitor;
  readonly commitMonitor: CommitMonitor;

  // Short names for fields of the parts.
  readonly ports: LocalPorts;
  readonly options: MemberOptions;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly events: MemberEvents;
  readonly lifetime: Lifetime;
  readonly state: MemberState;
  readonly stateReader: StateReader;
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly alarms: Alarms;
  readonly membership: Membership;
  readonly watchHub: WatchHub;
  readonly v2: V2Store;
  readonly auth: Auth;
  readonly admission: Admission;
  readonly network: OpenedLog["network"];

  readonly #replication: Replication;
  readonly #lifecycle: Lifecycle;
  readonly #leaderHint: LeaderHint;

  constructor(parts: MemberParts) {
    const { local, log, leader, requests } = parts.core;
    const { state } = local;

    this.local = local;
    this.log = log;
    this.leader = leader;
    this.requests = requests;
    this.cluster = parts.replication.cluster;
    this.space = parts.space;
    this.report = parts.report;
    this.applyMonitor = parts.applyMonitor;
    this.commitMonitor = parts.commitMonitor;

    this.ports = local.ports;
    this.options = local.options;
    this.memberId = local.memberId;
    this.clusterId = local.clusterId;
    this.events = local.events;
    this.lifetime = local.lifetime;
    this.state = state;
    this.stateReader = local.stateReader;
    this.store = state.store;
    this.lessor = state.lessor;
    this.alarms = state.alarms;
    this.membership = state.membership;
    this.watchHub = state.watchHub;
    this.v2 = state.v2;
    this.auth = state.auth;
    this.admission = requests.admission;
    this.network = log.network;

    this.#replication = parts.replication;
    this.#lifecycle = parts.lifecycle;
    this.#leaderHint = createLeaderHint(local.options.version);
  }

  /** The leader's member ID, or 0n if there is no leader. */
  get leaderId(): bigint {
    return this.leader.id;
  }

  get isLeader(): boolean {
    return this.leader.isSelf;
  }

  get isLearner(): boolean {
    return this.membership.member(this.memberId)?.isLearner ?? false;
  }

  /** The current Raft term of this member. */
  get term(): number {
    return this.leader.term;
  }

  /** Index of the last applied entry. */
  get appliedIndex(): number {
    return this.requests.appliedIndex;
  }

  /** Whether this member can serve requests: it has a leader, has not failed and is not shutting down. */
  get serving(): boolean {
    return !this.lifetime.isOver && this.leaderId !== 0n;
  }

  /** The fatal error that stopped the member, if any. */
  get failure(): Error | undefined {
    return this.lifetime.failure;
  }

  /** Whether a shutdown of the member has started. */
  get stopping(): boolean {
    return this.lifetime.isStopping;
  }

  /** Whether the cluster rejects client writes because its data comes from another source, as on a replica. */
  get isReadOnly(): boolean {
    return this.local.services.isReadOnly;
  }

  /** The reason why this member refuses writes now; undefined if it accepts them. */
  get writePause(): string | undefined {
    return this.local.services.writePause;
  }

  /** The key prefixes of the extension records that are included in snapshot files. */
  get snapshotPrefixes(): readonly string[] {
    return snapshotPrefixesOf(this.ports.extensions);
  }

  /** The total and in-use size of the backend. */
  get sizes(): { sizeBytes: number; sizeInUseBytes: number } {
    const { sizeBytes, sizeInUseBytes } = this.state.backend;
    return { sizeBytes, sizeInUseBytes };
  }

  /** Returns a response header for a store revision. Pass 0 to omit the revision. */
  header(revision: number): ResponseHeader {
    const leaderId = this.#leaderHint(this.leaderId);
    return { clusterId: this.clusterId, memberId: this.memberId, revision, raftTerm: this.term, leaderId };
  }

  /** Returns a response header with the store's current revision. */
  currentHeader(): ResponseHeader {
    return this.header(this.store.currentRevision);
  }

  /** Returns the leader, the term and the log indexes, for the Status RPC and metrics. */
  raftStatus(): BasicStatus {
    return this.#replication.status();
  }

  /** Returns a random lease ID that is not in use. */
  chooseLeaseId(): bigint {
    return chooseLeaseId(this.ports.random, (id) => this.lessor.exists(id));
  }

  /** Requests one section of another member's report. Never rejects. */
  reportOf<Value>(memberId: bigint, section: ReportSection<Value>): Promise<SectionResult<Value>> {
    const send = (request: PeerRequest) => {
      const route = this.cluster.relay ?? this.network;
      assert(route.request !== undefined, "a member reaches its peers through a relay or the peer network");
      return route.request(memberId, request);
    };

    return requestSection(section, { clusterId: this.clusterId, memberId, send });
  }

  /** Defragments the store, and resolves when the new file has replaced the old one. */
  defragment(): Promise<void> {
    return this.space.defragment();
  }

  propose<Field extends RequestField>(
    field: Field,
    raw: Uint8Array,
    done: RequestDone<Field>,
    options?: ProposeOptions,
  ): void {
    this.requests.propose(field, raw, done, options);
  }

  proposeWhileLeading(field: RequestField, raw: Uint8Array, done?: (error: Error | undefined) => void): void {
    this.requests.proposeWhileLeading(field, raw, done);
  }

  proposeSetting<Value>(
    setting: Setting<Value>,
    change: SettingChange<Value>,
    done: (error: Error | undefined) => void,
  ): void {
    this.requests.proposeSetting(setting, change, done);
  }

  proposeV2(request: Request, done: RequestDone<"v2">, isAwaited?: IsAwaited): void {
    this.requests.proposeV2(request, done, isAwaited);
  }

  refusalOfExtension(kind: string): EtcdError | undefined {
    return this.requests.refusalOfExtension(kind);
  }

  admits(costBytes: number): boolean {
    return this.requests.admits(costBytes);
  }

  linearizableRead(done: ReadDone): void {
    this.requests.linearizableRead(done);
  }

  confirmQuorum(done: ReadDone): void {
    this.requests.confirmQuorum(done);
  }

  run(): void {
    this.#lifecycle.run();
  }

  /** Publishes this member's name and client URLs, and resolves once the member can serve (`Lifecycle.publish`). */
  published(clientUrls = this.options.advertiseClientUrls): Promise<void> {
    return this.#lifecycle.publish(clientUrls);
  }

  /**
   * Hands over leadership, if any, and the services' work. Call it before disconnecting clients, so that they find a
   * leader elsewhere.
   */
  handOver(): Promise<void> {
    return this.#lifecycle.handOver();
  }

  stop(): Promise<void> {
    return this.#lifecycle.stop();
  }

  fail(error: Error): void {
    this.#lifecycle.fail(error);
  }
}
