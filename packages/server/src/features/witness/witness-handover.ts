/**
 * Hands over to the witness during the graceful shutdown of a voter. The voter asks the leader to hold the witness, and
 * keeps running until that is done, so that commits do not pause for an election timeout. A leader does the same after
 * it has transferred its leadership. Safety does not depend on the handover.
 */
import { waitMs } from "../../lib/wait.ts";
import type { Member } from "../../member/index.ts";
import type { PeerResponse } from "../../ports/index.ts";
import type { WitnessMonitor } from "./witness-monitor.ts";
import { askPeer, isInHalf, responseOf, statuses } from "./witness-peers.ts";

/**
 * Maximum time that a shutdown waits for the handover: twice the maximum update latency of a witness store that is
 * `ready`.
 */
const handoverMsMax = 5_000;
const peerTimeoutMs = 1_000;
const pollMs = 20;

/**
 * Implements both sides of the witness handover at a graceful shutdown: that of the member that stops, and that of its
 * leader.
 */
export class WitnessHandover {
  readonly #member: Member;
  #phase: "running" | "departing" | "failed" = "running";
  #isRepeating = false;

  constructor(member: Member) {
    this.#member = member;
  }

  /**
   * Announces this member's shutdown to the leader. Resolves once the cluster can commit without this member, or when
   * that cannot be arranged. Never rejects.
   */
  async depart(): Promise<void> {
    const { clock, log } = this.#member.ports;
    if (this.#phase === "failed") return;
    this.#phase = "departing";

    const endMs = clock.nowMs() + handoverMsMax;
    let status = await this.#announce();
    while (status === statuses.pending && clock.nowMs() < endMs) {
      await waitMs(clock, pollMs);
      status = await this.#announce();
    }
    if (status === statuses.ok) return;

    this.#phase = "failed";
    log.warn("shutting down although the leader does not hold the witness; writes pause until it does");
  }

  /**
   * Announces the shutdown to the leader again, so that the announcement does not expire while in-flight requests
   * finish.
   */
  tick(): void {
    if (this.#phase !== "departing" || this.#isRepeating) return;

    this.#isRepeating = true;
    void this.#announce().then(() => {
      this.#isRepeating = false;
    });
  }

  /** Returns the response to another member's announcement that it is shutting down. */
  serve(sender: bigint, monitor: WitnessMonitor): PeerResponse {
    // Refuse while this member is stopping too. If all members stop together, none should hold the witness, so that
    // either half of the voters can restart alone.
    if (this.#phase !== "running") return responseOf("unable");

    if (this.#member.cluster.witness?.announceDeparture(sender) === true) return responseOf("ok");
    return responseOf(monitor.hasUpdateFailed ? "unable" : "pending");
  }

  /**
   * Announces the shutdown to the leader. Resolves with the response's HTTP status, or with `ok` if there is nothing to
   * hand over.
   */
  async #announce(): Promise<number | undefined> {
    const member = this.#member;
    const isCounted = (member.cluster.witness?.epoch ?? 0) !== 0 && isInHalf(member);
    if (!isCounted || member.isLeader || member.leaderId === 0n) return statuses.ok;

    const response = await askPeer(member, { id: member.leaderId, route: "depart", timeoutMs: peerTimeoutMs });
    return response?.status;
  }
}
