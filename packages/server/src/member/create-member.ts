/**
 * Creates the components of a member and wires them together: the Raft core and its driver, the request path, backend commits and
 * snapshots, and peer communication.
 *
 * Circular dependencies go through `Later`. A callback may use a component that is created after it, because nothing runs before
 * `Member.run`.
 */
import { CompactionRequest } from "@etcd-ts/proto";
import { RawNode } from "@etcd-ts/raft";
import { MemberCluster } from "./cluster/member-cluster.ts";
import { CurrentLeader } from "./election/current-leader.ts";
import { HeartbeatMonitor } from "./election/heartbeat-monitor.ts";
import { StallGuard } from "./election/stall-guard.ts";
import { CorruptionMonitor } from "./integrity/corruption-monitor.ts";
import { PeerHashes } from "./integrity/peer-hashes.ts";
import { AutoCompactor } from "./leader/auto-compactor.ts";
import { LeaderTasks } from "./leader/leader-tasks.ts";
import { Lifetime } from "./lifetime.ts";
import { Member } from "./member.ts";
import { createCounters, declareGauges } from "./member-metrics.ts";
import type { MemberOptions } from "./member-options.ts";
import type {
  BasicParts,
  CoreParts,
  DiskParts,
  InnerParts,
  MemberParts,
  OuterParts,
  RequestParts,
} from "./member-parts.ts";
import { RaftDriver } from "./raft/raft-driver.ts";
import { CommitScheduler, commitSchedule } from "./requests/commit-scheduler.ts";
import { EntryApplier } from "./requests/entry-applier.ts";
import { RequestIds } from "./requests/pending-requests.ts";
import { Proposer } from "./requests/proposer.ts";
import { Quota } from "./requests/quota.ts";
import { QuotaUsage } from "./requests/quota-usage.ts";
import { ReadRounds } from "./requests/read-rounds.ts";
import { declareAnswerTimes, declareApplyTimes } from "./requests/request-times.ts";
import { SpaceAlarm } from "./requests/space-alarm.ts";
import { SnapshotExchange } from "./snapshot/snapshot-exchange.ts";
import { Snapshotter } from "./snapshot/snapshotter.ts";
import { StateReader } from "./snapshot/state-reader.ts";
import { raftConfigOf } from "./start/raft-config.ts";

/** Maximum number of pending proposals, and separately of pending linearizable reads. */
const waitingMax = 100_000;

/** Returns the server-side request timeout: 5 seconds plus two election timeouts. */
export function requestTimeoutMs({ electionMs }: Pick<MemberOptions, "electionMs">): number {
  return 5_000 + 2 * electionMs;
}

/** Forward references to components that are created later, for use in callbacks. */
interface Later {
  readonly inner: InnerParts;
  readonly outer: OuterParts;
  onFatal(error: Error): void;
}

/** Creates a member from its opened storage, state and network. Call `run` to start it. */
export function createMember(given: MemberParts): Member {
  const { ports, options, storage, state } = given;
  const usage = new QuotaUsage(state.backend);
  const basic: BasicParts = {
    ...given,
    usage,
    counters: createCounters(ports.metrics),
    lifetime: new Lifetime(),
    ids: new RequestIds({ memberId: storage.identity.memberId, wallMs: ports.clock.wallMs() }),
    quota: new Quota({ quotaBytes: options.quotaBackendBytes, usedBytes: () => usage.bytes }),
    node: new RawNode(raftConfigOf(given)),
  };
  const later: Later = {
    get inner() {
      return inner;
    },
    get outer() {
      return outer;
    },
    onFatal: (error) => member.fail(error),
  };
  const core = createCore(basic, later);
  const disk = createDisk({ ...basic, ...core }, later);
  const requests = createRequests({ ...basic, ...core, ...disk }, later);
  const inner: InnerParts = { ...basic, ...core, ...disk, ...requests };
  const member: Member = new Member(inner, () => outer);
  const outer: OuterParts = createOuter(member, inner);
  declareGauges(ports.metrics, member);
  state.backend.onCorruption?.(later.onFatal);
  return member;
}

/**
 * Creates the components that depend on `Member`: peer communication, leader tasks, auto-compaction, corruption checks and the
 * space alarm.
 */
function createOuter(member: Member, inner: InnerParts): OuterParts {
  const { ports, options, state, network, node, driver, heartbeats, ids, lifetime, snapshots, counters, proposer } =
    inner;
  const { clock, log } = ports;
  const timeoutMs = requestTimeoutMs(options);
  const cluster = new MemberCluster({
    member,
    ports,
    network,
    node,
    driver,
    heartbeats,
    pending: proposer.pending,
    ids,
    lifetime,
    snapshots,
    counters,
    timeoutMs,
    raftLog: inner.storage.raftLog,
    onRemoved: inner.onRemoved,
  });
  const compacting = {
    clock,
    log,
    currentRevision: () => member.store.currentRevision,
    isLeader: () => member.isLeader,
    compact: (revision: number, done: (error: Error | undefined) => void) =>
      member.propose("compaction", CompactionRequest.encode({ revision, physical: false }), done),
  };
  const { memberId } = member;
  const peers = new PeerHashes({ memberId, membership: state.membership, network, log });
  return {
    cluster,
    leaderTasks: new LeaderTasks(member, { clock, network }),
    spaceAlarm: new SpaceAlarm(member),
    autoCompactor: new AutoCompactor(compacting, options.autoCompaction),
    corruptionMonitor: new CorruptionMonitor({
      clock,
      log,
      member,
      peers,
      timeoutMs,
      corruptCheckMs: options.corruptCheckMs,
      compactHashCheckMs: options.compactHashCheckMs,
    }),
  };
}

/** Creates the Raft driver and the components that track and monitor leadership. */
function createCore(basic: BasicParts, later: Later): CoreParts {
  const { ports, options, storage, state, network, node, counters } = basic;
  const { clock, log } = ports;
  const { raftLog, wal, identity } = storage;
  const { memberId } = identity;
  const { term } = raftLog.initialState().hardState;
  const leader = new CurrentLeader({
    memberId,
    term,
    clock,
    log,
    changes: counters.leaderChanges,
    onElected: () => {
      later.outer.cluster.leaders.elected();
      later.inner.reads.leaderChanged();
    },
    onChanged: () => {
      later.outer.cluster.leaderChanged();
      const { leaderTasks } = later.outer;
      if (leader.isSelf) leaderTasks.lead();
      else leaderTasks.follow();
      later.inner.proposer.schedule();
    },
    onTerm: () => later.outer.cluster.leaderChanged(),
  });
  const stalls = new StallGuard({
    clock,
    log,
    electionMs: options.electionMs,
    isLeader: () => leader.isSelf,
    hasSuccessor: () => state.membership.voters.length > 1,
    giveAway: () => void later.outer.cluster.leadership.giveAway(),
  });
  const { heartbeatMs } = options;
  const heartbeats = new HeartbeatMonitor({ clock, log, heartbeatMs, failures: counters.heartbeatSendFailures });
  const driver = new RaftDriver({
    node,
    memberId,
    raftLog,
    wal,
    network,
    heartbeats,
    clock,
    leader,
    stalls,
    applier: () => later.inner.applier,
    snapshots: () => later.inner.snapshots,
    hasWaitingWriters: () => later.inner.proposer.pending.count > 0,
    onReadStates: (states) => {
      later.inner.reads.confirm(states);
      later.inner.reads.release(later.inner.applier.appliedIndex);
    },
    onFatal: later.onFatal,
  });
  return { leader, stalls, heartbeats, driver };
}

/** Creates the components for backend commits and for taking, sending and installing snapshots. */
function createDisk(parts: BasicParts & CoreParts, later: Later): DiskParts {
  const { ports, options, storage, state, network, inbox, counters, driver } = parts;
  const { onFatal } = later;
  const { clock, log } = ports;
  const { backend, v2 } = state;
  const { raftLog, wal, snapshots: files } = storage;
  const onCommitted = () => {
    later.inner.proposer.schedule();
    later.inner.snapshots.storeCommitted();
  };
  const commitScheduler = new CommitScheduler(
    { backend, clock, durationSeconds: counters.commitSeconds, onCommitted, onFatal },
    commitSchedule,
  );
  const stateReader = new StateReader({
    backend,
    commitScheduler,
    v2,
    clock,
    snapshotSeconds: counters.snapshotSendSeconds,
  });
  const snapshotter = new Snapshotter(
    {
      raftLog,
      wal,
      files,
      clock,
      log,
      onFatal,
      reader: stateReader,
      durationSeconds: counters.snapshotSaveSeconds,
      storeIndex: () => state.store.appliedIndex,
      isSending: () => snapshots.isSending,
    },
    options,
  );
  const snapshots: SnapshotExchange = new SnapshotExchange({
    state,
    storage,
    network,
    commitScheduler,
    inbox,
    counters,
    clock,
    log,
    confState: () => later.inner.applier.confState,
    step: (message) => driver.step([message]),
    beforeInstall: () => snapshotter.giveUp(),
    onNotSent: (to) => void driver.run((core) => core.reportSnapshot(to, false)),
    onInstalled: ({ metadata: { index, confState } }, before) => {
      later.inner.applier.startAt(index, confState);
      parts.usage.reload();
      snapshotter.installed(index, confState);
      later.outer.cluster.follow(before);
      later.inner.reads.release(index);
    },
  });
  return { commitScheduler, stateReader, snapshotter, snapshots };
}

/** Creates the request path: the proposer, the read index rounds and the applier of committed entries. */
function createRequests(parts: BasicParts & CoreParts & DiskParts, later: Later): RequestParts {
  const { ports, options, storage, state, counters, node, driver, lifetime, leader, commitScheduler, snapshotter } =
    parts;
  const { clock, log, random } = ports;
  const { machine, store, backend, membership, watchHub } = state;
  const limits = { timeoutMs: requestTimeoutMs(options), countMax: waitingMax };
  const answerTimes = declareAnswerTimes(ports.metrics);
  const proposer = new Proposer(
    { clock, driver, lifetime, leader, commitScheduler, answerTimes },
    { ...limits, entryBytesMax: options.maxRequestBytes },
  );
  const reads = new ReadRounds({ clock, driver, lifetime, counters, nonce: random.uint64() }, limits);
  const applier: EntryApplier = new EntryApplier({
    machine,
    store,
    backend,
    membership,
    watchHub,
    node,
    clock,
    log,
    onFatal: later.onFatal,
    pending: proposer.pending,
    reads,
    commitScheduler,
    snapshotter,
    warningApplyMs: options.warningApplyMs,
    slowApplies: counters.slowApplies,
    applyTimes: declareApplyTimes(ports.metrics),
    answerTimes,
    onEmptyEntry: () => later.outer.cluster.proposeLostChanges(),
    onMembersChanged: (before) => later.outer.cluster.follow(before),
  });
  const { raftLog } = storage;
  applier.startAt(raftLog.firstIndex() - 1, raftLog.initialState().confState);
  return { proposer, reads, applier };
}
