/**
 * Assigns each starting member to a history, within which Raft's invariants hold.
 *
 * - A bootstrap, a restore and a forced start each begin a history.
 * - A member that restarts on its data stays in its history, and a new member enters the one that has added it.
 * - A known member ID on other data (a clone, or a reverted or emptied disk) breaks Raft's assumption of stable
 *   storage. That forks the history: see `RaftHistory.isForked`.
 */
import type { Member } from "@etcd-ts/server";
import type { RaftInvariants } from "./raft-invariants.ts";

/** Two objects that are compared by identity. */
export interface Origin {
  /** The peer network. Members on different networks never share a history, even if their IDs are equal. */
  readonly network: object;
  /** The member's data. It stays the same across crashes, and differs for a copy or a replacement. */
  readonly data: object;
}

interface Branch {
  readonly network: object;
  readonly clusterId: bigint;
  readonly checks: RaftInvariants;
  /** The data on which each member has run, by member ID. */
  readonly data: Map<bigint, object>;
}

/** The histories of one run, oldest first. */
export class Histories {
  readonly #create: () => RaftInvariants;
  readonly #branches: Branch[] = [];

  constructor(create: () => RaftInvariants) {
    this.#create = create;
  }

  /** Returns the checks of the history to which a member that has just started belongs. */
  of(member: Member, origin: Origin): RaftInvariants {
    const { memberId, clusterId, options } = member;

    let branch = options.forceNewCluster === true ? undefined : this.#find(member, origin);
    if (branch === undefined) {
      branch = { network: origin.network, clusterId, checks: this.#create(), data: new Map() };
      this.#branches.push(branch);
    }

    branch.data.set(memberId, origin.data);
    return branch.checks;
  }

  /** Marks every history so far as forked. */
  forkAll(): void {
    for (const { checks } of this.#branches) checks.fork();
  }

  #find({ memberId, clusterId }: Member, { network, data }: Origin): Branch | undefined {
    const related = this.#branches.filter((branch) => branch.network === network && branch.clusterId === clusterId);
    const own = related.findLast((branch) => branch.data.get(memberId) === data);
    if (own !== undefined) return own;

    const known = related.filter((branch) => branch.data.has(memberId));
    for (const { checks } of known) checks.fork();
    return known.at(-1) ?? related.findLast(({ checks }) => checks.lists(memberId)) ?? related.at(-1);
  }
}
