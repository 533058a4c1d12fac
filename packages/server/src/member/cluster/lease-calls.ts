/**
 * Lease renewals and TTL queries. Only the leader tracks lease expiry, so other members forward these requests to it.
 * Without a leader, a request is retried until it times out. The errors are etcd's.
 */
import {
  etcdError,
  LeaseCheckpointRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  type LeaseTimeToLiveResponse,
  leasepb,
} from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import type { Clock, PeerNetwork, PeerResponse } from "../../ports/index.ts";
import type { LeaseTimeToLive, Lessor } from "../../state/lease/index.ts";
import type { MvccStore } from "../../state/mvcc/index.ts";

const retryMs = 50;

/** The outcome of a renewal on the leader: the new TTL in seconds, or the reason for failure. */
export type RenewedHere = { readonly ttl: number } | "leaseNotFound" | "notLeader";

/** Dependencies of `LeaseCalls`: the local lessor, and the network for forwarding to the leader. */
export interface LeaseCallsParts {
  readonly lessor: Lessor;
  readonly store: Pick<MvccStore, "betweenWrites">;
  readonly network: Pick<PeerNetwork, "request">;
  readonly clock: Clock;
  readonly timeoutMs: number;
  leaderId(): bigint;
  isLeader(): boolean;
  /**
   * Resolves to true if a quorum confirms that this member is still the leader, so that its lease state is
   * authoritative.
   */
  confirmLeadership(): Promise<boolean>;
  /**
   * Like `confirmLeadership`, but does not wait for a large entry that is being applied. Absent if the log has no such
   * shortcut.
   */
  confirmQuorum?(): Promise<boolean>;
  /** Stores the time of a renewal for later leaders, if the log does so. Resolves to false if leadership is lost. */
  recordRenewal?(id: bigint): Promise<boolean> | undefined;
  proposeCheckpoint(request: Uint8Array, done: (error: Error | undefined) => void): void;
}

/** Renews leases and reads their TTL, locally on the leader and by forwarding otherwise. */
export class LeaseCalls {
  readonly #parts: LeaseCallsParts;

  constructor(parts: LeaseCallsParts) {
    this.#parts = parts;
  }

  /** Renews a lease on the leader and returns its TTL, or 0 if the lease does not exist. */
  async renew(id: bigint): Promise<number | Error> {
    const body = LeaseKeepAliveRequest.encode({ id });
    return this.#atLeader(
      async () => {
        const renewed = await this.renewHere(id);
        if (renewed === "leaseNotFound") return 0;
        return renewed === "notLeader" ? undefined : renewed.ttl;
      },
      { path: "/leases", body },
      (response) => (response.status === 404 ? 0 : LeaseKeepAliveResponse.decode(response.body).ttl),
    );
  }

  /**
   * Renews a lease locally after confirming leadership. A stale leader would report new leases as missing, and renew
   * leases that the new leader lets expire (etcd-io/etcd#15247, #20615).
   */
  async renewHere(id: bigint): Promise<RenewedHere> {
    const { lessor } = this.#parts;
    const recorded = this.#parts.recordRenewal?.(id);
    if (recorded !== undefined && !(await lessor.clock.during(recorded))) return "notLeader";

    // The faster `confirmQuorum` is only for a known lease with a short TTL. An unknown lease must wait for
    // `confirmLeadership`, because an entry that is not applied yet may grant it.
    const confirmed =
      (lessor.isShort(id) ? this.#parts.confirmQuorum?.() : undefined) ?? this.#parts.confirmLeadership();
    if (!(await lessor.clock.during(confirmed))) return "notLeader";

    const renewal = lessor.keepAlive(id);
    if (renewal.outcome !== "renewed") return renewal.outcome;

    const { ttl, withdrawCheckpoint } = renewal;
    if (!withdrawCheckpoint) return { ttl };

    const checkpoint = LeaseCheckpointRequest.create({ checkpoints: [{ id, remainingTtl: 0 }] });
    const onWithdrawn = lessor.beginWithdrawal(id);
    const error = await new Promise((resolve) => {
      this.#parts.proposeCheckpoint(LeaseCheckpointRequest.encode(checkpoint), resolve);
    });
    if (error !== undefined) return "notLeader";

    onWithdrawn();
    return { ttl };
  }

  /** Returns the remaining and granted TTL of a lease, or `undefined` if the lease does not exist. */
  async timeToLive(id: bigint, options: { readonly keys: boolean }): Promise<LeaseTimeToLive | Error | undefined> {
    const request = { leaseTimeToLiveRequest: { id, keys: options.keys } };
    const found = await this.#atLeader<{ lease: LeaseTimeToLive | undefined }>(
      () => this.timeToLiveHere(id, options),
      { path: "/leases/internal", body: leasepb.LeaseInternalRequest.encode(request) },
      (response) => ({ lease: response.status === 404 ? undefined : leaseIn(response) }),
    );
    return found instanceof Error ? found : found.lease;
  }

  /** Like `timeToLive`, but never forwards. Returns undefined if this member is not the confirmed leader. */
  async timeToLiveHere(
    id: bigint,
    options: { readonly keys: boolean },
  ): Promise<{ readonly lease: LeaseTimeToLive | undefined } | undefined> {
    if (!(await this.#parts.confirmLeadership())) return undefined;
    const { lessor, store } = this.#parts;
    const read = () => ({ lease: lessor.timeToLive(id, options) });
    return options.keys ? store.betweenWrites(read) : read();
  }

  /**
   * Runs `here` if this member is the leader, and otherwise forwards `request` to the leader. Retries until the
   * timeout.
   */
  async #atLeader<T>(
    here: () => Promise<T | undefined>,
    request: { readonly path: string; readonly body: Uint8Array },
    decode: (response: PeerResponse) => T,
  ): Promise<T | Error> {
    const { clock, timeoutMs, network } = this.#parts;
    const deadlineMs = clock.nowMs() + timeoutMs;
    while (clock.nowMs() < deadlineMs) {
      const own = this.#parts.isLeader() ? await this.#underThisLeader(here()) : undefined;
      if (own !== undefined) return own;

      const leader = this.#parts.leaderId();
      if (leader !== 0n && !this.#parts.isLeader()) {
        const forwarded = network.request(leader, { method: "POST", ...request });
        const response = await this.#underThisLeader(decodedOrUndefined(forwarded, decode));
        if (response !== undefined) return response;
      }

      await waitMs(clock, retryMs);
    }

    return etcdError(this.#parts.leaderId() === 0n ? "noLeader" : "timeout");
  }

  /**
   * Resolves with the result of `attempt`, or with undefined as soon as another member becomes the leader. Otherwise a
   * leader that is paused, or whose disk hangs, would block the request until its timeout, and with it all later
   * responses on the client's stream.
   */
  #underThisLeader<T>(attempt: Promise<T>): Promise<T | undefined> {
    const { clock } = this.#parts;
    const leader = this.#parts.leaderId();
    return new Promise((resolve, reject) => {
      const check = () => {
        const current = this.#parts.leaderId();
        if (current !== leader && current !== 0n) resolve(undefined);
        else timer = clock.setTimer(retryMs, check);
      };
      let timer = clock.setTimer(retryMs, check);
      void attempt.then(resolve, reject).then(() => timer.cancel());
    });
  }
}

/**
 * Decodes the leader's response. Returns undefined, so that the caller retries, if the request failed or the response
 * is invalid.
 */
async function decodedOrUndefined<T>(response: Promise<PeerResponse>, decode: (response: PeerResponse) => T) {
  try {
    const received = await response;
    return received.status === 200 || received.status === 404 ? decode(received) : undefined;
  } catch {
    return undefined;
  }
}

function leaseIn({ body }: PeerResponse): LeaseTimeToLive | undefined {
  const response: LeaseTimeToLiveResponse | undefined =
    leasepb.LeaseInternalResponse.decode(body).leaseTimeToLiveResponse;
  return response && { ttl: response.ttl, grantedTtl: response.grantedTtl, keys: response.keys };
}
