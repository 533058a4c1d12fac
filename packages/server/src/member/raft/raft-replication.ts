/**
 * Creates and wires the components of a member that exist only under Raft: the core, elections, snapshots and peers.
 */

import { AlarmType } from "@etcd-ts/proto";
import type { PeerNetwork } from "../../ports/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { CommittedCursor, readCommittedEntries } from "../../storage/wal/index.ts";
import type { MemberClusterParts } from "../cluster/member-cluster.ts";
import { MemberCluster } from "../cluster/member-cluster.ts";
import { publishSelf } from "../cluster/publish.ts";
import { CurrentLeader } from "../election/current-leader.ts";
import { HeartbeatMonitor } from "../election/heartbeat-monitor.ts";
import { StallGuard } from "../election/stall-guard.ts";
import { PeerHashes } from "../integrity/peer-hashes.ts";
import type { LocalState } from "../local-state.ts";
import type { MemberCore } from "../member-core.ts";
import { electionTicks } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { memoryBudgets } from "../memory-budgets.ts";
import type { CreateReplication, Replication } from "../replication.ts";
import { SnapshotExchange } from "../snapshot/snapshot-exchange.ts";
import type { SnapshotInbox } from "../snapshot/snapshot-inbox.ts";
import { Snapshotter } from "../snapshot/snapshotter.ts";
import { bootstrapPeers } from "../start/bootstrap-peers.ts";
import type { MemberStorage } from "../start/open-storage.ts";
import { raftConfigOf } from "../start/raft-config.ts";
import { LaggingFollowers, type LaggingFollowersParts } from "./lagging-followers.ts";
import { estimateQuotaRoom, type LeaderSpace } from "./log-or-snapshot.ts";
import { LogTrimmer } from "./log-trimmer.ts";
import { RaftReplica } from "./raft-replica.ts";
import { WalFeed } from "./wal-feed.ts";
import { WalRetention } from "./wal-retention.ts";

/** Number of election timeouts for which a member applies entries ahead of a WAL write that hangs. */
const unsyncedElectionsMax = 3;

/** The opened WAL, the peer network, and the members to start with. */
export interface RaftResources {
  readonly storage: MemberStorage;
  readonly network: PeerNetwork;
  readonly inbox: SnapshotInbox;
  /** The initial members of a cluster whose log is still empty. */
  readonly bootstrapMembers: readonly ReadonlyMember[];
  /** The peers to connect to. */
  readonly known: readonly ReadonlyMember[];
}

/** The Raft core and the components that monitor leadership. */
interface RaftNode {
  readonly raft: RaftReplica;
  readonly stalls: StallGuard;
  readonly heartbeats: HeartbeatMonitor;
}

/** The components that exist only under Raft. */
interface RaftParts extends RaftResources, RaftNode {
  readonly snapshotter: Snapshotter;
  readonly trimmer: LogTrimmer;
  readonly lagging: LaggingFollowers;
  readonly retention: WalRetention;
}

/** Returns the Raft-based replication layer of a member. */
export function raftReplication(resources: RaftResources): CreateReplication {
  return (local, { onRemoved }) => {
    let snapshots: SnapshotExchange | undefined;
    const lagging: LaggingFollowers = createLaggingFollowers(local, resources, {
      progress: () => node.raft.status().progress,
      resume: (id) => node.raft.resumeAppends(id),
      isReceivingSnapshot: (id) => snapshots?.isSendingTo(id) === true,
      leaderFacts: (id) => ({
        compactIndex: local.options.catchesUpFromWal === true ? undefined : snapshotter.compactIndex,
        storeBytes: local.state.backend.sizeInUseBytes,
        quotaRoomBytes: estimateQuotaRoom(spaceOf(local), { isGo: resources.network.releaseOf(id)?.isOurs !== true }),
      }),
    });

    const hasBacklog = (): boolean => local.commitScheduler.overloaded || trimmer.isOverdue;
    const node = createNode(local, resources, { earlierLog: lagging, hasBacklog });
    // Raft snapshots, hashes and backups read the committed store, so this barrier covers them too.
    local.state.backend.setCommitBarrier(() => node.raft.whenAppliedDurable());

    const retention = new WalRetention({
      wal: resources.storage.wal,
      log: local.ports.log,
      followers: () => lagging.connected.values(),
      freeBytes: () => local.ports.disk.freeBytes(memberPaths(local.options).wal),
      storeBytes: () => local.state.backend.sizeInUseBytes,
      snapshotIndex: resources.storage.raftLog.firstIndex() - 1,
    });
    const snapshotter = createSnapshotter(local, resources, retention);
    const trimmer = new LogTrimmer({ raftLog: resources.storage.raftLog, isSnapshotting: () => snapshotter.isRunning });

    return {
      replicatedLog: node.raft,
      network: resources.network,
      applyConfChange: (change) => {
        const confState = node.raft.applyConfChange(change);
        followWitness(local, node.raft);
        return confState;
      },
      onApplied: (index, confState) => {
        snapshotter.countBytes(trimmer.applied(index));
        snapshotter.applied(index, confState);
        trimmer.trim();
      },
      readEarlier: async (wanted) => {
        await node.raft.whenAppliedDurable();
        await readCommittedEntries(local.ports.disk, memberPaths(local.options).wal, wanted);
      },
      connect: (core) => {
        const parts = { ...resources, ...node, snapshotter, trimmer, lagging, retention };
        const { raftLog } = resources.storage;
        core.requests.applier.startAt(raftLog.firstIndex() - 1, raftLog.initialState().confState);
        snapshots = createSnapshotExchange(core, parts);
        return connect(core, { ...parts, snapshots, onRemoved });
      },
    };
  };
}

function connect(
  core: MemberCore,
  parts: RaftParts & Pick<MemberClusterParts, "snapshots" | "onRemoved">,
): Replication {
  const { storage, network, raft, snapshots } = parts;
  const { ports, options, events, memberId } = core.local;
  const { membership } = core.state;
  const cluster = new MemberCluster({ ...parts, core, raftLog: storage.raftLog, wal: storage.wal });
  // Notify the pending reads of a new leader, because the previous leader will not confirm them.
  events.leaderElected.subscribe(() => core.requests.reads.leaderChanged());
  events.leaderChanged.subscribe(() => cluster.leaderChanged());
  events.termChanged.subscribe(() => cluster.leaderChanged());
  events.leaderStalled.subscribe((index) => void cluster.leadership.transferToSuccessor(index));
  events.snapshotNeeded.subscribe((message) => snapshots.send(message));
  events.backendCommitted.subscribe(() => snapshots.storeCommitted());
  events.emptyEntryApplied.subscribe(() => cluster.proposeLostChanges());
  events.membersChanged.subscribe((before) => cluster.follow(before));
  return {
    cluster,
    peerHashes: new PeerHashes({ memberId, membership, network, log: ports.log }),
    installSnapshot: (snapshot, hardState) => snapshots.install(snapshot, hardState),
    spareLog: options.maxWals > 0 ? parts.retention.spare : undefined,
    status: () => raft.basicStatus(),
    start: () => {
      followWitness(core.local, raft);
      cluster.start(parts.known);
      raft.start(bootstrapPeers(parts.bootstrapMembers, options));
      const { voters } = raft.status().confState;
      if (voters.length === 1 && voters[0] === memberId) raft.campaign();
    },
    publish: async (clientUrls) => {
      await cluster.checkBootstrapData();
      await publishSelf(core, { clock: ports.clock, clientUrls, cluster });
    },
    tick: () => {
      parts.stalls.tick();
      cluster.witness.tick();
      parts.lagging.tick();
      parts.retention.tick();
      parts.trimmer.trim();
    },
    stop: async () => {
      cluster.stop();
      await parts.snapshotter.stop();
      raft.stop();
      await network.close();
      await snapshots.awaitInstall();
    },
    close: () => storage.wal.close(),
  };
}

/** Sets the Raft core's witness epoch from the applied membership, or to 0 if there is no witness. */
function followWitness({ state }: LocalState, raft: RaftReplica): void {
  raft.setWitness(state.membership.witness?.epoch ?? 0);
}

function spaceOf({ backendQuota, state }: LocalState): LeaderSpace {
  return {
    quotaBytes: backendQuota.quotaBytes,
    usedBytes: backendQuota.usage.bytes,
    fileBytes: state.backend.sizeBytes,
    bolt: state.store.sizes.inBolt,
  };
}

function createLaggingFollowers(
  { ports, options, events }: LocalState,
  { storage, network }: RaftResources,
  leader: Pick<LaggingFollowersParts, "progress" | "resume" | "isReceivingSnapshot" | "leaderFacts">,
): LaggingFollowers {
  return new LaggingFollowers({
    ...leader,
    clock: ports.clock,
    log: ports.log,
    raftLog: storage.raftLog,
    openFeed: () => new WalFeed(new CommittedCursor(ports.disk, memberPaths(options).wal), () => storage.wal.flush()),
    isConnected: (id) => network.activeSinceMs(id) !== undefined,
    onFatal: events.failed.emit,
  });
}

function createNode(
  local: LocalState,
  { storage, network }: RaftResources,
  { earlierLog, hasBacklog }: { readonly earlierLog: LaggingFollowers; hasBacklog(): boolean },
): RaftNode {
  const { ports, options, state, counters, events } = local;
  const { clock, log } = ports;
  const { raftLog, wal, identity } = storage;
  const { memberId } = identity;
  const { term } = raftLog.initialState().hardState;
  const leader = new CurrentLeader(local, term);
  const stalls: StallGuard = new StallGuard({
    clock,
    log,
    electionMs: options.electionMs,
    isLeader: () => leader.isSelf,
    hasSuccessor: () => state.membership.voters.length > 1,
    keyCount: () => state.store.keyCount,
    appendProbe: () => raft.appendProbe(),
    isStoredByVoter: (index) =>
      [...raft.status().progress.values()].some((one) => !one.isLearner && one.match >= index),
    transferToSuccessor: events.leaderStalled.emit,
  });
  const { heartbeatMs } = options;
  const heartbeats = new HeartbeatMonitor({ clock, log, heartbeatMs, failures: counters.heartbeatSendFailures });
  const raft = new RaftReplica(
    {
      memberId,
      session: local.session,
      idHistory: local.idHistory,
      raftLog,
      wal,
      unsyncedLimits: {
        bytesMax: memoryBudgets(ports.memory?.limitBytes).unsyncedBytes,
        ticksMax: unsyncedElectionsMax * electionTicks(options),
      },
      network,
      heartbeats,
      clock,
      leader,
      stalls,
      hasBacklog,
      onLate: (index) => state.auth.tokens.markLate(index),
      sendSnapshot: events.snapshotNeeded.emit,
      onFatal: events.failed.emit,
    },
    { ...raftConfigOf({ ports, options, storage }), earlierLog },
  );
  return { stalls, heartbeats, raft };
}

/** Creates the component for local snapshots. */
function createSnapshotter(local: LocalState, { storage }: RaftResources, retention: WalRetention): Snapshotter {
  const { ports, options, state, counters, events } = local;
  const { raftLog, wal, snapshots: files } = storage;
  return new Snapshotter(
    {
      raftLog,
      wal: { saveSnapshot: (snapshot) => wal.saveSnapshot(snapshot), release: (index) => retention.release(index) },
      files,
      clock: ports.clock,
      log: ports.log,
      onFatal: events.failed.emit,
      reader: local.stateReader,
      durationSeconds: counters.snapshotSaveSeconds,
      replayBytesMax: memoryBudgets(ports.memory?.limitBytes).replayBytes,
      storeIndex: () => state.store.appliedIndex,
      isStoreFull: () => state.alarms.isActive(AlarmType.NOSPACE),
    },
    options,
  );
}

/** Creates the component that sends snapshots to peers and installs those from the leader. */
function createSnapshotExchange(
  core: MemberCore,
  { storage, network, inbox, raft, snapshotter, lagging }: RaftParts,
): SnapshotExchange {
  const { state, counters, events, commitScheduler } = core.local;
  const { applier, reads } = core.requests;
  const { clock, log } = core.local.ports;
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
    onSending: ({ to, snapshot }) => lagging.snapshotBegan(to, snapshot?.metadata.index ?? state.store.appliedIndex),
    onNotSent: (to) => raft.reportSnapshot(to, false),
    onInstalled: ({ metadata: { index, confState } }, before) => {
      applier.startAt(index, confState);
      followWitness(core.local, raft);
      core.local.backendQuota.usage.reload();
      snapshotter.installed(index, confState);
      events.membersChanged.emit(before);
      reads.release(index);
    },
  });
}
