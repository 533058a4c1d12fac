/**
 * Creates the components of a member and wires them together: backend commits, the request path and the leader's tasks. The log
 * and everything that depends on its kind come from a `CreateReplication` (see `replication.ts`).
 *
 * A component calls earlier components directly, and notifies later ones through `MemberEvents`. `subscribe` lists what each event
 * does, and `consumerOf` where the output of the log goes. Nothing runs before `Member.run`.
 */
import { CompactionRequest } from "@etcd-ts/proto";
import { createBackup } from "../backup/create-backup.ts";
import { createOverload } from "../limits/create-overload.ts";
import { installCheckpoint } from "../replica/install-checkpoint.ts";
import { Replica } from "../replica/replica.ts";
import { CorruptionMonitor } from "./integrity/corruption-monitor.ts";
import { AutoCompactor } from "./leader/auto-compactor.ts";
import { LeaderTasks } from "./leader/leader-tasks.ts";
import { Lifetime } from "./lifetime.ts";
import { Member } from "./member.ts";
import { MemberEvents } from "./member-events.ts";
import { createCounters, declareGauges } from "./member-metrics.ts";
import type { MemberOptions } from "./member-options.ts";
import type { BasicParts, DiskParts, InnerParts, MemberParts, OuterParts, RequestParts } from "./member-parts.ts";
import type { LogConsumer } from "./replicated-log.ts";
import type { LogParts, Replication } from "./replication.ts";
import { CommitScheduler, commitSchedule } from "./requests/commit-scheduler.ts";
import { EntryApplier } from "./requests/entry-applier.ts";
import { Proposer } from "./requests/proposer.ts";
import { Quota } from "./requests/quota.ts";
import { QuotaUsage } from "./requests/quota-usage.ts";
import { ReadRounds } from "./requests/read-rounds.ts";
import { declareAnswerTimes, declareApplyTimes } from "./requests/request-times.ts";
import { SpaceAlarm } from "./requests/space-alarm.ts";
import { StateReader } from "./snapshot/state-reader.ts";
import { SpaceKeeper } from "./space/space-keeper.ts";

/** Maximum number of pending proposals, and separately of pending linearizable reads. */
const waitingMax = 100_000;

/** Returns the server-side request timeout: 5 seconds plus two election timeouts. */
export function requestTimeoutMs({ electionMs }: Pick<MemberOptions, "electionMs">): number {
  return 5_000 + 2 * electionMs;
}

/** Creates a member's log. `connect` is called once the request path exists, and creates the rest of the replication. */
export type CreateReplication = (
  parts: BasicParts & DiskParts,
) => LogParts & { connect(member: Member, inner: InnerParts): Replication };

/** Creates a member from its opened state and its replication. Call `run` to start it. */
export function createMember(given: MemberParts, createReplication: CreateReplication): Member {
  const { ports, options, state } = given;
  const usage = new QuotaUsage(state.backend);
  const basic: BasicParts = {
    ...given,
    usage,
    overload: createOverload(ports, {
      writeCount: () => state.store.currentRevision + state.v2.index,
      isWriteInFlight: (): boolean => inner.proposer.pending.count > 0 || inner.replicatedLog.hasUnapplied === true,
    }),
    counters: createCounters(ports.metrics),
    lifetime: new Lifetime(),
    quota: new Quota({ quotaBytes: options.quotaBackendBytes, usedBytes: () => usage.bytes }),
    events: new MemberEvents(),
  };
  const disk = createDisk(basic);
  const { connect, ...logParts } = createReplication({ ...basic, ...disk });
  const core = { ...basic, ...disk, ...logParts, leader: logParts.replicatedLog.leader };
  const inner: InnerParts = { ...core, ...createRequests(core) };
  const member: Member = new Member(inner, () => outer);
  const outer: OuterParts = createOuter(member, inner, connect(member, inner));
  inner.replicatedLog.attach(consumerOf(inner, outer));
  subscribe(member, inner, outer);
  declareGauges(ports.metrics, member);
  state.backend.onCorruption?.(basic.events.failed.emit);
  return member;
}

/** Routes the output of the replicated log to the components that handle it. */
function consumerOf({ applier, reads, proposer }: InnerParts, { replication }: OuterParts): LogConsumer {
  return {
    appliedIndex: () => applier.appliedIndex,
    apply: (entries) => applier.apply(entries),
    paused: () => applier.paused,
    confirmReads: (states) => {
      reads.confirm(states);
      reads.release(applier.appliedIndex);
    },
    installSnapshot: replication.installSnapshot,
    hasPendingProposals: () => proposer.pending.count > 0,
  };
}

/** Subscribes the components to the member's events. */
function subscribe(member: Member, inner: InnerParts, outer: OuterParts): void {
  const { replication, leaderTasks, replica, backup } = outer;
  const { events, leader, proposer } = inner;
  events.leaderElected.subscribe(() => replication.cluster.leaders.elected());
  events.leaderChanged.subscribe(() => {
    if (leader.isSelf) leaderTasks.lead();
    else leaderTasks.follow();
    replica.leaderChanged();
    proposer.schedule();
  });
  events.entriesApplied.subscribe((entries) => backup?.applied(entries));
  events.backendCommitted.subscribe(() => proposer.schedule());
  events.failed.subscribe((error) => member.fail(error));
}

/** Creates the components that depend on `Member`: leader tasks, auto-compaction, corruption checks and the space alarm. */
function createOuter(member: Member, inner: InnerParts, replication: Replication): OuterParts {
  const { ports, options, network } = inner;
  const { clock, log } = ports;
  const compacting = {
    clock,
    log,
    currentRevision: () => member.store.currentRevision,
    isLeader: () => member.isLeader && !member.replica.isReadOnly,
    compact: (revision: number, done: (error: Error | undefined) => void) =>
      member.proposeWhileLeading("compaction", CompactionRequest.encode({ revision, physical: false }), done),
  };
  const leaderTasks = new LeaderTasks(member, { clock, network });
  const onWritableChanged = () => member.isLeader && leaderTasks.lead();
  return {
    replication,
    leaderTasks,
    replica: new Replica({ ...inner, admission: member.admission, onWritableChanged }),
    spaceAlarm: new SpaceAlarm(member),
    backup: createBackup(member, inner),
    space: new SpaceKeeper(member, inner),
    autoCompactor: new AutoCompactor(compacting, options.autoCompaction),
    corruptionMonitor: new CorruptionMonitor({
      clock,
      log,
      member,
      peers: replication.peerHashes,
      timeoutMs: requestTimeoutMs(options),
      corruptCheckMs: options.corruptCheckMs,
      compactHashCheckMs: options.compactHashCheckMs,
    }),
  };
}

/** Creates the components that commit the backend and read views of it. */
function createDisk(parts: BasicParts): DiskParts {
  const { ports, state, counters, events } = parts;
  const { clock } = ports;
  const { backend, v2 } = state;
  const onFatal = events.failed.emit;
  const stagedBytesMax = Math.min(commitSchedule.stagedBytesMax, parts.overload.memory.budgets.stagedBytes);
  const onCommitted = events.backendCommitted.emit;
  const commitScheduler = new CommitScheduler(
    { backend, clock, durationSeconds: counters.commitSeconds, onCommitted, onFatal },
    { ...commitSchedule, stagedBytesMax },
  );
  const stateReader = new StateReader({
    backend,
    commitScheduler,
    v2,
    clock,
    snapshotSeconds: counters.snapshotSendSeconds,
  });
  return { commitScheduler, stateReader };
}

/** Creates the request path: the proposer, the read index rounds and the applier of committed entries. */
function createRequests(parts: Omit<InnerParts, keyof RequestParts>): RequestParts {
  const { ports, options, state, counters, events, lifetime } = parts;
  const { replicatedLog, leader, commitScheduler } = parts;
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
    raft: { applyConfChange: parts.applyConfChange },
    clock,
    log,
    onFatal: events.failed.emit,
    pending: proposer.pending,
    reads,
    commitScheduler,
    snapshotter: { applied: parts.onApplied },
    warningApplyMs: options.warningApplyMs,
    slowApplies: counters.slowApplies,
    applyTimes: declareApplyTimes(ports.metrics),
    answerTimes,
    // Behind an entry of an earlier term, the previous leader's revocations may still be waiting.
    afterSlice: ({ term }) => (term === leader.term ? reads.releaseUrgent() : undefined),
    resumeBatch: replicatedLog.resumeBatch?.bind(replicatedLog) ?? ((applyRest) => applyRest()),
    abandonsBatch: () => lifetime.isOver && replicatedLog.resumeBatch === undefined,
    beforeEntry: () => (state.replica.record?.isInstallDue === true ? installCheckpoint(parts) : undefined),
    onApplied: events.entriesApplied.emit,
    onEmptyEntry: events.emptyEntryApplied.emit,
    onMembersChanged: events.membersChanged.emit,
  });
  return { proposer, reads, applier };
}
