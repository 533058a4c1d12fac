/**
 * Runs the leader-only tasks: expiry of leases and v2 nodes through the Raft log, and cluster monitoring. If the leader has no v2
 * store (etcd 3.6 or later), every follower that has one proposes v2 expiry instead.
 */
import type { Request } from "@etcd-ts/proto";
import type { Lessor } from "../../lease/index.ts";
import type { Membership } from "../../membership/index.ts";
import type { Clock, PeerNetwork } from "../../ports/index.ts";
import type { V2Store } from "../../v2/index.ts";
import type { MemberOptions } from "../member-options.ts";
import type { ReadDone } from "../requests/read-queue.ts";
import { keepsV2 } from "../requests/v2-refusal.ts";
import { LeaseExpiry } from "./lease-expiry.ts";
import { V2Expiry } from "./v2-expiry.ts";

/** The subset of `Member` that the leader tasks use. */
export interface LeadingMember {
  readonly options: Pick<MemberOptions, "electionMs">;
  readonly lessor: Lessor;
  readonly v2: Pick<V2Store, "hasTtlKeys">;
  readonly cluster: { lead(): void };
  readonly memberId: bigint;
  readonly membership: Membership;
  readonly leaderId: bigint;
  readonly isLeader: boolean;
  /** The replica state. A read-only replica cluster does not expire anything itself; it replicates expiry from its primary. */
  readonly replica?: { readonly isReadOnly: boolean };
  linearizableRead(done: ReadDone): void;
  proposeWhileLeading(field: "leaseRevoke" | "leaseCheckpoint", request: Uint8Array): void;
  proposeV2(request: Request, done: () => void): void;
}

/** Dependencies of `LeaderTasks` other than the member. */
export interface LeaderTasksParts {
  readonly clock: Clock;
  readonly network: Pick<PeerNetwork, "releaseOf">;
}

/** Starts and stops the leader-only tasks when leadership changes. */
export class LeaderTasks {
  readonly #member: LeadingMember;
  readonly #leases: LeaseExpiry;
  readonly #v2: V2Expiry;
  readonly #network: Pick<PeerNetwork, "releaseOf">;

  constructor(member: LeadingMember, { clock, network }: LeaderTasksParts) {
    this.#member = member;
    this.#network = network;
    this.#leases = new LeaseExpiry({
      clock,
      lessor: member.lessor,
      confirmLeadership: (done) => member.linearizableRead((error) => done(error === undefined && member.isLeader)),
      hasGoMember: () => this.#hasGoMember(),
      proposeRevoke: (request) => member.proposeWhileLeading("leaseRevoke", request),
      proposeCheckpoint: (request) => member.proposeWhileLeading("leaseCheckpoint", request),
    });
    this.#v2 = new V2Expiry({ clock, v2: member.v2, propose: (request, done) => member.proposeV2(request, done) });
  }

  /** Starts the tasks. Call it when this member becomes the leader; running timers are not restarted. */
  lead(): void {
    if (this.#member.replica?.isReadOnly === true) this.stop();
    else {
      this.#leases.lead(this.#member.options.electionMs);
      this.#v2.lead();
    }
    this.#member.cluster.lead();
  }

  /**
   * Stops the tasks, except v2 expiry under a leader without a v2 store. Call it on every leader change while this member is not
   * the leader.
   */
  follow(): void {
    this.#leases.follow();
    const leader = this.#network.releaseOf(this.#member.leaderId);
    if (leader === undefined || keepsV2(leader)) this.#v2.follow();
    else this.#v2.lead();
  }

  #hasGoMember(): boolean | undefined {
    const { membership, memberId } = this.#member;
    const releases = membership.members
      .filter(({ id }) => id !== memberId)
      .map(({ id }) => this.#network.releaseOf(id));
    if (releases.some((release) => release?.isOurs === false)) return true;
    return releases.includes(undefined) ? undefined : false;
  }

  /** Stops all tasks when the member shuts down. */
  stop(): void {
    this.#leases.follow();
    this.#v2.follow();
  }
}
