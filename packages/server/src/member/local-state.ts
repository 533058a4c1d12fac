/**
 * The part of a member that is created first: everything that needs neither a log nor peers. All other parts are built
 * on it.
 */

import type { DirectoryLock } from "../ports/index.ts";
import { UsageScanner } from "../state/quota/index.ts";
import { Lifetime } from "./lifetime.ts";
import { MemberEvents } from "./member-events.ts";
import { createCounters, type MemberCounters } from "./member-metrics.ts";
import type { LocalPorts, MemberOptions } from "./member-options.ts";
import { memoryBudgets } from "./memory-budgets.ts";
import { RequestIdHistory, requestIdLimits } from "./request-ids/request-id-history.ts";
import { BackendQuota } from "./requests/backend-quota.ts";
import { CommitScheduler, commitSchedule } from "./requests/commit-scheduler.ts";
import type { RequestIds } from "./requests/pending-requests.ts";
import { QuotaUsage } from "./requests/quota-usage.ts";
import { Services } from "./services.ts";
import { StateReader } from "./snapshot/state-reader.ts";
import type { MemberState } from "./start/member-state.ts";
import type { Identity } from "./start/stored-log.ts";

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

/** A member's identity and settings, its copy of the replicated state, and the components that manage that copy. */
export interface LocalState {
  readonly ports: LocalPorts;
  readonly options: MemberOptions;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** A random ID of this process, which distinguishes its peer messages from those before a restart. */
  readonly session: bigint;

  readonly events: MemberEvents;
  readonly lifetime: Lifetime;
  readonly counters: MemberCounters;
  readonly services: Services;

  /** The replicated state, which changes only when entries are applied or a snapshot is installed. */
  readonly state: MemberState;
  readonly commitScheduler: CommitScheduler;
  /** Reads a consistent view of the state at one index while the member keeps applying entries. */
  readonly stateReader: StateReader;
  /** The limit on the size of the whole store. Prefix quotas and rate limits are replicated, in `state.quotas`. */
  readonly backendQuota: BackendQuota;
  /** Measures the space that the keys under each prefix take. */
  readonly prefixUsage: UsageScanner;
  /** The recent requests of the log that carry a client's request ID, and their results. */
  readonly idHistory: RequestIdHistory;
}

/** Creates the local part of a member from its opened state. */
export function createLocalState({ ports, options, identity, state }: MemberStart): LocalState {
  const { clock } = ports;
  const events = new MemberEvents();
  const counters = createCounters(ports.metrics);

  const backendQuota = new BackendQuota(options.quotaBackendBytes, new QuotaUsage(state.backend));
  const prefixUsage = new UsageScanner(state.store, clock);

  const session = ports.random.uint64();
  const budgets = memoryBudgets(ports.memory?.limitBytes);
  const limits = options.requestIdLimits ?? requestIdLimits(budgets.requestIdBytes);
  const seed = Number(BigInt.asIntN(32, session));
  const idHistory = new RequestIdHistory(state.store, { ...limits, seed, clock: ports.clock });

  const stagedBytesMax = Math.min(commitSchedule.stagedBytesMax, budgets.stagedBytes);
  const commitScheduler = new CommitScheduler(
    {
      backend: state.backend,
      clock,
      durationSeconds: counters.commitSeconds,
      onCommitted: events.backendCommitted.emit,
      onFatal: events.failed.emit,
    },
    { ...commitSchedule, stagedBytesMax },
  );
  const stateReader = new StateReader({
    ...state,
    commitScheduler,
    clock,
    snapshotSeconds: counters.snapshotSendSeconds,
  });

  return {
    ports,
    options,
    memberId: identity.memberId,
    clusterId: identity.clusterId,
    session,
    events,
    lifetime: new Lifetime(),
    counters,
    services: new Services(),
    state,
    commitScheduler,
    stateReader,
    backendQuota,
    prefixUsage,
    idHistory,
  };
}
