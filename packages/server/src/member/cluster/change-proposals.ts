/**
 * Puts membership changes into the log. The consensus core takes one at a time and drops the others without a word, so each is
 * proposed until it is applied or its wait is given up.
 */
import { etcdError } from "@etcd-ts/proto";
import type { ConfChange } from "@etcd-ts/raft";
import type { ReadonlyMember } from "../../membership/index.ts";
import type { Clock } from "../../ports/index.ts";
import type { Lifetime } from "../lifetime.ts";
import type { PendingRequests, RequestIds } from "../requests/pending-requests.ts";
import type { RaftDriver } from "../requests/raft-driver.ts";
import type { ChangeOutcome } from "./membership-changes.ts";

/** Collaborators of the change proposals: the consensus core's driver, and the requests that wait for their entries. */
export interface ChangeProposalsParts {
  readonly driver: Pick<RaftDriver, "run">;
  readonly pending: Pick<PendingRequests, "add" | "has">;
  readonly ids: Pick<RequestIds, "next">;
  readonly lifetime: Pick<Lifetime, "isOver">;
  readonly clock: Clock;
  /** Pause after a change was not taken. */
  readonly heartbeatMs: number;
}

/** Proposes membership changes, again where a change of leader has lost them. */
export class ChangeProposals {
  readonly #parts: ChangeProposalsParts;
  /** Changes that were taken or passed on, and are not applied yet. */
  readonly #underWay = new Map<bigint, ConfChange>();

  constructor(parts: ChangeProposalsParts) {
    this.#parts = parts;
  }

  /** Proposes a membership change and waits until it is applied here, which is after its commit index is durable. */
  configure(change: Omit<ConfChange, "id">): Promise<ChangeOutcome> {
    const { pending, ids, lifetime, clock } = this.#parts;
    if (lifetime.isOver) return Promise.resolve(etcdError("stopped"));
    const id = ids.next();
    return new Promise((resolve) => {
      const done = (error: Error | undefined, response: unknown) => {
        this.#underWay.delete(id);
        // The core takes the next change only when this one counts as applied, which is at the end of this turn.
        clock.endOfTurn(() => resolve(error ?? (response as readonly ReadonlyMember[])));
      };
      pending.add(id, { done, nowMs: clock.nowMs() });
      this.#propose({ ...change, id });
    });
  }

  /**
   * Proposes anew what is lost; to be called when an entry without content was applied. Whoever becomes leader writes one, and so does
   * a leader in place of a membership change that comes while he may still have another to apply. Changes proposed before it that are
   * not applied are lost.
   */
  proposeLost(): void {
    if (this.#underWay.size === 0) return;
    const changes = [...this.#underWay.values()];
    this.#underWay.clear();
    // By then the entry counts as applied, and a leader takes the next change.
    this.#parts.clock.endOfTurn(() => {
      for (const change of changes) this.#propose(change);
    });
  }

  /** Tries until there is a leader that takes it, or the wait is given up. */
  #propose(change: ConfChange): void {
    const { driver, pending, clock, heartbeatMs } = this.#parts;
    if (!pending.has(change.id)) return;
    // Before it is proposed: a lone member applies it meanwhile.
    this.#underWay.set(change.id, change);
    if (driver.run((node) => node.proposeConfChange(change)) === "accepted") return;
    this.#underWay.delete(change.id);
    clock.setTimer(heartbeatMs, () => this.#propose(change));
  }
}
