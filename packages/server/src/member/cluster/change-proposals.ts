/**
 * Proposes membership changes. The Raft core accepts one at a time and silently drops the others, so each change is
 * retried until it is applied or times out.
 */

import { etcdError } from "@etcd-ts/proto";
import { ConfChangeType } from "@etcd-ts/raft";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import type { MemberCore } from "../member-core.ts";
import type { RaftControl } from "../raft/raft-control.ts";
import type { ChangeOutcome, ProposedChange } from "./membership-changes.ts";

type PendingChange = ProposedChange & { readonly id: bigint };

/** Proposes membership changes, and retries those that were lost, for example in a leader change. */
export class ChangeProposals {
  readonly #core: MemberCore;
  readonly #raft: RaftControl;
  /** Changes that were accepted or forwarded to the leader, but are not applied yet. */
  readonly #underWay = new Map<bigint, PendingChange>();
  /** The IDs of the pending requests to remove this member. */
  readonly #ownRemovals = new Set<bigint>();

  constructor(core: MemberCore, raft: RaftControl) {
    this.#core = core;
    this.#raft = raft;
  }

  /** Proposes a membership change and waits until it is applied locally, which is after its commit index is durable. */
  configure(change: ProposedChange): Promise<ChangeOutcome> {
    const { pending } = this.#core.requests.proposer;
    const { ids } = this.#core.requests;
    const { lifetime } = this.#core.local;
    const { clock } = this.#core.local.ports;
    if (lifetime.isOver) return Promise.resolve(etcdError("stopped"));

    const id = ids.next();
    if (change.type === ConfChangeType.removeNode && change.nodeId === this.#core.local.memberId)
      this.#ownRemovals.add(id);

    return new Promise((resolve) => {
      const done = (error: Error | undefined, response: unknown) => {
        this.#underWay.delete(id);
        this.#ownRemovals.delete(id);
        // Wait for the end of this turn: the Raft core accepts the next change only after it has marked this one as
        // applied.
        clock.endOfTurn(() => resolve(error ?? (response as readonly ReadonlyMember[])));
      };
      pending.add(id, { done, nowMs: clock.nowMs() });
      this.#propose({ ...change, id });
    });
  }

  /**
   * Completes the requests to remove this member. Call it when that has happened, because the entry may never be
   * applied here.
   */
  completeOwnRemoval(): void {
    const { requests, state, local } = this.#core;
    const response = state.membership.others(local.memberId);
    for (const id of [...this.#ownRemovals]) requests.proposer.pending.settle(id, { error: undefined, response });
  }

  /**
   * Proposes lost changes again. Call it after an empty entry is applied. A new leader appends such an entry, and a
   * leader also substitutes one for a membership change that arrives while another may be unapplied. Any earlier change
   * that has not been applied by then is lost.
   */
  proposeLost(): void {
    if (this.#underWay.size === 0) return;

    const changes = [...this.#underWay.values()];
    this.#underWay.clear();

    // By the end of the turn the Raft core has marked the entry as applied, so a leader accepts the next change.
    this.#core.local.ports.clock.endOfTurn(() => {
      for (const change of changes) this.#propose(change);
    });
  }

  /** Retries the proposal until the Raft core accepts it, the request times out, or the change is no longer wanted. */
  #propose(change: PendingChange): void {
    const { pending } = this.#core.requests.proposer;
    const { clock } = this.#core.local.ports;
    if (!pending.has(change.id)) return;

    const { check, ...confChange } = change;
    const error = check?.();
    if (error !== undefined) return void pending.settle(change.id, { error, response: undefined });

    // Register first: a single-member cluster may apply the change during the call.
    this.#underWay.set(change.id, change);
    if (this.#raft.proposeConfChange(confChange) === "accepted") return;

    this.#underWay.delete(change.id);
    clock.setTimer(this.#core.local.options.heartbeatMs, () => this.#propose(change));
  }
}
