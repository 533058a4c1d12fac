/**
 * The operations of a journal server that involve other servers. Requests for the leader go through the `Mailbox`;
 * versions and progress come from the servers' database rows. Operations that exist only under Raft fail with an error
 * that says what to do instead.
 */

import { type EtcdError, etcdError, membershippb } from "@etcd-ts/proto";
import { ended } from "../../lib/ended.ts";
import { waitMs } from "../../lib/wait.ts";
import {
  type ClusterOperations,
  catchUp,
  confirmLeadership,
  LeaderHistory,
  LeaseCalls,
  type MemberCore,
  type MemberPorts,
  type PeerConnection,
  PeerHashes,
  type PeerRelay,
  servePeer,
  VersionMonitor,
} from "../../member/index.ts";
import { type PeerRelease, type PeerRequest, type PeerResponse, releaseHeader } from "../../ports/index.ts";
import type { TokenDigests } from "../../state/auth/index.ts";
import type { EmbeddedDuties } from "./embedded-duties.ts";
import type { JournalLog } from "./journal-log.ts";
import type { LiveServers, ServerInfo } from "./live-servers.ts";
import type { Mailbox } from "./mailbox.ts";

const transferPollMs = 10;

/** Dependencies of `JournalCluster`: the member, its journal, and the other servers. */
export interface JournalClusterParts {
  readonly core: MemberCore;
  readonly ports: Pick<MemberPorts, "clock" | "log">;
  readonly journal: Pick<JournalLog, "claim">;
  readonly servers: Pick<LiveServers, "others">;
  readonly mailbox: Pick<Mailbox, "request">;
  readonly tokenDigests: TokenDigests;
  readonly duties: EmbeddedDuties | undefined;
  readonly timeoutMs: number;
}

/** Returns a function that resolves with the error for a call that needs Raft. */
function unsupported(advice: string): () => Promise<EtcdError> {
  return async () => etcdError("notCapable", { detail: `this cluster uses a journal (--journal-url), ${advice}` });
}

const noMembershipChange = unsupported("so its members are the running servers: start or stop a server instead");
const noDowngrade = unsupported("which Go etcd cannot read: save a snapshot and restore it instead of a downgrade");

/** Returns the release of a server from its `ServerInfo`. */
export function releaseIn(info: ServerInfo | undefined): PeerRelease | undefined {
  return info && { version: info.version, isOurs: true, extensions: info.extensions };
}

/**
 * Implements the cluster operations on a journal. See `ClusterOperations` for the documentation of its methods and
 * fields.
 */
export class JournalCluster implements ClusterOperations {
  readonly changes = {
    add: noMembershipChange,
    addLearner: noMembershipChange,
    remove: noMembershipChange,
    update: noMembershipChange,
    promote: noMembershipChange,
  };
  readonly downgrades = { validate: noDowngrade, enable: noDowngrade, cancel: noDowngrade };
  /**
   * Isolated mode is never active. A server that cannot reach the database at startup does not serve: its store is only
   * a cache.
   */
  readonly isolation = { isActive: false, begin: () => false, end: () => {}, onEnd: () => () => {} };
  readonly leases: ClusterOperations["leases"];
  readonly leadership: ClusterOperations["leadership"];
  readonly leaders: LeaderHistory;
  readonly peerHashes: PeerHashes;
  readonly tokenDigests: TokenDigests;
  readonly relay: PeerRelay = {
    request: (id, request, isAwaited) => this.#parts.mailbox.request(id, request, isAwaited),
    serve: (handler) => void this.#relayed.push(handler),
  };
  #served: ((request: PeerRequest) => Promise<PeerResponse> | undefined) | undefined;
  readonly #relayed: Parameters<PeerRelay["serve"]>[0][] = [];
  readonly #parts: JournalClusterParts;
  readonly #leaseCalls: LeaseCalls;
  readonly #versions: VersionMonitor;

  constructor(parts: JournalClusterParts) {
    this.#parts = parts;
    this.tokenDigests = parts.tokenDigests;
    const { core, ports, mailbox, timeoutMs } = parts;
    const { memberId, options } = core.local;
    const { membership } = core.state;
    const shared = {
      ...ports,
      memberId,
      membership,
      timeoutMs,
      leaderId: () => core.leader.id,
      isLeader: () => core.leader.isSelf,
    };
    this.#leaseCalls = new LeaseCalls({
      ...shared,
      network: mailbox,
      lessor: core.state.lessor,
      store: core.state.store,
      confirmLeadership: () => confirmLeadership(core),
      confirmQuorum: async () =>
        core.leader.isSelf &&
        (await new Promise((done) => core.requests.confirmQuorum(done))) === undefined &&
        core.leader.isSelf,
      recordRenewal: (id) => parts.duties?.timers?.restart(id),
      proposeCheckpoint: (request, done) => core.requests.proposeWhileLeading("leaseCheckpoint", request, done),
    });
    this.leases = { renew: (id) => this.#leaseCalls.renew(id), timeToLive: (id, what) => this.#timeToLive(id, what) };
    this.leadership = {
      moveTo: (target) => this.#moveLeader(target),
      // An embedded successor may be about to exit too, and a term that it never notices would restart all TTLs.
      transferToSuccessor: () => parts.duties?.finishOverdue() ?? this.#transferToSuccessor(),
    };

    // Report the connection to the leader as always up: with a journal, no request passes through the leader, so a lost
    // connection never causes a timeout.
    const network = { activeSinceMs: () => Number.NEGATIVE_INFINITY };
    this.leaders = new LeaderHistory({ ...shared, ...options, network });
    this.#versions = new VersionMonitor({
      ...shared,
      version: options.version,
      network: { request: async (id) => this.#versionOf(id) },
      propose: (ver) => {
        const request = membershippb.ClusterVersionSetRequest.encode({ ver });
        return ended((done) => core.requests.proposeWhileLeading("clusterVersionSet", request, () => done(undefined)));
      },
      endDowngrade: async () => {},
    });

    const reachable = {
      get members() {
        return membership.members.map((one) => ({ ...one, peerUrls: ["journal"] }));
      },
    };
    this.peerHashes = new PeerHashes({ ...shared, membership: reachable, network: mailbox });
  }

  lead(): void {
    this.#versions.look();
  }

  /** Stops monitoring the cluster version. */
  stop(): void {
    this.#versions.stop();
  }

  connectionOf(id: bigint): PeerConnection {
    const info = this.#parts.servers.others.get(id);
    return { isConnected: info !== undefined, release: releaseIn(info), roundTripMs: undefined };
  }

  heldIndexes(): ReadonlyMap<bigint, number> {
    return new Map([...this.#parts.servers.others].map(([id, { appliedIndex }]) => [id, appliedIndex]));
  }

  hasEtcdBefore(): boolean {
    return false;
  }

  serve(handler: (request: PeerRequest) => Promise<PeerResponse> | undefined): void {
    this.#served = handler;
  }

  /** Handles a request from another server. */
  async answer(request: PeerRequest): Promise<PeerResponse> {
    const { core } = this.#parts;
    const { membership, store, v2 } = core.state;
    const { options } = core.local;
    const operations = { leases: this.#leaseCalls, changes: { promoteHere: noMembershipChange } };
    const linearizableRead = core.requests.linearizableRead.bind(core.requests);
    const state = { membership, store, v2, version: options.version };
    return (
      this.#served?.(request) ??
      this.#relayed.map((handler) => handler(request)).find((response) => response !== undefined) ??
      servePeer({ ...state, linearizableRead, ...operations }, request)
    );
  }

  /**
   * Gets a lease's TTL from the leader. The lease's keys are not requested from the leader, to keep them out of the
   * journal; they are read locally once earlier entries are applied.
   */
  async #timeToLive(id: bigint, { keys }: { readonly keys: boolean }) {
    const { core } = this.#parts;
    const { lessor } = core.state;
    const lease = await this.#leaseCalls.timeToLive(id, { keys: false });
    if (!keys || lease === undefined || lease instanceof Error) return lease;
    const error = core.state.store.isWriteSuspended ? await catchUp(core.requests) : undefined;
    if (error !== undefined) return error;
    return core.state.store.betweenWrites(() => (lessor.exists(id) ? { ...lease, keys: lessor.keys(id) } : undefined));
  }

  #versionOf(id: bigint): PeerResponse {
    const version = this.#parts.servers.others.get(id)?.version;
    return { status: 200, headers: { [releaseHeader]: version }, body: new Uint8Array(0) };
  }

  async #moveLeader(target: bigint, limitMs = this.#parts.timeoutMs): Promise<Error | undefined> {
    const { core, journal, ports } = this.#parts;
    if (!core.leader.isSelf) return etcdError("notLeader");
    if (core.state.membership.member(target) === undefined) return etcdError("badLeaderTransferee");
    if (target === core.local.memberId) return undefined;

    const { term } = core.leader;
    const deadlineMs = ports.clock.nowMs() + limitMs;
    journal.claim(term, target);
    while (core.leader.term === term && ports.clock.nowMs() < deadlineMs) await waitMs(ports.clock, transferPollMs);
    return core.leader.id === target ? undefined : etcdError("timeoutLeaderTransfer");
  }

  /**
   * Transfers leadership to another server. A failure is harmless: once this server's row is removed from the database,
   * another server claims the next term.
   */
  async #transferToSuccessor(): Promise<void> {
    const { memberId, options } = this.#parts.core.local;
    const { membership } = this.#parts.core.state;
    const successor = membership.members.find(({ id }) => id !== memberId);
    if (successor !== undefined) await this.#moveLeader(successor.id, options.electionMs);
  }
}
