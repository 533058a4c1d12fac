/** Types for the inputs of `createMember` and the groups of components that it creates. */
import type { PeerNetwork } from "../ports/index.ts";
import type { MemberCluster } from "./cluster/member-cluster.ts";
import type { HeartbeatMonitor } from "./election/heartbeat-monitor.ts";
import type { StallGuard } from "./election/stall-guard.ts";
import type { CorruptionMonitor } from "./integrity/corruption-monitor.ts";
import type { AutoCompactor } from "./leader/auto-compactor.ts";
import type { LeaderTasks } from "./leader/leader-tasks.ts";
import type { Lifetime } from "./lifetime.ts";
import type { MemberEvents } from "./member-events.ts";
import type { MemberCounters } from "./member-metrics.ts";
import type { MemberOptions, MemberPorts } from "./member-options.ts";
import type { RaftControl } from "./raft/raft-control.ts";
import type { LeaderView, ReplicatedLog } from "./replicated-log.ts";
import type { CommitScheduler } from "./requests/commit-scheduler.ts";
import type { EntryApplier } from "./requests/entry-applier.ts";
import type { RequestIds } from "./requests/pending-requests.ts";
import type { Proposer } from "./requests/proposer.ts";
import type { Quota } from "./requests/quota.ts";
import type { QuotaUsage } from "./requests/quota-usage.ts";
import type { ReadRounds } from "./requests/read-rounds.ts";
import type { SpaceAlarm } from "./requests/space-alarm.ts";
import type { SnapshotExchange } from "./snapshot/snapshot-exchange.ts";
import type { SnapshotInbox } from "./snapshot/snapshot-inbox.ts";
import type { Snapshotter } from "./snapshot/snapshotter.ts";
import type { StateReader } from "./snapshot/state-reader.ts";
import type { MemberState } from "./start/member-state.ts";
import type { MemberStorage } from "./start/open-storage.ts";

/** The ports, settings and opened state from which a member is created. */
export interface MemberParts {
  readonly ports: MemberPorts;
  readonly options: MemberOptions;
  readonly storage: MemberStorage;
  readonly state: MemberState;
  readonly network: PeerNetwork;
  readonly inbox: SnapshotInbox;
  /** Called once if the member stops serving because its WAL or store failed. */
  onFatal(error: Error): void;
  /** Called once if the member stops serving because it was removed from the cluster. */
  onRemoved(): void;
}

/** Components that are created first and that all others may use. */
export interface BasicParts extends MemberParts {
  readonly counters: MemberCounters;
  readonly lifetime: Lifetime;
  readonly ids: RequestIds;
  readonly quota: Quota;
  readonly usage: QuotaUsage;
  readonly events: MemberEvents;
}

/** The replicated log and the components that track and monitor leadership. */
export interface CoreParts {
  readonly leader: LeaderView;
  readonly stalls: StallGuard;
  readonly heartbeats: HeartbeatMonitor;
  readonly replicatedLog: ReplicatedLog;
  readonly raft: RaftControl;
}

/** The components for backend commits and local snapshots. */
export interface DiskParts {
  readonly commitScheduler: CommitScheduler;
  readonly stateReader: StateReader;
  readonly snapshotter: Snapshotter;
}

/** The request path: proposals, linearizable reads and the applier. */
export interface RequestParts {
  readonly proposer: Proposer;
  readonly reads: ReadRounds;
  readonly applier: EntryApplier;
}

/** All components that do not depend on `Member`. */
export interface InnerParts extends BasicParts, CoreParts, DiskParts, RequestParts {
  readonly snapshots: SnapshotExchange;
}

/** The components that depend on `Member`. */
export interface OuterParts {
  readonly cluster: MemberCluster;
  readonly leaderTasks: LeaderTasks;
  readonly autoCompactor: AutoCompactor;
  readonly corruptionMonitor: CorruptionMonitor;
  readonly spaceAlarm: SpaceAlarm;
}
