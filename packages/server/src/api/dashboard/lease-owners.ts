/**
 * Remembers which client granted each lease through this member, so that the dashboard can name the holders of locks.
 * The records are lost on restart.
 */
import { LeaseGrantResponse, services } from "@etcd-ts/proto";
import type { FullMember } from "../../features/index.ts";
import type { Client, RequestObserver } from "../../member/index.ts";
import type { Clock } from "../../ports/index.ts";

const ownersMax = 100_000;
const pruneEveryMin = 1_000;
const grantPath = services.Lease.LeaseGrant.path;

/** The client that created a lease, and when. If a lease ID is reused, the newest record among all members applies. */
export interface LeaseOwner extends Client {
  readonly at: number;
}

/** Records the clients of successful LeaseGrant calls. */
export class LeaseOwners {
  readonly #member: FullMember;
  readonly #clock: Clock;
  readonly #owners = new Map<bigint, LeaseOwner>();
  #grantsUntilPrune = pruneEveryMin;

  constructor(member: FullMember, clock: Clock) {
    this.#member = member;
    this.#clock = clock;
  }

  /** Records the client of a successful LeaseGrant call. Register it as an observer with the member's `Admission`. */
  readonly observe: RequestObserver = (request, { code, response }) => {
    if (request.method !== grantPath || code !== 0 || response === undefined) return;
    if (--this.#grantsUntilPrune === 0) this.#prune();
    const { id } = LeaseGrantResponse.decode(response);
    const { user, commonName, address } = request.client;
    this.#owners.delete(id);
    if (this.#owners.size < ownersMax) this.#owners.set(id, { user, commonName, address, at: this.#clock.wallMs() });
  };

  /** Returns the client that granted a lease, or undefined if this member has no record of the grant. */
  ownerOf(lease: bigint): LeaseOwner | undefined {
    return this.#owners.get(lease);
  }

  /** Forgets the leases that have ended, at a constant amortized cost per grant. */
  #prune(): void {
    for (const id of this.#owners.keys()) if (!this.#member.lessor.exists(id)) this.#owners.delete(id);
    this.#grantsUntilPrune = Math.max(pruneEveryMin, this.#owners.size);
  }
}
