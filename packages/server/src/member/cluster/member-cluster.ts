/**
 * The operations of a member that involve its peers: incoming messages and requests, membership changes, lease forwarding,
 * leadership transfer and the cluster version. The replicated state itself belongs to `MemberCore`.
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
import type { RaftControl } from "../raft/raft-control.ts";
import { WitnessLink } from "../raft/witness-link.ts";
import { catchUp } from "../requests/catch-up.ts";
import type { ReadDone } from "../requests/read-queue.ts";
import type { SnapshotExchange } from "../snapshot/snapshot-exchange.ts";
import { ChangeProposals } from "./change-proposals.ts";
import { confirmLeadership } from "./confirm-leadership.ts";
import { Downgrades } from "./downgrades.ts";
import { ExtensionFence } from "./extension-fence.ts";
import { Isolation, type IsolationParts } from "./isolation.ts";
import { LeaseCalls } from "./lease-calls.ts";
import { logMembershipChanges } from "./log-membership-changes.ts";
import { MemberPeers } from "./member-peers.ts";
import { MembershipChanges } from "./membership-changes.ts";
import { proposeVersion } from "./publish.ts";

const versionPollMs = 5;
/** Delay between this member's removal and its shutdown, so that its peers can learn that the removal is committed. */
const removalDelayMs = 1_000;

/** Dependencies of `MemberCluster`: the member, the peer network, and Raft. */
export interface MemberClusterParts {
  readonly member: MemberCore;
  readonly network: PeerNetwork;
  readonly raftLog: IsolationParts["raftLog"];
  readonly wal: Wal;
  readonly raft: RaftControl;
  readonly heartbeats: HeartbeatMonitor;
  readonly snapshots: SnapshotExchange;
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
    const { member, raft } = parts;
    const { options } = member;
    const { unknownDeadlines } = options;
    const shared = sharedInputsOf(parts);
    this.isolation = new Isolation({ ...shared, appliedIndex: () => member.appliedIndex });
    this.#changeProposals = new ChangeProposals(member, raft);
    this.changes = new MembershipChanges({
      ...shared,
      strict: options.strictReconfigCheck,
      releaseLeadership: (id) => this.leadership.release(id),
      configure: (change) => this.#changeProposals.configure(change),
    });
    this.witness = new WitnessLink({ ...shared, raft, configure: (change) => this.#changeProposals.configure(change) });
    this.leases = new LeaseCalls({
      ...shared,
      lessor: member.lessor,
      store: member.store,
      confirmLeadership: () => confirmLeadership(member),
      confirmQuorum: () => confirmLeadership(member, "confirmQuorum"),
      proposeCheckpoint: (request, done) => member.proposeWhileLeading("leaseCheckpoint", request, done),
    });
    this.downgrades = new Downgrades(member);
    this.leadership = new Leadership({ ...shared, transfer: (target) => raft.transferLeader(target) });
    this.leaders = new LeaderHistory({ ...shared, unknownDeadlines });
    this.#versions = new VersionMonitor({
      ...shared,
      version: options.version,
      downgradeCheckMs: options.downgradeCheckMs,
      propose: (version) => proposeVersion(member, version),
      endDowngrade: () => this.downgrades.cancel().then(() => {}),
    });
    this.#earlyElection = new EarlyElection({
      ...shared,
      forgetLeader: () => raft.forgetLeader(),
    });
    this.#electionRetry = new ElectionRetry({ ...shared, mayStand: () => isVoter(member) });
    this.#firstElection = new FirstElection({
      ...shared,
      term: () => member.term,
      tick: () => raft.advanceTick(),
    });
    this.#peers = new MemberPeers({
      ...shared,
      store: member.store,
      v2: member.v2,
      version: options.version,
      leases: this.leases,
      changes: this.changes,
      earlyElection: this.#earlyElection,
      witness: this.witness,
      fence: new ExtensionFence({ ...shared, extensions: member.state.extensions }),
      onRemoved: () => this.#removed("peers report that this member has been permanently removed from the cluster"),
    });
  }

  /** Connects to the known members, and starts the version monitor and the first election. */
  start(known: readonly ReadonlyMember[]): void {
    this.#known = known;
    this.#peers.start(known);
    this.#versions.look();
    this.#firstElection.start();
    if (this.#parts.member.options.forceNewCluster !== true) this.#leaveIfRemoved();
  }

  /** Cancels the election, version and removal timers. Messages still arrive until the network is closed. */
  stop(): void {
    this.#firstElection.stop();
    this.#earlyElection.stop();
    this.#electionRetry.stop();
    this.#versions.stop();
    this.witness.stop();
    this.#removal?.cancel();
  }

  /** Sets the handler that sees each request on the peer port first. */
  serve(handler: MemberPeers["handler"]): void {
    this.#peers.handler = handler;
  }

  /** Returns the median latency of this member's last WAL fsyncs; undefined until there were enough. */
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
  }

  /** Logs a membership change and updates the peer connections. `before` is the previous member list. */
  follow(before: readonly ReadonlyMember[]): void {
    const { member } = this.#parts;
    const { clusterId, memberId, membership } = member;
    logMembershipChanges({ log: member.ports.log, clusterId, memberId }, { before, now: membership.members });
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

  /** Returns each member's Raft match index. The map is empty unless this member is the leader. */
  heldIndexes(): ReadonlyMap<bigint, number> {
    return new Map([...this.#parts.raft.status().progress].map(([id, { match }]) => [id, match]));
  }

  /** Returns whether any member is known to run a Go etcd older than `release`. Members running this implementation are ignored. */
  hasEtcdBefore(release: string): boolean {
    const { member, network } = this.#parts;
    return member.membership.members.some(({ id }) => {
      const peer = network.releaseOf(id);
      return peer !== undefined && !peer.isOurs && compareMinor(peer.version, release) < 0;
    });
  }

  /** Throws if this member is bootstrapping and Go etcd members started with data that is not in the log, such as a restored snapshot. */
  async checkBootstrapData(): Promise<void> {
    const { member, network } = this.#parts;
    const { store, membership, memberId } = member;
    const others = this.#known.filter(({ id }) => id !== memberId);
    const hasServed = (membership.member(memberId)?.clientUrls.length ?? 0) > 0;
    // A joining member receives all data anyway. Avoid needless hash requests: etcd reads its whole store for each.
    if (hasServed || member.options.initialClusterState === "existing") return;
    if (others.every(({ id }) => network.releaseOf(id)?.isOurs === true)) return;
    await this.#caughtUp();
    const members = membership.members.filter(({ id }) => network.releaseOf(id)?.isOurs === false);
    const peers = new PeerHashes({ memberId, membership: { members }, network, log: member.ports.log });
    await checkBootstrapData({ store, peers, catchUp: () => this.#caughtUp() });
  }

  /** Resolves when all entries committed before this call are applied, or when this member stops. */
  async #caughtUp(): Promise<void> {
    const { member } = this.#parts;
    while ((await catchUp(member)) !== undefined && !member.lifetime.isOver) {
      await waitMs(member.ports.clock, member.options.heartbeatMs);
    }
  }

  /** Resolves when the cluster version is set, or when this member stops. */
  async versionDecided(): Promise<void> {
    const { member } = this.#parts;
    while (member.membership.clusterVersion === undefined && !member.lifetime.isOver) {
      await waitMs(member.ports.clock, versionPollMs);
    }
  }

  #leaveIfRemoved(): void {
    const { member } = this.#parts;
    if (member.membership.isRemoved(member.memberId)) {
      this.#removed("the member has been permanently removed from the cluster");
    }
  }

  #removed(reason: string): void {
    if (this.#removal !== undefined) return;
    const { member, onRemoved } = this.#parts;
    // With --join, the next log lines say what becomes of the data.
    const advice = member.options.wantsPromotion ? {} : { advice: "remove the data directory" };
    member.ports.log.warn(reason, { "data-dir": member.options.dataDir, ...advice });
    this.#removal = member.ports.clock.setTimer(removalDelayMs, onRemoved);
  }
}

function isVoter({ membership, memberId }: MemberCore): boolean {
  return membership.voters.some(({ id }) => id === memberId);
}

/** Returns the inputs that most components of `MemberCluster` have in common. */
function sharedInputsOf(parts: MemberClusterParts) {
  const { member, raft } = parts;
  const { memberId, membership, options, counters } = member;
  const { heartbeatMs, electionMs } = options;
  return {
    ...parts,
    ...member.ports,
    counters,
    timeoutMs: requestTimeoutMs(options),
    memberId,
    membership,
    options,
    heartbeatMs,
    electionMs,
    leaderId: () => member.leaderId,
    isLeader: () => member.isLeader,
    linearizableRead: (done: ReadDone) => member.linearizableRead(done),
    status: () => raft.status(),
    // A member of priority 0 skips all early campaigns, and waits for its own longer election timeout.
    campaign: () => (options.leaderPriority === 0 ? undefined : raft.campaign()),
  };
}
