/**
 * Creates the components of a member and wires them together: the replicated log, backend commits and snapshots, the request path,
 * and peer communication.
 *
 * A component calls earlier components directly, and notifies later ones through `MemberEvents`. `subscribe` lists what each event
 * does, and `consumerOf` where the output of the log goes. Nothing runs before `Member.run`.
 */
import { CompactionRequest } from "@etcd-ts/proto";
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
import { MemberEvents } from "./member-events.ts";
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
import { RaftReplica } from "./raft/raft-replica.ts";
import type { LogConsumer } from "./replicated-log.ts";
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
    events: new MemberEvents(),
  };
  const core = createCore(basic);
  const disk = createDisk(basic, () => snapshots.isSending);
  const requests = createRequests({ ...basic, ...core, ...disk });
  const snapshots: SnapshotExchange = createSnapshotExchange({ ...basic, ...core, ...disk, ...requests });
  const inner: InnerParts = { ...basic, ...core, ...disk, ...requests, snapshots };
  const member: Member = new Member(inner, () => outer);
  const outer: OuterParts = createOuter(member, inner);
  core.replicatedLog.attach(consumerOf(inner));
  subscribe(member, inner, outer);
  declareGauges(ports.metrics, member);
  state.backend.onCorruption?.(basic.events.failed.emit);
  return member;
}

/** Routes the output of the replicated log to the components that handle it. */
function consumerOf({ applier, reads, snapshots, proposer }: InnerParts): LogConsumer {
  return {
    appliedIndex: () => applier.appliedIndex,
    apply: (entries) => applier.apply(entries),
    confirmReads: (states) => {
      reads.confirm(states);
      reads.release(applier.appliedIndex);
    },
    installSnapshot: (snapshot, hardState) => snapshots.install(snapshot, hardState),
    hasPendingProposals: () => proposer.pending.count > 0,
  };
}

/** Subscribes the components to the member's events. */
function subscribe(member: Member, inner: InnerParts, { cluster, leaderTasks }: OuterParts): void {
  const { events, leader, proposer, reads, snapshots } = inner;
  events.leaderElected.subscribe(() => {
    cluster.leaders.elected();
    reads.leaderChanged();
  });
  events.leaderChanged.subscribe(() => {
    cluster.leaderChanged();
    if (leader.isSelf) leaderTasks.lead();
    else leaderTasks.follow();
    proposer.schedule();
  });
  events.termChanged.subscribe(() => cluster.leaderChanged());
  events.leaderStalled.subscribe(() => void cluster.leadership.giveAway());
  events.snapshotNeeded.subscribe((message) => snapshots.send(message));
  events.backendCommitted.subscribe(() => {
    proposer.schedule();
    snapshots.storeCommitted();
  });
  events.emptyEntryApplied.subscribe(() => cluster.proposeLostChanges());
  events.membersChanged.subscribe((before) => cluster.follow(before));
  events.failed.subscribe((error) => member.fail(error));
}

/**
 * Creates the components that depend on `Member`: peer communication, leader tasks, auto-compaction, corruption checks and the
 * space alarm.
 */
function createOuter(member: Member, inner: InnerParts): OuterParts {
  const { ports, options, state, network, raft, heartbeats, ids, lifetime, snapshots, counters, proposer } = inner;
  const { clock, log } = ports;
  const timeoutMs = requestTimeoutMs(options);
  const cluster = new MemberCluster({
    member,
    ports,
    network,
    raft,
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

/** Creates the replicated log and the components that track and monitor leadership. */
function createCore(basic: BasicParts): CoreParts {
  const { ports, options, storage, state, network, counters, events } = basic;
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
    onElected: events.leaderElected.emit,
    onChanged: events.leaderChanged.emit,
    onTerm: events.termChanged.emit,
  });
  const stalls = new StallGuard({
    clock,
    log,
    electionMs: options.electionMs,
    isLeader: () => leader.isSelf,
    hasSuccessor: () => state.membership.voters.length > 1,
    giveAway: events.leaderStalled.emit,
  });
  const { heartbeatMs } = options;
  const heartbeats = new HeartbeatMonitor({ clock, log, heartbeatMs, failures: counters.heartbeatSendFailures });
  const replica = new RaftReplica(
    {
      memberId,
      raftLog,
      wal,
      network,
      heartbeats,
      clock,
      leader,
      stalls,
      sendSnapshot: events.snapshotNeeded.emit,
      onFatal: events.failed.emit,
    },
    raftConfigOf(basic),
  );
  return { leader: replica.leader, stalls, heartbeats, replicatedLog: replica, raft: replica };
}

/** Creates the components for backend commits and local snapshots. `isSending` tells whether a snapshot is being sent to a peer. */
function createDisk(parts: BasicParts, isSending: () => boolean): DiskParts {
  const { ports, options, storage, state, counters, events } = parts;
  const { clock, log } = ports;
  const { backend, v2 } = state;
  const { raftLog, wal, snapshots: files } = storage;
  const onFatal = events.failed.emit;
  const onCommitted = events.backendCommitted.emit;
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
      isSending,
    },
    options,
  );
  return { commitScheduler, stateReader, snapshotter };
}

/** Creates the component that sends snapshots to peers and installs those from the leader. */
function createSnapshotExchange(parts: Omit<InnerParts, "snapshots">): SnapshotExchange {
  const { state, storage, network, inbox, counters, events, raft, commitScheduler, snapshotter, applier, reads } =
    parts;
  const { clock, log } = parts.ports;
  return new SnapshotExchange({
    state,
    storage,
    network,
    commitScheduler,
    inbox,
    counters,
    clock,
    log,
    confState: () => applier.confState,
    step: (message) => raft.step([message]),
    beforeInstall: () => snapshotter.giveUp(),
    onNotSent: (to) => raft.reportSnapshot(to, false),
    onInstalled: ({ metadata: { index, confState } }, before) => {
      applier.startAt(index, confState);
      parts.usage.reload();
      snapshotter.installed(index, confState);
      events.membersChanged.emit(before);
      reads.release(index);
    },
  });
}

/** Creates the request path: the proposer, the read index rounds and the applier of committed entries. */
function createRequests(parts: BasicParts & CoreParts & DiskParts): RequestParts {
  const { ports, options, storage, state, counters, events, lifetime } = parts;
  const { replicatedLog, raft, leader, commitScheduler, snapshotter } = parts;
  const { clock, log, random } = ports;
  const { machine, store, backend, membership, watchHub } = state;
  const limits = { timeoutMs: requestTimeoutMs(options), countMax: waitingMax };
  const answerTimes = declareAnswerTimes(ports.metrics);
  const proposer = new Proposer(
    { clock, replicatedLog, lifetime, leader, commitScheduler, answerTimes },
    { ...limits, entryBytesMax: options.maxRequestBytes },
  );
  const reads = new ReadRounds({ clock, replicatedLog, lifetime, counters, nonce: random.uint64() }, limits);
  const applier: EntryApplier = new EntryApplier({
    machine,
    store,
    backend,
    membership,
    watchHub,
    raft,
    clock,
    log,
    onFatal: events.failed.emit,
    pending: proposer.pending,
    reads,
    commitScheduler,
    snapshotter,
    warningApplyMs: options.warningApplyMs,
    slowApplies: counters.slowApplies,
    applyTimes: declareApplyTimes(ports.metrics),
    answerTimes,
    onEmptyEntry: events.emptyEntryApplied.emit,
    onMembersChanged: events.membersChanged.emit,
  });
  const { raftLog } = storage;
  applier.startAt(raftLog.firstIndex() - 1, raftLog.initialState().confState);
  return { proposer, reads, applier };
}
