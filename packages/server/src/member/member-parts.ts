/** Lists what a member is made from, and the parts that `createMember` makes of it. */
import type { RawNode } from "@etcd-ts/raft";
import type { PeerNetwork } from "../ports/index.ts";
import type { MemberCluster } from "./cluster/member-cluster.ts";
import type { CurrentLeader } from "./election/current-leader.ts";
import type { HeartbeatMonitor } from "./election/heartbeat-monitor.ts";
import type { StallGuard } from "./election/stall-guard.ts";
import type { CorruptionMonitor } from "./integrity/corruption-monitor.ts";
import type { AutoCompactor } from "./leader/auto-compactor.ts";
import type { LeaderTasks } from "./leader/leader-tasks.ts";
import type { Lifetime } from "./lifetime.ts";
import type { MemberCounters } from "./member-metrics.ts";
import type { MemberOptions, MemberPorts } from "./member-options.ts";
import type { CommitScheduler } from "./requests/commit-scheduler.ts";
import type { EntryApplier } from "./requests/entry-applier.ts";
import type { RequestIds } from "./requests/pending-requests.ts";
import type { Proposer } from "./requests/proposer.ts";
import type { Quota } from "./requests/quota.ts";
import type { QuotaUsage } from "./requests/quota-usage.ts";
import type { RaftDriver } from "./requests/raft-driver.ts";
import type { ReadRounds } from "./requests/read-rounds.ts";
import type { SpaceAlarm } from "./requests/space-alarm.ts";
import type { SnapshotExchange } from "./snapshot/snapshot-exchange.ts";
import type { SnapshotInbox } from "./snapshot/snapshot-inbox.ts";
import type { Snapshotter } from "./snapshot/snapshotter.ts";
import type { StateReader } from "./snapshot/state-reader.ts";
import type { MemberState } from "./start/member-state.ts";
import type { MemberStorage } from "./start/open-storage.ts";

/** Ports, settings and opened state that a member is made from. */
export interface MemberParts {
  readonly ports: MemberPorts;
  readonly options: MemberOptions;
  readonly storage: MemberStorage;
  readonly state: MemberState;
  readonly network: PeerNetwork;
  readonly inbox: SnapshotInbox;
  /** The member cannot go on: its log or store failed. Called once. */
  onFatal(error: Error): void;
  /** The member was removed from its cluster and has stopped serving. Called once. */
  onRemoved(): void;
}

/** Parts that are made first, and that every other may use. */
export interface BasicParts extends MemberParts {
  readonly counters: MemberCounters;
  readonly lifetime: Lifetime;
  readonly ids: RequestIds;
  readonly quota: Quota;
  readonly usage: QuotaUsage;
  /** The consensus core; only `driver` may change it. */
  readonly node: RawNode;
}

/** The driver of the consensus core, and those that follow who leads. */
export interface CoreParts {
  readonly leader: CurrentLeader;
  readonly stalls: StallGuard;
  readonly heartbeats: HeartbeatMonitor;
  readonly driver: RaftDriver;
}

/** Parts that bring the state to the disk behind the log, and to other members. */
export interface DiskParts {
  readonly commitScheduler: CommitScheduler;
  readonly stateReader: StateReader;
  readonly snapshotter: Snapshotter;
  readonly snapshots: SnapshotExchange;
}

/** The way of a request, there and back. */
export interface RequestParts {
  readonly proposer: Proposer;
  readonly reads: ReadRounds;
  readonly applier: EntryApplier;
}

/** All parts that know nothing of the member as a whole. */
export interface InnerParts extends BasicParts, CoreParts, DiskParts, RequestParts {}

/** Parts that work with the member as a whole. */
export interface OuterParts {
  readonly cluster: MemberCluster;
  readonly leaderTasks: LeaderTasks;
  readonly autoCompactor: AutoCompactor;
  readonly corruptionMonitor: CorruptionMonitor;
  readonly spaceAlarm: SpaceAlarm;
}
