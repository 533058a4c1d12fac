/** Types for the inputs of `createMember` and the groups of components that it creates. */

import type { Backup } from "../backup/backup.ts";
import type { Overload } from "../limits/create-overload.ts";
import type { DirectoryLock } from "../ports/index.ts";
import type { Replica } from "../replica/replica.ts";
import type { CorruptionMonitor } from "./integrity/corruption-monitor.ts";
import type { AutoCompactor } from "./leader/auto-compactor.ts";
import type { LeaderTasks } from "./leader/leader-tasks.ts";
import type { Lifetime } from "./lifetime.ts";
import type { MemberEvents } from "./member-events.ts";
import type { MemberCounters } from "./member-metrics.ts";
import type { LocalPorts, MemberOptions } from "./member-options.ts";
import type { LeaderView } from "./replicated-log.ts";
import type { LogParts, Replication } from "./replication.ts";
import type { CommitScheduler } from "./requests/commit-scheduler.ts";
import type { EntryApplier } from "./requests/entry-applier.ts";
import type { RequestIds } from "./requests/pending-requests.ts";
import type { Proposer } from "./requests/proposer.ts";
import type { Quota } from "./requests/quota.ts";
import type { QuotaUsage } from "./requests/quota-usage.ts";
import type { ReadRounds } from "./requests/read-rounds.ts";
import type { SpaceAlarm } from "./requests/space-alarm.ts";
import type { StateReader } from "./snapshot/state-reader.ts";
import type { SpaceKeeper } from "./space/space-keeper.ts";
import type { MemberState } from "./start/member-state.ts";
import type { Identity } from "./start/open-storage.ts";

/** The ports, settings and opened state from which a member is created. */
export interface MemberParts {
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

/** Components that are created first and that all others may use. */
export interface BasicParts extends MemberParts {
  readonly counters: MemberCounters;
  readonly lifetime: Lifetime;
  readonly quota: Quota;
  readonly usage: QuotaUsage;
  readonly overload: Overload;
  readonly events: MemberEvents;
}

/** The components that commit the backend and read views of it. */
export interface DiskParts {
  readonly commitScheduler: CommitScheduler;
  readonly stateReader: StateReader;
}

/** The request path: proposals, linearizable reads and the applier. */
export interface RequestParts {
  readonly proposer: Proposer;
  readonly reads: ReadRounds;
  readonly applier: EntryApplier;
}

/** All components that do not depend on `Member`. */
export interface InnerParts extends BasicParts, LogParts, DiskParts, RequestParts {
  readonly leader: LeaderView;
}

/** The components that depend on `Member`. */
export interface OuterParts {
  readonly replication: Replication;
  readonly leaderTasks: LeaderTasks;
  readonly autoCompactor: AutoCompactor;
  readonly corruptionMonitor: CorruptionMonitor;
  readonly spaceAlarm: SpaceAlarm;
  readonly backup: Backup | undefined;
  readonly replica: Replica;
  readonly space: SpaceKeeper;
}
