/**
 * Expires leases. Twice a second, the leader proposes revocations of expired leases and checkpoints of the remaining
 * TTL of long leases. Both go through the Raft log, so every member revokes a lease at the same revision, never based
 * on its own clock.
 *
 * A Go member applies checkpoints but by default never clears them: as the leader, it would renew a lease only for the
 * checkpointed time. So checkpoints are written only while every member is known to run etcd-ts, and withdrawn when a
 * Go member appears.
 *
 * Bounds: at most `revokesPerRoundMax` revocations per round, and one round per `intervalMs`, as in etcd.
 */
import { LeaseCheckpointRequest, LeaseRevokeRequest } from "@etcd-ts/proto";
import type { Clock, Timer } from "../../ports/index.ts";
import { type Lessor, leaseTickMs } from "../../state/lease/index.ts";

const intervalMs = 500;
const revokesPerRoundMax = 500;
const checkpointsPerRoundMax = 500;

/** Dependencies of `LeaseExpiry`: the lessor, and ways to propose revocations and checkpoints. */
export interface LeaseExpiryParts {
  readonly clock: Clock;
  readonly lessor: Lessor;
  /** Confirms with a quorum that this member is still the leader, and waits until every committed entry is applied. */
  confirmLeadership(done: (leads: boolean) => void): void;
  /**
   * Returns whether any member runs Go etcd; undefined if no Go member is known, but some member's release is unknown.
   */
  hasGoMember(): boolean | undefined;
  proposeRevoke(request: Uint8Array): void;
  proposeCheckpoint(request: Uint8Array): void;
}

/** Proposes lease revocations and checkpoints while this member is the leader. */
export class LeaseExpiry {
  readonly #parts: LeaseExpiryParts;
  #timer: Timer | undefined;
  #ticker: Timer | undefined;
  /** A counter that is incremented whenever this member gains or loses leadership. */
  #epoch = 0;

  constructor(parts: LeaseExpiryParts) {
    this.#parts = parts;
  }

  /**
   * Starts lease expiry when this member becomes the leader. Leases are extended by `extendMs` to make up for the
   * election. The countdowns start only when the entries of earlier terms are applied: one of them may withdraw the
   * checkpoint of a lease whose renewal was acknowledged.
   */
  lead(extendMs: number): void {
    const { clock, lessor } = this.#parts;
    this.follow();
    this.#tick();

    const epoch = this.#epoch;
    this.#parts.confirmLeadership((leads) => {
      if (epoch !== this.#epoch) return;

      if (leads) lessor.promote(extendMs);
      this.#timer = clock.setTimer(intervalMs, () => (leads ? this.#round() : this.lead(extendMs)));
    });
  }

  /** Stops lease expiry, on loss of leadership or at shutdown. */
  follow(): void {
    this.#epoch++;
    this.#timer?.cancel();
    this.#ticker?.cancel();
    this.#timer = this.#ticker = undefined;
    this.#parts.lessor.demote();
  }

  #tick(): void {
    this.#parts.lessor.clock.tick();
    this.#ticker = this.#parts.clock.setTimer(leaseTickMs, () => this.#tick());
  }

  #dueCheckpoints(nowMs: number) {
    const { lessor } = this.#parts;
    const hasGoMember = this.#parts.hasGoMember();
    if (hasGoMember === true) return lessor.withdrawals(checkpointsPerRoundMax);
    const due = lessor.dueCheckpoints(nowMs, checkpointsPerRoundMax);
    return hasGoMember === false ? due : due.filter(({ remainingTtl }) => remainingTtl === 0);
  }

  #round(): void {
    const nowMs = this.#parts.lessor.clock.nowMs();
    this.#revoke(this.#parts.lessor.expired(nowMs, revokesPerRoundMax));
    const due = this.#dueCheckpoints(nowMs);
    for (const checkpoint of due) this.#parts.lessor.noteProposed(checkpoint);
    if (due.length > 0) {
      const checkpoints = due.map(({ id, remainingTtl }) => ({ id, remainingTtl }));
      this.#parts.proposeCheckpoint(LeaseCheckpointRequest.encode(LeaseCheckpointRequest.create({ checkpoints })));
    }

    this.#timer = this.#parts.clock.setTimer(intervalMs, () => this.#round());
  }

  /**
   * Proposes revocations after a quorum has confirmed leadership. A stale leader, for example after a process pause,
   * would otherwise revoke leases that were renewed on the new leader (etcd-io/etcd#15247). The epoch check covers a
   * leader that was deposed and re-elected meanwhile, which extended its leases. The lessor reports unrevoked leases
   * again after a delay.
   */
  #revoke(ids: readonly bigint[]): void {
    if (ids.length === 0) return;
    const epoch = this.#epoch;
    this.#parts.confirmLeadership((leads) => {
      if (!leads || epoch !== this.#epoch) return;
      for (const id of ids) this.#parts.proposeRevoke(LeaseRevokeRequest.encode(LeaseRevokeRequest.create({ id })));
    });
  }
}
