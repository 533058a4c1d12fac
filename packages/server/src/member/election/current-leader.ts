/** Tracks the leader, the term and this member's role, as last reported by the Raft core. */

import { Role, type SoftState } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { formatId } from "../../state/membership/index.ts";
import type { LocalState } from "../local-state.ts";

/** Describes a leader change in the wording of etcd's Raft library, which operators search logs for. */
function changeOfLeader(before: bigint, now: bigint): string {
  if (now === 0n) return `lost leader ${formatId(before)}`;
  if (before === 0n) return `elected leader ${formatId(now)}`;
  return `changed leader from ${formatId(before)} to ${formatId(now)}`;
}

/** Tracks the current leader. Without one, `id` is 0n and `isSelf` is false. */
export class CurrentLeader {
  readonly #local: LocalState;
  #soft: SoftState = { leader: 0n, role: Role.follower };
  #term: number;
  #sinceMs = 0;

  /** `term` is the initial term, taken from the persisted HardState. */
  constructor(local: LocalState, term: number) {
    this.#local = local;
    this.#term = term;
  }

  /** The leader's member ID, or 0n if there is no leader. */
  get id(): bigint {
    return this.#soft.leader;
  }

  /** Whether this member itself is the leader. */
  get isSelf(): boolean {
    return this.#soft.role === Role.leader;
  }

  /** The current Raft term of this member. */
  get term(): number {
    return this.#term;
  }

  /** When the current leader was first seen, in Unix milliseconds; undefined if there is no leader. */
  get sinceMs(): number | undefined {
    return this.id === 0n ? undefined : this.#sinceMs;
  }

  /** Updates the leader and role from the Raft core's SoftState. */
  update(soft: SoftState): void {
    const { memberId, counters, events } = this.#local;
    const { clock, log } = this.#local.ports;
    assert(soft.role !== Role.leader || soft.leader === memberId, "a leader follows no other member");

    if (soft.leader !== this.#soft.leader) {
      this.#sinceMs = clock.wallMs();
      if (soft.leader !== 0n) {
        counters.leaderChanges.inc();
        events.leaderElected.emit();
      }

      const said = changeOfLeader(this.#soft.leader, soft.leader);
      log.info(`raft.node: ${formatId(memberId)} ${said} at term ${this.#term}`);
    }

    this.#soft = soft;
    events.leaderChanged.emit();
  }

  /** Updates the term, and emits `termChanged` if it changed. */
  updateTerm(term: number): void {
    if (term === this.#term) return;
    assert(term > this.#term, "a term never decreases");
    this.#term = term;
    this.#local.events.termChanged.emit();
  }
}
