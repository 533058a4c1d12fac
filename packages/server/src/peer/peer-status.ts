/**
 * Tracks whether a peer can be reached. A peer is active while at least one stream with it is open. Each change of
 * status is logged and counted once, and a repeated failure is not logged again.
 */

import type { Clock, Logger } from "../ports/index.ts";
import { formatId } from "../state/membership/index.ts";
import type { PeerMetrics } from "./peer-metrics.ts";

/** Dependencies of `PeerStatus`: a clock, a logger, and the peer's metrics and ID. */
export interface PeerStatusParts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: PeerMetrics;
  readonly remote: bigint;
}

export class PeerStatus {
  readonly #parts: PeerStatusParts;
  #openStreams = 0;
  #activeSinceMs: number | undefined;
  #lastFailure: string | undefined;

  constructor(parts: PeerStatusParts) {
    this.#parts = parts;
    parts.metrics.active.set(0);
    parts.metrics.known.set(1);
  }

  /** The time at which the peer became active; undefined while it is inactive. */
  get activeSinceMs(): number | undefined {
    return this.#activeSinceMs;
  }

  /** Records that a stream with the peer has opened. */
  streamOpened(): void {
    this.#openStreams++;
    this.#lastFailure = undefined;
    const { clock, log, metrics, remote } = this.#parts;
    metrics.active.set(1);
    if (this.#activeSinceMs !== undefined) return;

    this.#activeSinceMs = clock.nowMs();
    log.info("peer became active", { "peer-id": formatId(remote) });
  }

  /** Records that an open stream has closed. */
  streamClosed(reason: string): void {
    this.#openStreams--;
    if (this.#openStreams > 0 || this.#activeSinceMs === undefined) return;
    const { log, metrics, remote } = this.#parts;
    this.#activeSinceMs = undefined;
    metrics.active.set(0);
    metrics.disconnected.inc();
    log.warn("peer became inactive (message send to peer failed)", { "peer-id": formatId(remote), error: reason });
  }

  /**
   * Records that this member could not open a stream. As in etcd, the metric then shows the peer as inactive, which
   * reveals a one-way failure. `activeSinceMs` stays, because replication can go on over the peer's own connections.
   */
  dialFailed(kind: string, reason: string): void {
    this.#parts.metrics.active.set(0);
    this.failed(`open stream ${kind}`, reason);
  }

  /** Records a failed attempt to reach the peer. It is logged if the reason differs from the previous one. */
  failed(action: string, reason: string): void {
    if (reason === this.#lastFailure) return;
    this.#lastFailure = reason;
    const { log, remote } = this.#parts;
    log.warn("failed to reach a peer", { "peer-id": formatId(remote), action, error: reason });
  }

  /** Called when the peer is no longer a member. */
  forgotten(): void {
    this.#parts.metrics.active.set(0);
    this.#parts.metrics.known.set(0);
  }
}
