/** The interface through which background work, including every optional feature, hooks into a member's lifecycle. */

import { assert } from "../lib/assert.ts";
import type { PeerRequest, PeerResponse } from "../ports/index.ts";

/** Background work of a member. The services' hooks are called in the order in which the services were added. */
export interface Service {
  /** Called when the member begins to run. There may be no leader yet. */
  start?(): void;
  /** Awaited before the member publishes its client URLs. A rejection fails the startup. */
  beforePublish?(): Promise<void>;
  /** Called once the member has caught up, and awaited before it serves clients. A rejection fails the startup. */
  ready?(): Promise<void>;
  /** Called once per heartbeat interval, until the shutdown. */
  tick?(): void;
  /**
   * Awaited before a graceful shutdown, after the leadership transfer and while the member still serves. May be called
   * again. Must not reject.
   */
  handOver?(): Promise<void>;
  /** Called when the shutdown begins, after a leader has transferred its leadership. Entries may still be applied. */
  stop?(): void;
  /** Called after the last entry is applied, and awaited before the store is closed. Must not reject. */
  close?(): Promise<void>;

  /** Handles a peer's request, or returns undefined if the path is not this service's. */
  servePeer?(request: PeerRequest): Promise<PeerResponse> | undefined;
  /**
   * Starts work that must finish before the next entry is applied; returns undefined if there is none. Called for every
   * entry.
   */
  beforeEntry?(): Promise<void> | undefined;
  /** Ranks a voter as this leader's successor; higher is better. At most one service has this hook. */
  rankSuccessor?(id: bigint): number;
  /**
   * True while the cluster rejects client writes because its data comes from another source, as on a replica. Emit
   * `readOnlyChanged` when it changes.
   */
  readonly isReadOnly?: boolean;
  /**
   * The reason why the member must refuse proposals now, except those in `pause-exemptions.ts`. At most one service has
   * this property. Emit `writePauseChanged` when it changes.
   */
  readonly writePause?: string | undefined;
}

/** The services of one member. The list is fixed once the member runs. */
export class Services {
  readonly #all: Service[] = [];
  /**
   * The services that have a `beforeEntry` hook. They are kept in a separate list because that hook is called for every
   * entry.
   */
  readonly #entryGates: Service[] = [];
  #ranker: Service | undefined;
  #pauser: Service | undefined;
  #isStarted = false;

  /** Appends services to the list, and skips those that are turned off (undefined). */
  add(services: readonly (Service | undefined)[]): void {
    assert(!this.#isStarted, "services are added before the member runs");

    for (const service of services) {
      if (service === undefined) continue;

      this.#all.push(service);
      if (service.beforeEntry !== undefined) this.#entryGates.push(service);
      if (service.rankSuccessor !== undefined) {
        assert(this.#ranker === undefined, "at most one service ranks successors");
        this.#ranker = service;
      }
      if ("writePause" in service) {
        assert(this.#pauser === undefined, "at most one service pauses writes");
        this.#pauser = service;
      }
    }
  }

  start(): void {
    this.#isStarted = true;
    for (const service of this.#all) service.start?.();
  }

  tick(): void {
    for (const service of this.#all) service.tick?.();
  }

  stop(): void {
    for (const service of this.#all) service.stop?.();
  }

  /** Returns the services in order, for the hooks that the caller must await one by one. */
  get all(): readonly Service[] {
    return this.#all;
  }

  /** Returns the response of the first service that handles the request; undefined if none does. */
  servePeer(request: PeerRequest): Promise<PeerResponse> | undefined {
    for (const service of this.#all) {
      const response = service.servePeer?.(request);
      if (response !== undefined) return response;
    }
    return undefined;
  }

  /**
   * Returns the promise of the first service that has work to finish before the next entry is applied. Call it again
   * afterwards.
   */
  beforeEntry(): Promise<void> | undefined {
    for (const service of this.#entryGates) {
      const work = service.beforeEntry?.();
      if (work !== undefined) return work;
    }
    return undefined;
  }

  /** Ranks a voter as this leader's successor. All voters have rank 1 unless a service ranks them. */
  rankSuccessor(id: bigint): number {
    return this.#ranker?.rankSuccessor?.(id) ?? 1;
  }

  /** The reason why the member must refuse writes now; undefined if it need not. */
  get writePause(): string | undefined {
    return this.#pauser?.writePause;
  }

  /**
   * Whether the cluster's data comes from another source, as on a replica, so that it must not expire, compact or back
   * up anything itself.
   */
  get isReadOnly(): boolean {
    return this.#all.some((service) => service.isReadOnly === true);
  }
}
