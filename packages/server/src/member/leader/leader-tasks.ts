/**
 * Runs the leader-only tasks: expiry of leases and v2 nodes through the Raft log, and cluster monitoring. If the leader
 * has no v2 store (etcd 3.6 or later), every follower that has one proposes v2 expiry instead.
 */
import { hasGoMember, type MemberCore } from "../member-core.ts";
import type { ClusterOperations } from "../replication.ts";
import { keepsV2 } from "../requests/v2-refusal.ts";
import { LeaseExpiry } from "./lease-expiry.ts";
import { V2Expiry } from "./v2-expiry.ts";

/** Starts and stops the leader-only tasks when leadership changes. */
export class LeaderTasks {
  readonly #core: MemberCore;
  readonly #cluster: ClusterOperations;
  readonly #leases: LeaseExpiry;
  readonly #v2: V2Expiry;

  constructor(core: MemberCore, cluster: ClusterOperations) {
    const { local, state, leader, requests } = core;
    const { clock } = local.ports;
    this.#core = core;
    this.#cluster = cluster;

    this.#leases = new LeaseExpiry({
      clock,
      lessor: state.lessor,
      confirmLeadership: (done) => requests.linearizableRead((error) => done(error === undefined && leader.isSelf)),
      hasGoMember: () => hasGoMember(core),
      proposeRevoke: (request) => requests.proposeWhileLeading("leaseRevoke", request),
      proposeCheckpoint: (request) => requests.proposeWhileLeading("leaseCheckpoint", request),
    });
    this.#v2 = new V2Expiry({
      clock,
      v2: state.v2,
      propose: (request, done) => requests.proposeV2(request, done),
    });

    local.events.leaderChanged.subscribe(() => (leader.isSelf ? this.#lead() : this.#follow()));
    for (const event of [local.events.readOnlyChanged, local.events.writePauseChanged])
      event.subscribe(() => {
        if (leader.isSelf) this.#lead();
      });
  }

  /**
   * Starts the tasks; running timers are not restarted. A read-only cluster replicates expiry from its primary instead.
   * Leases do not count down while writes are paused, because a load balancer sends no client to a member that is not
   * ready.
   */
  #lead(): void {
    const { services } = this.#core.local;
    if (services.isReadOnly || services.writePause !== undefined) this.stop();
    else {
      this.#leases.lead(this.#core.local.options.electionMs);
      this.#v2.lead();
    }
    this.#cluster.lead();
  }

  /** Stops the tasks, except v2 expiry under a leader without a v2 store. */
  #follow(): void {
    this.#leases.follow();
    const leader = this.#core.log.network.releaseOf(this.#core.leader.id);
    if (leader === undefined || keepsV2(leader)) this.#v2.follow();
    else this.#v2.lead();
  }

  /** Stops all tasks when the member shuts down. */
  stop(): void {
    this.#leases.follow();
    this.#v2.follow();
  }
}
