/**
 * The operations of a member that involve its peers: incoming messages and requests, membership changes, lease
 * forwarding, leadership transfer and the cluster version. The replicated state itself belongs to `LocalState`.
 */

import { compareMinor } from "../../lib/compare-minor.ts";
import { waitMs } from "../../lib/wait.ts";
import type { PeerNetwork, PeerRelease, Timer } from "../../ports/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import type { Wal } from "../../storage/wal/index.ts";
import { EarlyElection } from "../election/early-election.ts";
import { ElectionRetry } from "../election/election-retry.ts";
import { FirstElection } from "../election/first-election.ts";
import type { HeartbeatMonitor } from "../election/heartbeat-monitor.ts";
import { LeaderHistory } from "../election/leader-history.ts";
import { Leadership } from "../election/leadership.ts";
import { checkBootstrapData } from "../integrity/bootstrap-check.ts";
import { PeerHashes } from "../integrity/peer-hashes.ts";
import { VersionMonitor } from "../leader/version-monitor.ts";
import type { MemberCore } from "../member-core.ts";
import { requestTimeoutMs } from "../member-options.ts";
import type { LaggingFollowers } from "../raft/lagging-followers.ts";
import type { RaftControl } from "../raft/raft-control.ts";
import { WitnessLink } from "../raft/witness-link.ts";
import { catchUp } from "../requests/catch-up.ts";
import { commitNoOp } from "../requests/no-op.ts";
import type { ReadDone } from "../requests/read-queue.ts";
import type { SnapshotExchange } from "../snapshot/snapshot-exchange.ts";
import { ChangeProposals } from "./change-proposals.ts";
import { confirmLeadership } from "./confirm-leadership.ts";
import { Departures, type DeparturesParts, departureMs } from "./departures.ts";
import { Downgrades } from "./downgrades.ts";
import { ExtensionFence } from "./extension-fence.ts";
import { Isolation, type IsolationParts } from "./isolation.ts";
import { LeaseCalls } from "./lease-calls.ts";
import { logMembershipChanges } from "./log-membership-changes.ts";
import { MemberPeers, type MessageFilter } from "./member-peers.ts";
import { MembershipChanges } from "./membership-changes.ts";
import { proposeVersion } from "./publish.ts";

const versionPollMs = 5;

/** Dependencies of `MemberCluster`: the member, the peer network, and Raft. */
export interface MemberClusterParts {
  readonly core: MemberCore;
  readonly network: PeerNetwork;
  readonly raftLog: IsolationParts["raftLog"] & DeparturesParts["raftLog"];
  readonly wal: Wal;
  readonly raft: RaftControl;
  readonly heartbeats: HeartbeatMonitor;
  readonly snapshots: SnapshotExchange;
  readonly lagging: Pick<LaggingFollowers, "connected">;
  /** Called when this member has been removed from the cluster. */
  onRemoved(): void;
}

/** The connection state of a peer, as observed from its traffic. */
export interface PeerConnection {
  readonly isConnected: boolean;
  readonly release: PeerRelease | undefined;
  /** The round-trip time; undefined until it has been measured. */
  readonly roundTripMs: number | undefined;
}

/** Communicates with peers, and runs the client operations that involve more than one member. */
export class MemberCluster {
  readonly changes: MembershipChanges;
  readonly leases: LeaseCalls;
  readonly downgrades: Downgrades;
  readonly leadership: Leadership;
  /** Tracks leader changes and chooses the error for timed-out requests. */
  readonly leaders: LeaderHistory;
  readonly isolation: Isolation;
  readonly witness: WitnessLink;
  readonly network: PeerNetwork;
  readonly #parts: MemberClusterParts;
  readonly #changeProposals: ChangeProposals;
  readonly #peers: MemberPeers;
  readonly #departures: Departures;
  readonly #versions: VersionMonitor;
  readonly #firstElection: FirstElection;
  readonly #earlyElection: EarlyElection;
  readonly #electionRetry: ElectionRetry;
  /** The cluster members that were known when this member started. */
  #known: readonly ReadonlyMember[] = [];
  #removal: Timer | undefined;

  constructor(parts: MemberClusterParts) {
    this.#parts = parts;
    this.network = parts.network;
    const { core, raft } = parts;
    const { local, state, leader, requests } = core;
    const { options } = local;
    const shared = sharedInputsOf(parts);

    this.isolation = new Isolation({ ...shared, appliedIndex: () => requests.appliedIndex });
    this.#changeProposals = new ChangeProposals(core, raft);

    this.changes = new MembershipChanges({
      ...shared,
      maxLearners: options.maxLearners,
      keepsLastVoter: options.allowsNoVoter !== true,
      strict: options.strictReconfigCheck,
      releaseLeadership: (id) => this.leadership.release(id),
      configure: (change) => this.#changeProposals.configure(change),
    });

    this.witness = new WitnessLink({ ...shared, raft, configure: (change) => this.#changeProposals.configure(change) });
    this.leases = new LeaseCalls({
      ...shared,
      lessor: state.lessor,
      store: state.store,
      confirmLeadership: () => confirmLeadership(core),
      confirmQuorum: () => confirmLeadership(core, "confirmQuorum"),
      proposeCheckpoint: (request, done) => requests.proposeWhileLeading("leaseCheckpoint", request, done),
    });

    this.downgrades = new Downgrades(core);
    this.leadership = new Leadership({
      ...shared,
      transfer: (target) => raft.transferLeader(target),
      rankOf: (id) => local.services.rankSuccessor(id),
    });

    this.leaders = new LeaderHistory({ ...shared, unknownDeadlines: options.unknownDeadlines });
    this.#versions = new VersionMonitor({
      ...shared,
      version: options.version,
      downgradeCheckMs: options.downgradeCheckMs,
      propose: (version) => proposeVersion(requests, version),
      endDowngrade: () => this.downgrades.cancel().then(() => {}),
    });

    this.#earlyElection = new EarlyElection({ ...shared, forgetLeader: () => raft.forgetLeader() });

    this.#electionRetry = new ElectionRetry({ ...shared, mayStand: () => isVoter(core) });
    this.#firstElection = new FirstElection({
      ...shared,
      term: () => leader.term,
      tick: () => raft.advanceTick(),
    });

    this.#departures = new Departures(shared, local.events);
    this.#peers = new MemberPeers({
      ...shared,
      departures: this.#departures,
      store: state.store,
      v2: state.v2,
      version: options.version,
      leases: this.leases,
      changes: this.changes,
      earlyElection: this.#earlyElection,
      witness: this.witness,
      fence: new ExtensionFence({ ...shared, leader, extensions: state.extensions }),
      onRemoved: () => this.#removed("peers report that this member has been permanently removed from the cluster"),
    });
  }

  /** Connects to the known members, and starts the version monitor and the first election. */
  start(known: readonly ReadonlyMember[]): void {
    this.#known = known;
    this.#peers.start(known);
    this.#versions.look();
    this.#firstElection.start();
    if (this.#parts.core.local.options.forceNewCluster !== true) this.#leaveIfRemoved();
  }

  /**
   * Cancels the election, version and removal timers, and stops the witness link. Messages still arrive until the
   * network is closed.
   */
  stop(): void {
    this.#firstElection.stop();
    this.#earlyElection.stop();
    this.#electionRetry.stop();
    this.#versions.stop();
    this.witness.stop();
    this.#departures.stop();
    this.#removal?.cancel();
  }

  /**
   * Sets the handler that is offered each request on the peer port, except a snapshot request, before the built-in
   * handlers.
   */
  serve(handler: MemberPeers["handler"]): void {
    this.#peers.handler = handler;
  }

  /** Sets the filter that each Raft message from a peer must pass before it reaches the Raft core. */
  filterMessages(filter: MessageFilter): void {
    this.#peers.filter = filter;
  }

  /** Returns the median latency of this member's last WAL fsyncs; undefined until there are enough samples. */
  fsyncMs(): number | undefined {
    return this.#parts.wal.recentSyncs.medianMs;
  }

  /** Returns whether a WAL write is in progress. */
  isWritingLog(): boolean {
    return this.#parts.wal.isBusy;
  }

  /** Resets heartbeat monitoring and checks the cluster version. Call it when this member becomes the leader. */
  lead(): void {
    this.#parts.heartbeats.reset();
    this.#versions.look();
  }

  /** Restarts the election retry delay. Call it when the leader, this member's role or the term changes. */
  leaderChanged(): void {
    this.#electionRetry.changed();
    this.#peers.followUp.leaderChanged();
  }

  /** Logs a membership change and updates the peer connections. `before` is the previous member list. */
  follow(before: readonly ReadonlyMember[]): void {
    const { core } = this.#parts;
    const { clusterId, memberId } = core.local;
    const { membership } = core.state;
    logMembershipChanges({ log: core.local.ports.log, clusterId, memberId }, { before, now: membership.members });
    this.#peers.follow(before);
    this.#leaveIfRemoved();
  }

  /** Proposes lost membership changes again. Call it after an empty entry is applied. */
  proposeLostChanges(): void {
    this.#changeProposals.proposeLost();
  }

  /** Returns the locally known connection state of a peer, without sending a request. */
  connectionOf(id: bigint): PeerConnection {
    const { network } = this.#parts;
    const isConnected = network.activeSinceMs(id) !== undefined;
    return { isConnected, release: network.releaseOf(id), roundTripMs: network.roundTripMs?.(id) };
  }

  /** Returns why a connected follower does not catch up, if this member leads and knows a reason. */
  catchUpObstacle(id: bigint): string | undefined {
    return this.#parts.lagging.connected.get(id)?.obstacle;
  }

  /** Returns each member's Raft match index. The map is empty unless this member is the leader. */
  heldIndexes(): ReadonlyMap<bigint, number> {
    return new Map([...this.#parts.raft.status().progress].map(([id, { match }]) => [id, match]));
  }

  /**
   * Returns whether any member is known to run a Go etcd older than `release`. Members running this implementation are
   * ignored.
   */
  hasEtcdBefore(release: string): boolean {
    const { core, network } = this.#parts;
    return core.state.membership.members.some(({ id }) => {
      const peer = network.releaseOf(id);
      return peer !== undefined && !peer.isOurs && compareMinor(peer.version, release) < 0;
    });
  }

  /**
   * Throws if this member is bootstrapping and Go etcd members started with data that is not in the log, such as a
   * restored snapshot.
   */
  async checkBootstrapData(): Promise<void> {
    const { core, network } = this.#parts;
    const { store, membership } = core.state;
    const { memberId } = core.local;
    const others = this.#known.filter(({ id }) => id !== memberId);
    const hasServed = (membership.member(memberId)?.clientUrls.length ?? 0) > 0;

    // A joining member receives all data anyway. Avoid needless hash requests, because Go etcd reads its whole store
    // for each one.
    if (hasServed || core.local.options.initialClusterState === "existing") return;
    if (others.every(({ id }) => network.releaseOf(id)?.isOurs === true)) return;

    await this.#caughtUp();
    const members = membership.members.filter(({ id }) => network.releaseOf(id)?.isOurs === false);
    const peers = new PeerHashes({ memberId, membership: { members }, network, log: core.local.ports.log });
    await checkBootstrapData({ store, peers, catchUp: () => this.#caughtUp() });
  }

  /** Resolves when all entries committed before this call are applied, or when this member stops. */
  async #caughtUp(): Promise<void> {
    const { core } = this.#parts;
    while ((await catchUp(core.requests)) !== undefined && !core.local.lifetime.isOver) {
      await waitMs(core.local.ports.clock, core.local.options.heartbeatMs);
    }
  }

  /** Resolves when the cluster version is set, or when this member stops. */
  async versionDecided(): Promise<void> {
    const { core } = this.#parts;
    while (core.state.membership.clusterVersion === undefined && !core.local.lifetime.isOver) {
      await waitMs(core.local.ports.clock, versionPollMs);
    }
  }

  #leaveIfRemoved(): void {
    const { core } = this.#parts;
    if (core.state.membership.isRemoved(core.local.memberId)) {
      this.#removed("the member has been permanently removed from the cluster");
    }
  }

  #removed(reason: string): void {
    if (this.#removal !== undefined) return;

    const { core, onRemoved } = this.#parts;
    // With --join, the next log lines report what happens to the data.
    const advice = core.local.options.wantsPromotion ? {} : { advice: "remove the data directory" };
    core.local.ports.log.warn(reason, { "data-dir": core.local.options.dataDir, ...advice });

    const { events, ports } = core.local;
    this.#removal = ports.clock.setTimer(departureMs, () => {
      // The leader no longer serves this member, so fail the remaining requests instead of letting them time out.
      core.requests.failAll();
      events.ticked.subscribe(() => core.requests.failAll());
      onRemoved();
    });
    this.#changeProposals.completeOwnRemoval();
    events.removed.emit();
  }
}

function isVoter({ local }: MemberCore): boolean {
  return local.state.membership.voters.some(({ id }) => id === local.memberId);
}

/** Returns the inputs that most components of `MemberCluster` have in common. */
function sharedInputsOf(parts: MemberClusterParts) {
  const { core, raft } = parts;
  const { memberId, options, counters, services } = core.local;
  const { membership } = core.state;
  const { heartbeatMs, electionMs } = options;

  return {
    ...parts,
    ...core.local.ports,
    counters,
    services,
    timeoutMs: requestTimeoutMs(options),
    memberId,
    membership,
    options,
    heartbeatMs,
    electionMs,
    leaderId: () => core.leader.id,
    isLeader: () => core.leader.isSelf,
    linearizableRead: (done: ReadDone) => core.requests.linearizableRead(done),
    proposeNoOp: () => void commitNoOp(core.requests).catch(() => {}),
    status: () => raft.status(),
    // A member of priority 0 skips all early campaigns, and waits for its own longer election timeout.
    campaign: () => (options.leaderPriority === 0 ? undefined : raft.campaign()),
  };
}
