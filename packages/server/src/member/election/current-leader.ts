/** Tracks the leader, the term and this member's role, as last reported by the Raft core. */
import { Role, type SoftState } from "@etcd-ts/raft";
import { formatId } from "../../membership/index.ts";
import type { Clock, Counter, Logger } from "../../ports/index.ts";

/** Dependencies of `CurrentLeader`, and its change callbacks. */
export interface CurrentLeaderParts {
  readonly memberId: bigint;
  /** The term of the persisted HardState at startup. */
  readonly term: number;
  readonly clock: Pick<Clock, "wallMs">;
  readonly log: Logger;
  /** Counts the leader changes seen by this member. */
  readonly changes: Counter;
  /** Called when a new leader becomes known, before `id` and `isSelf` are updated. */
  onElected(): void;
  /** Called when the leader or this member's role has changed. */
  onChanged(): void;
  /** Called when the term has changed. */
  onTerm(): void;
}

/** Describes a leader change in the wording of etcd's Raft library, which operators search logs for. */
function changeOfLeader(before: bigint, now: bigint): string {
  if (now === 0n) return `lost leader ${formatId(before)}`;
  if (before === 0n) return `elected leader ${formatId(now)}`;
  return `changed leader from ${formatId(before)} to ${formatId(now)}`;
}

/** Tracks the current leader. Without one, `id` is 0n and `isSelf` is false. */
export class CurrentLeader {
  readonly #parts: CurrentLeaderParts;
  #soft: SoftState = { leader: 0n, role: Role.follower };
  #term: number;
  #sinceMs = 0;

  constructor(parts: CurrentLeaderParts) {
    this.#parts = parts;
    this.#term = parts.term;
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
    const { memberId, clock, log, changes, onElected, onChanged } = this.#parts;
    if (soft.leader !== this.#soft.leader) {
      this.#sinceMs = clock.wallMs();
      if (soft.leader !== 0n) {
        changes.inc();
        onElected();
      }
      const said = changeOfLeader(this.#soft.leader, soft.leader);
      log.info(`raft.node: ${formatId(memberId)} ${said} at term ${this.#term}`);
    }
    this.#soft = soft;
    onChanged();
  }

  /** Updates the term, and calls `onTerm` if it changed. */
  updateTerm(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#parts.onTerm();
  }
}
