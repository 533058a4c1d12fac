/**
 * The membership of a journal cluster. Its members are the servers that are currently alive: they come and go without a
 * log entry, and are not stored. The cluster version is replicated, as under Raft.
 */
import { compareIds, Membership, type ReadonlyMember } from "../../state/membership/index.ts";

/** A membership whose member list is set from outside the state machine. No log entry reads or changes that list. */
export class LiveMembership extends Membership {
  #live: readonly ReadonlyMember[] = [];

  override get members(): readonly ReadonlyMember[] {
    return this.#live;
  }

  override get voters(): readonly ReadonlyMember[] {
    return this.#live;
  }

  override member(id: bigint): ReadonlyMember | undefined {
    return this.#live.find((member) => member.id === id);
  }

  /** Replaces the member list. If nothing has changed, `members` keeps returning the same array. */
  setLive(members: readonly ReadonlyMember[]): void {
    const sorted = members.toSorted((left, right) => compareIds(left.id, right.id));
    const isSame = sorted.length === this.#live.length && sorted.every((one, at) => isEqual(one, this.#live[at]!));
    if (!isSame) this.#live = sorted;
  }
}

function isEqual(left: ReadonlyMember, right: ReadonlyMember): boolean {
  return left.id === right.id && left.name === right.name && left.clientUrls.join() === right.clientUrls.join();
}
